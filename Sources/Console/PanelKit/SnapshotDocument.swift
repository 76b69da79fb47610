package import WarrenManagementModel
package import WarrenMonitor

/// What `warren snapshot --format json` prints: what the panel shows, in the field names of RabbitMQ's HTTP API.
package struct SnapshotDocument: Encodable {
    /// A part of any type.
    private struct Part: Encodable {
        let value: any Encodable

        func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
    }

    private var parts: [String: Part] = [:]
    /// The reason for each part that is missing or incomplete.
    private(set) var missing: [String: String]?

    /// Creates a document with the data that a panel shows.
    package init(_ state: any PanelContext) {
        let panel = state.panel
        let monitor = state.monitor
        state.panelType.write(state, to: &self)
        recordMissing(panel.name, monitor.hidden(from: panel))
        // The list of contexts covers several brokers, and each of its rows names its own endpoint.
        if panel != .contexts { add("endpoint", monitor.endpoint) }
        add("missing", missing)
    }

    /// Writes the parts by their names.
    package func encode(to encoder: any Encoder) throws { try parts.encode(to: encoder) }

    /// Adds a part; nil adds nothing.
    package mutating func add<Value: Encodable>(_ name: String, _ value: Value?) {
        if let value { parts[name] = Part(value: value) }
    }

    /// Adds a page of a list, and how many objects the broker has.
    package mutating func add<Item: Encodable>(_ name: String, page: Page<Item>?) {
        add(name, page?.items)
        add("total_count", page?.totalCount)
    }

    /// Adds the value of a sample, or records the error that explains why it has none.
    package mutating func add<Value: Encodable>(_ name: String, answer sample: Sample<Value>) {
        add(name, sample.value)
        recordMissing(name, sample.refusal?.message)
    }

    /// Records why a part is missing or incomplete. An earlier reason is kept, and nil records nothing.
    package mutating func recordMissing(_ name: String, _ reason: String?) {
        guard let reason else { return }
        var reasons = missing ?? [:]
        if reasons[name] == nil { reasons[name] = reason }
        missing = reasons
    }
}
