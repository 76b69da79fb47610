package import WarrenManagementModel
package import WarrenMonitor

/// What `warren snapshot --format json` prints: what the panel shows, in the field names of RabbitMQ's HTTP API.
package struct SnapshotDocument: Encodable {
    /// The value of one top-level JSON key. It erases the value's type, so that a dictionary can hold all of them.
    private struct Part: Encodable {
        let value: any Encodable

        func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
    }

    private var parts: [String: Part] = [:]
    /// For each top-level key whose data is missing or incomplete, the reason why.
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

    package func encode(to encoder: any Encoder) throws { try parts.encode(to: encoder) }

    /// Adds a top-level key to the JSON, unless `value` is nil.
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
