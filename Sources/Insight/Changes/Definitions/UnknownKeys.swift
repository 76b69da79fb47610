import WarrenManagementModel

/// The keys of a definitions file that neither Warren nor a broker would read. Some exports of rabbitmqadmin 2 have
/// `apply_to` and `virtual_hosts`.
struct UnknownKeys: Hashable, Sendable {
    static let ofPolicy = ["vhost", "name", "pattern", "apply-to", "priority", "definition"]
    private static let ofVhostMetadata = ["description", "tags", "default_queue_type", "protected_from_deletion"]

    /// The keys of the items in each list, including those that brokers export although they define nothing. Nil if the
    /// items are not read.
    private static let known: [String: [String]?] = [
        "policies": ofPolicy,
        "queues": ["vhost", "name", "type", "durable", "auto_delete", "exclusive", "arguments"],
        "exchanges": ["vhost", "name", "type", "durable", "auto_delete", "internal", "arguments"],
        "bindings": [
            "vhost", "source", "destination", "destination_type", "routing_key", "arguments", "properties_key",
        ],
        "parameters": ["vhost", "component", "name", "value"],
        "global_parameters": ["name", "value"],
        "permissions": ["user", "vhost", "configure", "write", "read"],
        "topic_permissions": ["user", "vhost", "exchange", "write", "read"],
        "users": ["name", "password", "password_hash", "hashing_algorithm", "tags", "limits", "has_password"],
        "vhosts": ofVhostMetadata + ["name", "metadata", "limits", "tracing", "dir"],
        "limits": nil,
    ]

    /// Each key once, such as "virtual_hosts" or "apply_to in policies".
    private(set) var paths: [String] = []
    /// An unknown key of each policy that has one, by the policy's name.
    private(set) var byPolicy: [String: String] = [:]

    init() {}

    /// At the top level only lists count, because an export also describes its broker in texts that define nothing.
    init(in file: [String: JSONValue]) {
        var found: Set<String> = []
        for case (let list, .array(let items)) in file where !items.isEmpty {
            guard let entry = Self.known[list] else {
                found.insert(list)
                continue
            }
            guard let keys = entry else { continue }
            for case .object(let item) in items {
                var unknown = item.keys.filter { !keys.contains($0) }
                if list == "vhosts", case .object(let metadata)? = item["metadata"] {
                    unknown += metadata.keys.filter { !Self.ofVhostMetadata.contains($0) }
                }
                found.formUnion(unknown.map { "\($0) in \(list)" })
                if list == "policies", let name = item["name"]?.stringValue, let key = unknown.min() {
                    byPolicy[name] = key
                }
            }
        }
        paths = found.sorted()
    }
}
