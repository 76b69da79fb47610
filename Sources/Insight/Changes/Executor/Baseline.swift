import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel

/// The object that a form began with. The broker can only replace such an object as a whole, which would silently
/// undo what another client has changed while the form was open.
package struct Baseline: Sendable {
    /// The settings of the object by their names; nil if it does not exist.
    package typealias Fields = [String: JSONValue]?

    let original: Fields
    let replacement: [String: JSONValue]
    let readCurrent: @Sendable (any Inspecting) async throws(EndpointError) -> Fields

    /// Names the changes of other clients that the replacement would undo; nil if there are none.
    func caution(at endpoint: any Inspecting, about noun: String) async throws(EndpointError) -> Caution? {
        let current = try await readCurrent(endpoint)
        guard let current else {
            let sentence = "Another client has deleted this \(noun) since the form was opened. This creates it again."
            return original == nil ? nil : Caution(.changedByOthers(nil), sentence)
        }
        let undone = Set(current.keys).union(replacement.keys).sorted().filter { name in
            current[name] != original?[name] && current[name] != replacement[name]
        }
        guard !undone.isEmpty else { return nil }

        let effects = undone.map { name in
            switch (current[name], replacement[name]) {
            case (let theirs?, let ours?): "replaces \(name)=\(theirs) with \(ours)"
            case (let theirs?, nil): "removes \(name)=\(theirs)"
            case (nil, _): "sets \(name) again"
            }
        }
        let verb = original == nil ? "created" : "changed"
        let theirs = Dictionary(uniqueKeysWithValues: undone.map { ($0, current[$0] ?? .null) })
        return Caution(
            .changedByOthers(theirs),
            "Another client has \(verb) this \(noun) since the form was opened. This \(effects.joined(separator: ", and "))."
        )
    }
}

extension Baseline {
    /// For a form that sets a permission, a topic permission, a vhost or the tags of a user. It began with `original`;
    /// nil if it adds one.
    package init(_ setting: Setting, replacing original: Setting?) {
        let id = setting.id
        self.init(original: original?.fields, replacement: setting.fields) { endpoint throws(EndpointError) in
            let current = try await endpoint.configuring.settings([id.kind], vhost: nil, name: nil).first {
                $0.id == id
            }
            // A form that changes a vhost or a user does not create it again.
            if current == nil, original != nil, id.kind == .vhost || id.kind == .user {
                throw .notFound("'\(id.name.isEmpty ? id.vhost : id.name)'")
            }
            return current?.fields
        }
    }
}

extension Setting {
    /// What a form can change, and the broker replaces as a whole.
    fileprivate var fields: [String: JSONValue] {
        func list(_ tags: [String]) -> JSONValue { .array(tags.sorted().map(JSONValue.string)) }
        return switch self {
        case .permission(let rule):
            ["configure": .string(rule.configure), "write": .string(rule.write), "read": .string(rule.read)]
        case .topicPermission(let rule): ["write": .string(rule.write), "read": .string(rule.read)]
        case .user(let user): ["tags": list(user.tags)]
        case .vhost(let vhost):
            [
                "description": .string(vhost.description), "tags": list(vhost.tags),
                "default queue type": .string(vhost.defaultQueueType ?? ""),
            ]
        case .operatorPolicy, .userLimit, .vhostLimit, .globalParameter, .tracing: [:]
        }
    }
}
