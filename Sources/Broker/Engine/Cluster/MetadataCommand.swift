internal import WarrenAMQP
internal import WarrenBasics
internal import WarrenRaft

/// A command in the log of the metadata, which every node applies.
enum MetadataCommand {
    case change(TopologyChange)
    /// Records that the proposing node has started, and removes its earlier transient queues. Once that node has
    /// applied this entry, it has caught up with everything that was committed before it started. The Raft leader fills
    /// in `up` with the other nodes that are up, because a mirror on one of them may take over a queue that the started
    /// node used to lead.
    case nodeStarted(up: [QueueHome], hasLostData: Bool)
    /// Records that this incarnation of a node and all earlier ones are gone. Their transient queues are removed, so
    /// the names can be declared again.
    case nodeDown(QueueHome)
    /// Changes of the leaders and mirrors of mirrored queues.
    case mirrors([MirrorChange])
}

/// The encoding of a command. Sizes are in bytes; numbers are big-endian, as in AMQP.
///
///     change             kind 1 | the change as in `TopologyRecord` | the fields that only a cluster needs:
///       declareQueue     durable 1 | has an owner 1, owner 8 | has a home 1, home 12
///                        | members 1, each 4 | mirrors 1, each 12
///       deleteExchange   only if unused 1
///     nodeStarted        kind 1 | nodes that are up 1, each 12
///     nodeDown           kind 1 | home 12
///     mirrors            kind 1 | changes 4, each a `MirrorChange`
extension MetadataCommand {
    private enum Kind: UInt8 {
        case change = 1
        case nodeStarted = 2
        case nodeDown = 3
        case nodeStartedWithDataLoss = 4
        case mirrors = 16
    }

    /// Encodes the command for the log or for a snapshot.
    /// - Parameter index: For a snapshot, the log index of the change. A log entry has its own index, so it passes 0.
    func encoded(index: UInt64 = 0) -> [UInt8] {
        var writer = WireWriter()
        switch self {
        case .nodeStarted(let up, let hasLostData):
            writer.write((hasLostData ? Kind.nodeStartedWithDataLoss : .nodeStarted).rawValue)
            QueueHome.encode(up, into: &writer)
        case .nodeDown(let home):
            writer.write(Kind.nodeDown.rawValue)
            writer.write(home.node)
            writer.write(home.incarnation)
        case .mirrors(let changes):
            writer.write(Kind.mirrors.rawValue)
            writer.write(UInt32(changes.count))
            for change in changes { change.encode(into: &writer) }
        case .change(let change):
            writer.write(Kind.change.rawValue)
            Self.encode(change, index: index, into: &writer)
        }
        return Array(writer.bytes)
    }

    /// Writes a change as a `TopologyRecord`, followed by the fields that only a cluster needs.
    private static func encode(_ change: TopologyChange, index: UInt64, into writer: inout WireWriter) {
        TopologyRecord.encode(change, index: index).withUnsafeBytes { writer.write($0) }
        switch change {
        case .deleteExchange(_, _, let ifUnused): writer.write(ifUnused ? 1 as UInt8 : 0)
        case .declareQueue(_, _, let settings):
            writeClusterFields(of: settings, into: &writer)
        default: break
        }
    }

    /// Writes the fields of a queue declaration that a `TopologyRecord` leaves out.
    private static func writeClusterFields(of settings: QueueDefinition, into writer: inout WireWriter) {
        writer.write(settings.isDurable ? 1 as UInt8 : 0)
        writer.write(settings.exclusiveOwner == nil ? 0 as UInt8 : 1)
        if let owner = settings.exclusiveOwner { writer.write(owner.rawValue) }
        writer.write(settings.home == nil ? 0 as UInt8 : 1)
        if let home = settings.home {
            writer.write(home.node)
            writer.write(home.incarnation)
        }
        writer.write(UInt8(clamping: settings.members.count))
        for member in settings.members { writer.write(member) }
        QueueHome.encode(settings.mirrors, into: &writer)
    }

    /// Returns the `hasLostData` flag of an encoded `nodeStarted` command, or nil for any other command.
    static func hasLostData(_ bytes: some Sequence<UInt8>) -> Bool? {
        let firstByte = bytes.first { _ in true }
        return switch firstByte.flatMap(Kind.init(rawValue:)) {
        case .nodeStarted: false
        case .nodeStartedWithDataLoss: true
        default: nil
        }
    }

    /// Reads a command and its index. Only a `change` has an index; for others it is 0. Throws if the bytes are
    /// malformed.
    static func decode(
        _ bytes: UnsafeRawBufferPointer
    ) throws(WireError) -> (index: UInt64, command: MetadataCommand) {
        var reader = WireReader(bytes)
        guard let kind = Kind(rawValue: try reader.readUInt8()) else { throw .malformed }
        var index: UInt64 = 0
        let command: MetadataCommand
        switch kind {
        case .change:
            let decoded = try decodeChange(from: &reader)
            index = decoded.index
            command = .change(decoded.change)
        case .mirrors:
            var changes: [MirrorChange] = []
            for _ in 0..<(try reader.readUInt32()) { changes.append(try MirrorChange(from: &reader)) }
            command = .mirrors(changes)
        case .nodeDown:
            command = .nodeDown(try QueueHome(from: &reader))
        case .nodeStarted, .nodeStartedWithDataLoss:
            // Earlier versions did not write which nodes were up.
            let upHomes = reader.remaining == 0 ? [] : try QueueHome.list(from: &reader)
            command = .nodeStarted(up: upHomes, hasLostData: kind == .nodeStartedWithDataLoss)
        }
        guard reader.remaining == 0 else { throw .malformed }
        return (index, command)
    }

    /// Reads a `TopologyRecord`, followed by the fields that only a cluster needs.
    private static func decodeChange(from reader: inout WireReader) throws(WireError) -> IndexedChange {
        var (index, change) = try TopologyRecord.decode(from: &reader)
        switch change {
        case .deleteExchange(let host, let name, _):
            change = .deleteExchange(virtualHost: host, name: name, ifUnused: try reader.readUInt8() != 0)
        case .declareQueue(let host, let name, var settings):
            try readClusterFields(of: &settings, from: &reader)
            change = .declareQueue(virtualHost: host, name: name, settings: settings)
        default: break
        }
        return (index, change)
    }

    /// Reads the fields of a queue declaration that a `TopologyRecord` leaves out.
    private static func readClusterFields(of settings: inout QueueDefinition, from reader: inout WireReader)
        throws(WireError)
    {
        settings.isDurable = try reader.readUInt8() != 0
        let hasOwner = try reader.readUInt8() != 0
        if hasOwner { settings.exclusiveOwner = ConnectionID(try reader.readUInt64()) }
        let hasHome = try reader.readUInt8() != 0
        if hasHome {
            let node = try reader.readUInt32()
            settings.home = QueueHome(node: node, incarnation: try reader.readUInt64())
        }
        for _ in 0..<(try reader.readUInt8()) { settings.members.append(try reader.readUInt32()) }
        settings.mirrors = try QueueHome.list(from: &reader)
        let members = settings.members
        let areAscending = zip(members, members.dropFirst()).allSatisfy { $0 < $1 }
        // The members are node numbers, which start at 1.
        guard areAscending, members.first != 0, members.count <= Membership.maxMembers else { throw .malformed }
    }
}

/// The header that identifies a proposed command in the log. Numbers are little-endian.
///
///     0   node             4 bytes   that proposed the command
///     4   incarnation      8 bytes
///     12  number           8 bytes   of the proposal
///     20  floor            8 bytes   the lowest number that this incarnation still waits for
///     28  command
struct MetadataProposal {
    /// The length of the fields before the command.
    static let headerBytes = 28

    var node: UInt32
    var incarnation: UInt64
    var number: UInt64
    var floor: UInt64

    /// Returns this header followed by `command`, which is an encoded `MetadataCommand`.
    func encoded(_ command: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.headerBytes + command.count)
        bytes.appendNumber(node)
        bytes.appendNumber(incarnation)
        bytes.appendNumber(number)
        bytes.appendNumber(floor)
        bytes += command
        return bytes
    }
}

extension MetadataProposal {
    /// Reads the fields before the command; nil if the bytes are too short.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard let node = reader.uint32(), let incarnation = reader.uint64(), let number = reader.uint64(),
            let floor = reader.uint64(), reader.remaining > 0
        else { return nil }
        self.init(node: node, incarnation: incarnation, number: number, floor: floor)
    }
}
