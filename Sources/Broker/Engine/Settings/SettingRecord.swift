internal import WarrenAMQP
internal import WarrenManagementModel

/// The encoding of a setting in a `TopologyRecord`, where it follows the name of its vhost.
///
///     kind          1 byte
///     name          short string
///     has detail    1 byte
///     detail        short string   empty if there is none
///     fields        field table    left out if the setting is cleared
///
/// Existing journals depend on the kinds and field names, so their meaning must not change.
enum SettingRecord {
    static func write(_ id: Setting.ID, to writer: inout WireWriter) {
        writer.write(id.kind.rawValue)
        writer.writeShortString(id.name)
        writer.write(id.detail == nil ? 0 as UInt8 : 1)
        writer.writeShortString(id.detail ?? "")
    }

    static func write(_ setting: Setting, to writer: inout WireWriter) {
        write(setting.id, to: &writer)
        writer.write(FieldTable(fields(of: setting)))
    }

    /// The values of a setting, without its ID, as they are stored in the record's field table.
    static func fields(of setting: Setting) -> [String: JSONValue] {
        switch setting {
        case .user(let user):
            [
                "hash": .string(user.passwordHash), "algorithm": .string(user.hashingAlgorithm ?? ""),
                "tags": .array(user.tags.map(JSONValue.string)),
            ]
        case .userLimit(let limit), .vhostLimit(let limit): ["value": .integer(limit.value)]
        case .globalParameter(let parameter): ["value": parameter.value]
        case .vhost(let vhost):
            [
                "description": .string(vhost.description), "tags": .array(vhost.tags.map(JSONValue.string)),
                "queue-type": vhost.defaultQueueType.map(JSONValue.string) ?? .null,
            ]
        case .tracing: [:]
        case .permission(let permission):
            [
                "configure": .string(permission.configure), "write": .string(permission.write),
                "read": .string(permission.read),
            ]
        case .topicPermission(let permission): ["write": .string(permission.write), "read": .string(permission.read)]
        case .operatorPolicy(let policy):
            [
                "pattern": .string(policy.pattern), "apply-to": .string(policy.appliesTo),
                "priority": .integer(policy.priority), "definition": .object(policy.definition),
            ]
        }
    }

    static func readID(vhost: String, from reader: inout WireReader) throws(WireError) -> Setting.ID {
        guard let kind = Setting.Kind(rawValue: try reader.readUInt8()) else { throw .malformed }
        let name = try reader.readShortString()
        let hasDetail = try reader.readUInt8() != 0
        let detail = try reader.readShortString()
        return Setting.ID(kind, vhost: vhost, name: name, detail: hasDetail ? detail : nil)
    }

    /// Reads a setting that `write` has encoded: its ID, followed by the table that `fields(of:)` describes.
    ///
    /// - Throws: `WireError` if the bytes are malformed or a required field is missing.
    static func read(vhost: String, from reader: inout WireReader) throws(WireError) -> Setting {
        let id = try readID(vhost: vhost, from: &reader)
        let fields = try reader.readTable().json
        func required<Value>(_ value: Value?) throws(WireError) -> Value {
            guard let value else { throw .malformed }
            return value
        }
        func text(_ name: String) throws(WireError) -> String { try required(fields[name]?.stringValue) }
        func number(_ name: String) throws(WireError) -> Int { try required(fields[name]?.integerValue) }
        func tags() throws(WireError) -> [String] {
            guard case .array(let tags)? = fields["tags"] else { throw .malformed }
            return tags.compactMap(\.stringValue)
        }
        switch id.kind {
        case .user:
            return try .user(
                UserInfo(name: id.name, passwordHash: text("hash"), hashingAlgorithm: text("algorithm"), tags: tags()))
        case .userLimit:
            return try .userLimit(LimitInfo(owner: id.name, name: required(id.detail), value: number("value")))
        case .vhostLimit:
            return try .vhostLimit(LimitInfo(owner: vhost, name: required(id.detail), value: number("value")))
        case .globalParameter:
            return try .globalParameter(GlobalParameter(name: id.name, value: required(fields["value"])))
        case .vhost:
            return try .vhost(
                VhostMetadata(
                    name: vhost, description: text("description"), tags: tags(),
                    defaultQueueType: fields["queue-type"]?.stringValue))
        case .tracing: return .tracing(vhost: vhost)
        case .permission:
            return try .permission(
                PermissionInfo(
                    user: id.name, vhost: vhost, configure: text("configure"), write: text("write"), read: text("read"))
            )
        case .topicPermission:
            return try .topicPermission(
                TopicPermissionInfo(
                    user: id.name, vhost: vhost, exchange: required(id.detail), write: text("write"), read: text("read")
                ))
        case .operatorPolicy:
            guard case .object(let definition)? = fields["definition"] else { throw .malformed }
            var policy = try PolicyInfo(
                vhost: vhost, name: id.name, pattern: text("pattern"), appliesTo: text("apply-to"),
                priority: number("priority"), definition: definition)
            policy.isOperator = true
            return .operatorPolicy(policy)
        }
    }
}
