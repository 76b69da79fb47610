import WarrenClusterPanels
import WarrenConsoleKit
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

/// What the console knows of each context.
package struct ContextList: Sendable {
    /// How long a broker's polled totals are kept for the charts.
    private static let chartSpan = Duration.seconds(120)

    package private(set) var lines: [ContextLine]
    /// When polling of the contexts started; nil while they are not being polled.
    package var polledSince: Duration?

    init(_ broker: BrokerSettings) {
        lines = broker.contexts.map { ContextLine(label: $0, isCurrent: $0.name == broker.context?.name) }
    }

    /// Makes the lines match the contexts in `broker`, keeping what is known of those that had a line already. Polling
    /// then restarts for all of them.
    package mutating func extend(to broker: BrokerSettings) {
        let freshLines = ContextList(broker).lines
        lines = freshLines.map { freshLine in lines.first { $0.label == freshLine.label } ?? freshLine }
        polledSince = nil
    }

    subscript(ref: ObjectRef) -> ContextLine? { lines.first { $0.label.name == ref.id.name } }

    /// Stores the result of polling a context's broker. After a failure, the context's line keeps its last figures.
    package mutating func receive(_ result: Result<BrokerSummary, EndpointError>, of context: String, at now: Duration)
    {
        guard let index = lines.firstIndex(where: { $0.label.name == context }) else { return }
        lines[index].answeredAt = now
        switch result {
        case .success(let summary):
            lines[index].summary = summary
            lines[index].sampledAt = now
            lines[index].error = nil
            lines[index].points.removeAll { now - $0.time > Self.chartSpan }
            lines[index].points.append(ContextLine.Point(time: now, overview: summary.overview))
        case .failure(let error):
            lines[index].error = error
            // Add one empty point after the last successful poll, so that the chart does not repeat its figures.
            let lastPointHasFigures = lines[index].points.last?.ready != nil
            if lastPointHasFigures { lines[index].points.append(ContextLine.Point(time: now)) }
        }
    }
}

/// One context in the list of contexts, with the results of polling its broker.
package struct ContextLine: Sendable {
    /// Figures that are older than this have missed two refreshes.
    fileprivate static let maxAge = BrokerSummaryReader.interval * 2 + .seconds(1)

    /// The state of a broker in a word or two.
    enum Health: String, CaseIterable, Sendable {
        /// The verdict of the diagnosis, which only the current context has.
        case healthy, problems, unknown
        /// Its nodes run and have no alarm. Nothing else was checked.
        case up
        case alarm, slow, unreachable, refused
        case nodeDown = "node down"
        case noLogin = "no login"
        case noTunnel = "no tunnel"
        /// It answers, but does not show this user the state of its nodes.
        case answers
        /// No answer or failure has arrived yet.
        case waiting

        package var role: ThemeRole {
            switch self {
            case .healthy: .good
            case .up: .text
            case .answers, .waiting, .unknown: .dim
            case .slow, .problems: .warning
            case .alarm, .nodeDown, .unreachable, .refused, .noLogin, .noTunnel: .critical
            }
        }
    }

    /// A broker's totals from one poll, for the charts. Both figures are nil if the poll failed.
    package struct Point: Sendable {
        package let time: Duration
        package let publish: Double?
        package let ready: Double?

        init(time: Duration, overview: Overview? = nil) {
            self.time = time
            publish = overview?.messageStats.publish?.rate
            ready = overview?.queueTotals.messagesReady.map { Double($0.value) }
        }
    }

    package let label: ContextLabel
    /// Whether this is the current context, whose broker the other panels show.
    package let isCurrent: Bool
    /// The last figures, and when they arrived.
    package var summary: BrokerSummary?
    package var sampledAt: Duration?
    /// Why the last attempt failed; nil if it succeeded.
    package var error: EndpointError?
    /// When the last attempt ended.
    package var answeredAt: Duration?
    /// The totals from recent polls, oldest first.
    package var points: [Point] = []

    /// The endpoint that answered, or else the first one.
    package var address: String { summary?.endpoint ?? label.address }

    /// The alarms of its nodes, each kind once; nil if they are unknown.
    package var alarms: [String]? {
        guard let nodes = summary?.nodes else { return nil }
        let alarms = Set(nodes.flatMap(NodeRows.alarms)).sorted()
        // Without statistics from any node, an empty list does not mean that there is no alarm.
        return alarms.isEmpty && !nodes.contains(where: \.reportsAlarms) ? nil : alarms
    }

    /// Its health according to the last attempt.
    var health: Health {
        switch error {
        case .tunnelFailed?: return .noTunnel
        case .passwordMissing?, .notBegun?: return .noLogin
        case .unauthorized?, .forbidden?: return .refused
        case _?: return .unreachable
        case nil: break
        }
        guard let summary else { return .waiting }
        if let nodes = summary.nodes, nodes.contains(where: { $0.running == false }) { return .nodeDown }
        guard let alarms else { return .answers }
        return alarms.isEmpty ? .up : .alarm
    }

    /// The failure of the last attempt, if any, and the problems of its nodes according to the last figures.
    package var problems: [Verdict.Line] {
        let answeredAtSeconds: Double = (answeredAt ?? .zero) / .seconds(1)
        let log = ProblemLog(nodes: summary?.nodes ?? [], contactFailure: error?.reason, at: answeredAtSeconds)
        return Verdict(log).alarms
    }
}

extension PanelContext {
    /// Whether a context's figures are out of date: its last request failed, or it has missed two refreshes.
    package func isOld(_ line: ContextLine) -> Bool {
        line.error != nil || now - (line.sampledAt ?? now) > ContextLine.maxAge
    }

    /// The current health of a context. A broker that has missed two refreshes since polling started counts as slow,
    /// unless its health is critical anyway. The current context has the same verdict as the header.
    func health(of line: ContextLine) -> ContextLine.Health {
        guard line.health.role != .critical, let since = contextList.polledSince else { return line.health }
        let waitingSince = max(since, line.sampledAt ?? since)
        if now - waitingSince > ContextLine.maxAge { return .slow }
        guard line.isCurrent, verdict.health == .problems || !verdict.isChecking else { return line.health }
        return switch verdict.health {
        case .healthy: .healthy
        case .problems: .problems
        case .unknown: .unknown
        }
    }
}

extension ContextLine: Encodable {
    private enum CodingKeys: String, CodingKey { case name, endpoint, health, error, overview, nodes }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(label.name, forKey: .name)
        try container.encode(address, forKey: .endpoint)
        try container.encode(health.rawValue, forKey: .health)
        try container.encodeIfPresent(error?.reason, forKey: .error)
        try container.encodeIfPresent(summary?.overview, forKey: .overview)
        try container.encodeIfPresent(summary?.nodes, forKey: .nodes)
    }
}
