internal import WarrenAMQP
internal import WarrenManagementModel

/// A change of the topology as a record of the journal. The table gives the offset of each field.
///
///     0   index            8 bytes   the number of this change in the order of all metadata changes
///     8   kind             1 byte
///     9   the parts, as in AMQP (§4.2.5): names as short strings, arguments as field tables, flags as bytes
enum TopologyRecord {
    private enum Change: UInt8 {
        case declareVirtualHost = 1, deleteVirtualHost, declareExchange, deleteExchange, declareQueue, deleteQueue, bind
        case unbind, setPolicy, clearPolicy, setSetting, clearSetting, importing
    }

    /// The bytes of the record for a change and its index. The first name in every record is the vhost's, which is
    /// empty if the change has no vhost.
    static func encode(_ change: TopologyChange, index: UInt64) -> [UInt8] {
        var writer = WireWriter()
        writer.write(index)
        func begin(_ kind: Change, _ names: String...) {
            writer.write(kind.rawValue)
            for name in names { writer.writeShortString(name) }
        }
        switch change {
        case .declareVirtualHost(let name): begin(.declareVirtualHost, name)
        case .deleteVirtualHost(let name): begin(.deleteVirtualHost, name)
        case .declareExchange(let host, let name, let settings):
            begin(.declareExchange, host, name, settings.kind.rawValue)
            writer.write(settings.isDurable ? 1 as UInt8 : 0)
            writer.write(settings.isAutoDelete ? 1 as UInt8 : 0)
            writer.write(settings.isInternal ? 1 as UInt8 : 0)
            writer.write(settings.arguments)
        case .deleteExchange(let host, let name, _): begin(.deleteExchange, host, name)
        case .declareQueue(let host, let name, let settings):
            begin(.declareQueue, host, name)
            writer.write(settings.isAutoDelete ? 1 as UInt8 : 0)
            writer.write(settings.arguments)
        case .deleteQueue(let host, let name, let id):
            begin(.deleteQueue, host, name)
            writer.write(id)
        case .bind(let host, let exchange, let binding):
            begin(.bind, host, exchange)
            write(binding, to: &writer)
        case .unbind(let host, let exchange, let binding):
            begin(.unbind, host, exchange)
            write(binding, to: &writer)
        case .setPolicy(let host, let policy):
            begin(.setPolicy, host, policy.name, policy.appliesTo.rawValue)
            writer.write(long: Array(policy.pattern.utf8))
            writer.write(UInt64(bitPattern: policy.priority))
            writer.write(policy.definition)
        case .clearPolicy(let host, let name): begin(.clearPolicy, host, name)
        case .setSetting(let setting):
            begin(.setSetting, setting.id.vhost)
            SettingRecord.write(setting, to: &writer)
        case .clearSetting(let id):
            begin(.clearSetting, id.vhost)
            SettingRecord.write(id, to: &writer)
        case .importing(let id, let isOver):
            begin(.importing, "")
            writer.write(id.node)
            writer.write(id.request)
            writer.write(isOver ? 1 as UInt8 : 0)
        }
        return Array(writer.bytes)
    }

    /// Writes the kind of destination (0 for a queue, 1 for an exchange), its name, the routing key and the arguments.
    private static func write(_ binding: Binding, to writer: inout WireWriter) {
        switch binding.destination {
        case .queue(let name):
            writer.write(0 as UInt8)
            writer.writeShortString(name)
        case .exchange(let name):
            writer.write(1 as UInt8)
            writer.writeShortString(name)
        }
        binding.routingKey.withUnsafeBytes { writer.writeShortBytes($0) }
        writer.write(binding.arguments)
    }

    /// Decodes a change and its metadata index. Throws if the bytes are malformed.
    static func decode(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> (index: UInt64, change: TopologyChange) {
        var reader = WireReader(bytes)
        return try decode(from: &reader)
    }

    /// Decodes a change and its index from `reader`, which may have more bytes after it.
    static func decode(
        from reader: inout WireReader
    ) throws(WireError) -> (index: UInt64, change: TopologyChange) {
        let index = try reader.readUInt64()
        guard let kind = Change(rawValue: try reader.readUInt8()) else { throw .malformed }
        let host = try reader.readShortString()
        switch kind {
        case .declareVirtualHost: return (index, .declareVirtualHost(name: host))
        case .deleteVirtualHost: return (index, .deleteVirtualHost(name: host))
        case .declareExchange:
            let name = try reader.readShortString()
            let settings = try readExchangeDefinition(from: &reader)
            return (index, .declareExchange(virtualHost: host, name: name, settings: settings))
        case .deleteExchange:
            return (index, .deleteExchange(virtualHost: host, name: try reader.readShortString(), ifUnused: false))
        case .declareQueue:
            let name = try reader.readShortString()
            let isAutoDelete = try reader.readUInt8() != 0
            // The record has no flag for durability. A single node journals only durable queues, and in a cluster
            // `MetadataCommand` carries the flag.
            let settings = QueueDefinition(
                isDurable: true, isAutoDelete: isAutoDelete, arguments: try reader.readTable())
            return (index, .declareQueue(virtualHost: host, name: name, settings: settings))
        case .deleteQueue:
            let name = try reader.readShortString()
            return (index, .deleteQueue(virtualHost: host, name: name, id: try reader.readUInt64()))
        case .setPolicy:
            let name = try reader.readShortString()
            let policy = try readPolicy(named: name, from: &reader)
            return (index, .setPolicy(virtualHost: host, policy))
        case .clearPolicy:
            return (index, .clearPolicy(virtualHost: host, name: try reader.readShortString()))
        case .setSetting: return (index, .setSetting(try SettingRecord.read(vhost: host, from: &reader)))
        case .clearSetting: return (index, .clearSetting(try SettingRecord.readID(vhost: host, from: &reader)))
        case .importing:
            let id = ImportID(node: try reader.readUInt32(), request: try reader.readUInt64())
            return (index, .importing(id, isOver: try reader.readUInt8() != 0))
        case .bind, .unbind:
            let exchange = try reader.readShortString()
            let binding = try readBinding(from: &reader)
            return kind == .bind
                ? (index, .bind(virtualHost: host, exchange: exchange, binding))
                : (index, .unbind(virtualHost: host, exchange: exchange, binding))
        }
    }

    private static func readBinding(from reader: inout WireReader) throws(WireError) -> Binding {
        let isQueue = try reader.readUInt8() == 0
        let name = try reader.readShortString()
        return Binding(
            destination: isQueue ? .queue(name) : .exchange(name), routingKey: Array(try reader.readShortBytes()),
            arguments: try reader.readTable())
    }

    private static func readExchangeDefinition(from reader: inout WireReader) throws(WireError) -> ExchangeDefinition {
        guard let kind = ExchangeKind(rawValue: try reader.readShortString()) else { throw .malformed }
        let isDurable = try reader.readUInt8() != 0
        let isAutoDelete = try reader.readUInt8() != 0
        let isInternal = try reader.readUInt8() != 0
        return ExchangeDefinition(
            kind: kind, isDurable: isDurable, isAutoDelete: isAutoDelete, isInternal: isInternal,
            arguments: try reader.readTable())
    }

    private static func readPolicy(named name: String, from reader: inout WireReader) throws(WireError) -> Policy {
        guard let target = Policy.Target(rawValue: try reader.readShortString()),
            let pattern = String(validating: try reader.readLongBytes(), as: UTF8.self)
        else { throw .malformed }
        let priority = Int64(bitPattern: try reader.readUInt64())
        return Policy(
            name: name, pattern: pattern, appliesTo: target, priority: priority,
            definition: try reader.readTable())
    }
}
