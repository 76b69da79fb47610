import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConfig
@testable import WarrenConsoleApp
@testable import WarrenMonitor

/// Consoles whose configuration has several contexts.
enum ContextFixture {
    static let labels = [("production", ContextColor.red), ("staging", .yellow), ("lab", nil), ("old", nil)].map {
        ContextLabel(
            Context(name: $0, urls: ["https://\($0).example"], color: $1, isReadOnly: false, isInsecure: false))
    }

    /// The state of one context.
    static func console(
        on name: String = "production", size: Size = Size(columns: 80, rows: 24), panel: PanelID = .queues,
        lock: Lock = .open, notify: Notify? = nil
    ) throws -> ConsoleState {
        var settings = ConsoleSettings(themes: try ThemeLibrary(wanted: nil, environment: [:]))
        settings.contexts = labels
        settings.context = labels.first { $0.name == name }
        settings.lock = lock
        settings.notify = notify
        var state = ConsoleState(settings: settings, monitor: Fixture.monitor().examined, size: size, panel: panel)
        _ = state.update(.tick, at: .seconds(60))
        return state
    }

    /// The figures of the fixture's cluster, after a change of its nodes.
    static func glance(_ change: (inout [NodeInfo]) -> Void = { _ in }) -> Result<BrokerSummary, EndpointError> {
        var nodes = Fixture.nodes
        change(&nodes)
        return .success(
            BrokerSummary(
                endpoint: "https://mq.example:443",
                capabilities: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6"),
                overview: Fixture.overview(step: 0), nodes: nodes))
    }

    /// The list of contexts with a healthy context, one with an alarm, one that has not answered yet, and a dead one.
    static func board(_ size: Size = Size(columns: 80, rows: 24), notify: Notify? = nil) throws -> ConsoleState {
        var state = try console(size: size, panel: .contexts, notify: notify)
        let answers = [
            ("production", glance()), ("staging", glance { $0[1].diskFreeAlarm = true }),
            ("old", .failure(.unreachable("https://old.example:443", reason: "connection refused"))),
        ]
        for (name, answer) in answers { _ = state.update(.storeSummary(of: name, answer), at: state.now) }
        return state
    }
}
