/// One shovel: an item of `/api/shovels`, together with the runtime parameter that defines it. It never holds a
/// password.
package struct ShovelInfo: Hashable, Sendable, Codable {
    package var name: String
    /// Its vhost; nil for a static shovel, which a node's configuration file defines.
    package var vhost: String?
    package var node: String?
    /// In lower case: "starting", "running", "flow", "blocked" or "terminated"; on LavinMQ also "paused", "stopped" and
    /// "error". Nil if the shovel is defined, but no node reports it.
    package var state: String?
    /// The broker's explanation of why the shovel has terminated.
    package var reason: String?
    /// When its state changed, in the broker's local time.
    package var since: String?
    /// Messages moved since it started (RabbitMQ 4.3, LavinMQ).
    package var forwarded: Int?
    /// Messages that it holds until the destination takes more.
    package var pending: Int?
    /// Messages left until it deletes itself; nil if it has no such limit.
    package var remaining: Int?
    package var source = End()
    package var destination = End()
    /// The value of the runtime parameter that defines it; nil for a static shovel, and if the user may not read
    /// parameters.
    package private(set) var definition: [String: JSONValue]?

    /// The source or the destination of a shovel.
    package struct End: Hashable, Sendable {
        /// The broker's URI, or several URIs separated by commas.
        package var uri: String?
        package var queue: String?
        package var exchange: String?
        /// The routing key for ``exchange``: the binding key at a source, or the key to publish with at a destination.
        package var key: String?
        /// The address, if this end speaks AMQP 1.0.
        package var address: String?

        /// The JSON name of each property, without the prefix `src` or `dest`. A status report uses underscores
        /// (`src_exchange_key`), and a parameter uses hyphens (`src-exchange-key`).
        fileprivate static var fields: [(name: String, path: WritableKeyPath<End, String?>)] {
            [
                ("uri", \.uri), ("queue", \.queue), ("exchange", \.exchange), ("exchange_key", \.key),
                ("address", \.address),
            ]
        }

        /// Sets the fields that are still unknown, with any passwords masked. `prefix` is "src" or "dest", and `lookUp`
        /// returns the value of a field by its full name, such as `src_uri`.
        fileprivate mutating func fillMissingFields(_ prefix: String, _ lookUp: (String) -> JSONValue?) {
            for (name, path) in Self.fields where self[keyPath: path] == nil {
                switch lookUp("\(prefix)_\(name)")?.hidingPasswords {
                // RabbitMQ 4.3.6 reports empty URIs for a local shovel. Leave the URI unset, so that it is taken from
                // the parameter, which also names the vhost.
                case .string("")? where name == "uri": break
                case .string(let text)?: self[keyPath: path] = text
                case .array(let texts)?: self[keyPath: path] = texts.map(\.description).joined(separator: ", ")
                default: break
                }
            }
        }
    }

    package init(vhost: String?, name: String) {
        self.vhost = vhost
        self.name = name
    }

    /// Combines the nodes' status reports with the `shovel` runtime parameters, sorted by vhost and name.
    ///
    /// Only a running shovel reports its source and destination (and on LavinMQ none does), so missing ones are taken
    /// from the parameter. A parameter without a report becomes a shovel without a state. Every node runs its own
    /// static shovels. If several nodes report the same dynamic shovel, the report with the state "running" wins.
    package static func list(reports: [ShovelInfo], parameters: [ParameterInfo]) -> [ShovelInfo] {
        var dynamicShovels: [ObjectID: ShovelInfo] = [:]
        for report in reports {
            guard let vhost = report.vhost else { continue }
            let id = ObjectID(vhost: vhost, name: report.name)
            if dynamicShovels[id]?.state != "running" { dynamicShovels[id] = report }
        }
        for parameter in parameters {
            guard let vhost = parameter.vhost else { continue }
            let id = ObjectID(vhost: vhost, name: parameter.name)
            let shovelWithoutState = ShovelInfo(vhost: vhost, name: parameter.name)
            dynamicShovels[id, default: shovelWithoutState].applyDefinition(parameter.value)
        }
        let staticShovels = reports.filter { $0.vhost == nil }
        return staticShovels + dynamicShovels.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Stores the value of the shovel's runtime parameter, without passwords, and takes from it the details of the
    /// source and the destination that the status report lacked.
    private mutating func applyDefinition(_ value: JSONValue) {
        guard case .object(let fields) = value.hidingPasswords else { return }
        definition = fields
        // A parameter has hyphens in its field names where a status report has underscores.
        func field(_ name: String) -> JSONValue? { fields[String(name.map { $0 == "_" ? "-" : $0 })] }
        source.fillMissingFields("src", field)
        destination.fillMissingFields("dest", field)
    }

    enum CodingKeys: String, CodingKey {
        case name, vhost, node, state, reason, forwarded, pending, remaining, definition
        case since = "timestamp"
    }

    /// Reads the report leniently; only the name is required. LavinMQ writes `error` for `reason` and `message_count`
    /// for `forwarded`, and capitalises the state.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let otherFields = try decoder.container(keyedBy: FieldName.self)
        name = try container.decode(String.self, forKey: .name)
        vhost = container.text(.vhost)
        node = container.text(.node)
        state = container.text(.state)?.lowercased()
        reason = (container.text(.reason) ?? otherFields.text(FieldName("error")))?.hidingPasswords
        since = container.text(.since)
        forwarded = container.count(.forwarded) ?? otherFields.count(FieldName("message_count"))
        pending = container.count(.pending)
        remaining = container.count(.remaining)
        source.fillMissingFields("src") { otherFields.lenient(FieldName($0)) }
        destination.fillMissingFields("dest") { otherFields.lenient(FieldName($0)) }
    }

    /// Writes the shovel in RabbitMQ's shape, with its definition.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(name, forKey: .name)
        try container.encodeIfPresent(vhost, forKey: .vhost)
        try container.encodeIfPresent(node, forKey: .node)
        try container.encodeIfPresent(state, forKey: .state)
        try container.encodeIfPresent(reason, forKey: .reason)
        try container.encodeIfPresent(since, forKey: .since)
        try container.encodeIfPresent(forwarded, forKey: .forwarded)
        try container.encodeIfPresent(pending, forKey: .pending)
        try container.encodeIfPresent(remaining, forKey: .remaining)
        try container.encodeIfPresent(definition, forKey: .definition)
        var ends = encoder.container(keyedBy: FieldName.self)
        for (name, path) in End.fields {
            try ends.encodeIfPresent(source[keyPath: path], forKey: FieldName("src_" + name))
            try ends.encodeIfPresent(destination[keyPath: path], forKey: FieldName("dest_" + name))
        }
    }
}
