internal import WarrenAMQP

/// The leader and the mirrors of a mirrored queue, as the metadata has them (RabbitMQ, "Classic Queue Mirroring").
///
/// Only the leader serves clients. It confirms a message only when all mirrors in sync have it, so each of them can
/// become the leader without losing a confirmed message. Every change of the leader raises the epoch, and frames of an
/// older epoch are refused.
struct QueueMirroring: Hashable, Sendable {
    /// The leader's node and incarnation.
    var leader: QueueHome
    /// Raised with every new leader, even if the same node leads again after a restart.
    var epoch: UInt64
    /// The metadata index at which this epoch began.
    var index: UInt64
    /// The mirrors that have all confirmed messages, oldest first, without the leader.
    var inSync: [QueueHome] = []
    /// The mirrors that lack messages, oldest first.
    var unsynchronised: [JoiningMirror] = []

    /// An arrival number (see `QueueEntry.sequence`) holds the epoch from this bit upwards, and counts messages in the
    /// bits below. So two leaders never give out the same number.
    static let epochShift: UInt64 = 40
    /// A decoded epoch with more bits than this is malformed.
    private static let epochBits: UInt64 = 22

    /// Creates the state for a queue in its first epoch.
    init(leader: QueueHome, index: UInt64, inSync: [QueueHome] = []) {
        self.leader = leader
        epoch = 1
        self.index = index
        self.inSync = inSync.filter { $0.node != leader.node }
    }

    var isMirrored: Bool { !inSync.isEmpty || !unsynchronised.isEmpty }

    /// All mirrors, those in sync first.
    var mirrors: [QueueHome] { inSync + unsynchronised.map(\.home) }

    func isMirror(_ node: UInt32) -> Bool { mirrors.contains { $0.node == node } }
    func isInSync(_ node: UInt32) -> Bool { inSync.contains { $0.node == node } }

    /// The arrival numbers of this epoch start above this value, which is the epoch shifted into the high bits. There
    /// is room only for epochs up to 16,383. In later epochs a leader continues from the last arrival number that it
    /// knows.
    var arrivalFloor: UInt64 {
        let highestEpoch = QueueEntry.arrival(of: .max) >> Self.epochShift
        return min(epoch, highestEpoch) << Self.epochShift
    }

    // MARK: Changes

    /// Applies a requested change if it is still possible, and returns whether it was applied. `index` is the change's
    /// metadata index. `mayLoseMessages` says whether the policy allows promoting a mirror that is not in sync.
    mutating func apply(_ change: MirrorChange.Kind, at index: UInt64, mayLoseMessages: Bool) -> Bool {
        switch change {
        case .added(let home):
            guard home.node != leader.node, !isMirror(home.node) else { return false }
            unsynchronised.append(JoiningMirror(home: home, index: index))
        case .synchronised(let mirror):
            guard let position = unsynchronised.firstIndex(of: mirror) else { return false }
            inSync.append(unsynchronised.remove(at: position).home)
        case .lost(let node):
            guard isMirror(node) else { return false }
            removeMirror(on: node)
        case .promoted(let home):
            if !isInSync(home.node) {
                guard mayLoseMessages, isMirror(home.node) else { return false }
                // The other mirrors were in sync with the old leader, so their copies may differ from that of the new
                // one.
                inSync = []
            }
            beginEpoch(ledBy: home, at: index)
        }
        return true
    }

    /// Returns the leader and mirrors after a node has restarted; nil if no node has the queue any more.
    ///
    /// The node stops being a mirror, unless it was in sync and still has the messages on its disk. If it was the
    /// leader, a new epoch begins under the leader that `leaderAfterRestart` chooses. If that is another node, the
    /// restarted one joins as an empty mirror (RabbitMQ, "Classic Queue Mirroring": the leader's process has died).
    ///
    /// - Parameter up: The other nodes that were up at the time of the restart.
    func afterStart(
        of restartedNode: QueueHome, isDurable: Bool, hasLostData: Bool, up: [QueueHome], at index: UInt64
    ) -> QueueMirroring? {
        func isEarlierIncarnation(_ home: QueueHome) -> Bool {
            home.node == restartedNode.node && home.incarnation < restartedNode.incarnation
        }
        let hasLostMessages = !isDurable || hasLostData
        var result = self
        result.unsynchronised.removeAll { isEarlierIncarnation($0.home) }
        if hasLostMessages { result.inSync.removeAll(where: isEarlierIncarnation) }
        guard isEarlierIncarnation(leader) else { return result }

        guard
            let newLeader = result.leaderAfterRestart(
                of: restartedNode, isDurable: isDurable, hasLostMessages: hasLostMessages, up: up)
        else { return nil }
        result.beginEpoch(ledBy: newLeader, at: index)
        if newLeader.node != restartedNode.node {
            result.unsynchronised.append(JoiningMirror(home: restartedNode, index: index))
        }
        return result
    }

    /// Chooses the next leader after the leader's node has restarted; nil if no node has the queue any more.
    private func leaderAfterRestart(
        of restartedNode: QueueHome, isDurable: Bool, hasLostMessages: Bool, up: [QueueHome]
    ) -> QueueHome? {
        // Prefer a mirror that has kept running, because it also has the transient messages.
        if let runningMirror = inSync.first(where: up.contains) { return runningMirror }
        if hasLostMessages, let oldestMirror = inSync.first {
            // The mirror may have restarted too. For a durable queue it still has the messages on its disk, so use its
            // current incarnation.
            if isDurable, let restartedMirror = up.first(where: { $0.node == oldestMirror.node }) {
                return restartedMirror
            }
            return oldestMirror
        }
        // The restarted node leads again with the messages on its disk. A transient queue has nothing there.
        return isDurable ? restartedNode : nil
    }

    /// Returns the mirroring with the oldest mirror in sync as the new leader, for when the leader is gone permanently.
    /// Nil if no mirror is in sync.
    func promotingOldestMirror(at index: UInt64) -> QueueMirroring? {
        guard let newLeader = inSync.first else { return nil }
        var result = self
        result.beginEpoch(ledBy: newLeader, at: index)
        return result
    }

    private mutating func beginEpoch(ledBy home: QueueHome, at index: UInt64) {
        removeMirror(on: home.node)
        leader = home
        epoch += 1
        self.index = index
    }

    private mutating func removeMirror(on node: UInt32) {
        inSync.removeAll { $0.node == node }
        unsynchronised.removeAll { $0.node == node }
    }
}

/// A mirror that lacks messages. If a node is lost and joins again, the index tells the two mirrors apart, so that a
/// late change for the first one does not apply to the second.
struct JoiningMirror: Hashable, Sendable {
    let home: QueueHome
    /// The metadata index at which it joined.
    let index: UInt64

    var node: UInt32 { home.node }
}

/// A change of a mirrored queue's leader or mirrors, applied only in the epoch that it was made for.
struct MirrorChange: Hashable, Sendable {
    enum Kind: Hashable, Sendable {
        /// A node becomes a mirror, with an empty copy.
        case added(QueueHome)
        /// A mirror has all messages.
        case synchronised(JoiningMirror)
        /// A node stops being a mirror.
        case lost(UInt32)
        /// A mirror becomes the leader. One that is not in sync may do so only if the policy allows it.
        case promoted(QueueHome)
    }

    let queue: UInt64
    let epoch: UInt64
    let kind: Kind
}

// MARK: Bytes

extension QueueHome {
    func encode(into writer: inout WireWriter) {
        writer.write(node)
        writer.write(incarnation)
    }

    init(from reader: inout WireReader) throws(WireError) {
        let node = try reader.readUInt32()
        self.init(node: node, incarnation: try reader.readUInt64())
    }

    static func encode(_ homes: [QueueHome], into writer: inout WireWriter) {
        writer.write(UInt8(clamping: homes.count))
        for home in homes { home.encode(into: &writer) }
    }

    /// Reads a list that `encode(_:into:)` has written. Throws if it is truncated or names a node twice.
    static func list(from reader: inout WireReader) throws(WireError) -> [QueueHome] {
        var homes: [QueueHome] = []
        for _ in 0..<(try reader.readUInt8()) { homes.append(try QueueHome(from: &reader)) }
        guard Set(homes.map(\.node)).count == homes.count else { throw .malformed }
        return homes
    }
}

extension QueueMirroring {
    /// Encodes the leader and the mirrors. Sizes are in bytes; a `QueueHome` takes 12.
    ///
    ///     head             epoch 8 | index 8 | leader 12
    ///     in sync          count 1 | each home 12
    ///     unsynchronised   count 1 | each home 12 | each index at which the mirror joined 8
    func encode(into writer: inout WireWriter) {
        writer.write(epoch)
        writer.write(index)
        leader.encode(into: &writer)
        QueueHome.encode(inSync, into: &writer)
        QueueHome.encode(unsynchronised.map(\.home), into: &writer)
        for mirror in unsynchronised { writer.write(mirror.index) }
    }

    init(from reader: inout WireReader) throws(WireError) {
        epoch = try reader.readUInt64()
        index = try reader.readUInt64()
        leader = try QueueHome(from: &reader)
        inSync = try QueueHome.list(from: &reader)
        for home in try QueueHome.list(from: &reader) {
            unsynchronised.append(JoiningMirror(home: home, index: try reader.readUInt64()))
        }
        guard epoch >> Self.epochBits == 0 else { throw .malformed }
    }
}

extension MirrorChange {
    /// Encodes the change:
    ///
    ///     0   queue's id       8 bytes
    ///     8   epoch            8 bytes
    ///     16  kind             1 byte
    ///     17  node             4 bytes
    ///     21  incarnation      8 bytes
    ///     29  index            8 bytes    at which the node joined, or 0
    func encode(into writer: inout WireWriter) {
        writer.write(queue)
        writer.write(epoch)
        // Every kind has the same fields, and fills those that it does not use with 0.
        let (code, home, index): (UInt8, QueueHome, UInt64) =
            switch kind {
            case .added(let home): (1, home, 0)
            case .synchronised(let mirror): (2, mirror.home, mirror.index)
            case .lost(let node): (3, QueueHome(node: node, incarnation: 0), 0)
            case .promoted(let home): (4, home, 0)
            }
        writer.write(code)
        home.encode(into: &writer)
        writer.write(index)
    }

    init(from reader: inout WireReader) throws(WireError) {
        queue = try reader.readUInt64()
        epoch = try reader.readUInt64()
        let code = try reader.readUInt8()
        let home = try QueueHome(from: &reader)
        let index = try reader.readUInt64()
        switch code {
        case 1: kind = .added(home)
        case 2: kind = .synchronised(JoiningMirror(home: home, index: index))
        case 3: kind = .lost(home.node)
        case 4: kind = .promoted(home)
        default: throw .malformed
        }
    }
}
