import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenReports

/// A context as its row shows it. `health` and `age` are recomputed for each frame, because they change even while no
/// answer arrives.
struct ContextRow: Sendable {
    let line: ContextLine
    fileprivate var health: ContextLine.Health
    fileprivate var age: Duration?
    fileprivate var isOld = false

    fileprivate var overview: Overview? { line.summary?.overview }
    fileprivate var nodesUp: Int? { line.summary?.nodes?.count { $0.running != false } }
}

/// The columns, rows and descriptions of the Contexts panel.
enum ContextRows {
    static let columns: [Column<ContextRow>] =
        [
            .name(
                "CONTEXT", 10, "its name in the configuration; * marks the current context",
                \.line.label.name
            )
            .field("name", "the context's name").styled { $0.line.label.color?.role }
            .written { $0.line.label.name + ($0.line.isCurrent ? " *" : "") },
            .text("HEALTH", 11, 0, healthMeaning, \.line.health.rawValue).field("health", "up, alarm, unreachable …")
                .written(\.health.rawValue).styled(\.health.role),
        ] + figures.map { $0.styled(.stale, if: \.isOld) } + trailing

    private static let healthMeaning =
        ContextLine.Health.allCases.filter { $0 != .answers }.map(\.rawValue).joined(separator: ", ")
        + "; 'answers' if this user cannot see the nodes"

    private static let figures: [Column<ContextRow>] = [
        .text("PRODUCT", 8, 7, "RabbitMQ, LavinMQ or Warren", \.line.summary?.capabilities.product.name)
            .field("product"),
        .text("VERSION", 7, 6, "the product's version", \.line.summary?.capabilities.version).field("version"),
        .count("NODES", 5, 1, "running nodes / all nodes", \.nodesUp)
            .written { both($0.nodesUp, $0.line.summary?.nodes).map { "\($0)/\($1.count)" } }
            .styled(.critical) { $0.nodesUp != $0.line.summary?.nodes?.count }.id("nodes"),
        .count("QUEUES", 6, 8, "queues of all vhosts", \.overview?.objectTotals.queues).field("queues", "queues"),
        .count("CONN", 5, 9, "connections", \.overview?.objectTotals.connections).id("connections"),
        .count("CONS", 5, 10, "consumers", \.overview?.objectTotals.consumers).id("consumers"),
        .count("READY", 5, 2, "messages that wait for a consumer", \.overview?.queueTotals.messagesReady?.value)
            .field("ready", "messages ready"),
        .count(
            "UNACK", 5, 5, "messages that consumers have not acknowledged yet",
            \.overview?.queueTotals.messagesUnacknowledged?.value
        ).field("unacked", "messages unacknowledged"),
        .number("IN/s", 5, 3, "messages published each second", \.overview?.messageStats.publish?.rate).id("in"),
        .number("OUT/s", 5, 4, "messages delivered each second", \.overview?.messageStats.deliverGet?.rate).id("out"),
        .text("ALARM", 8, 1, "memory, disk, partition; - for none") { $0.line.alarms.map(alarmText) }
            .styled(.critical) { $0.line.alarms?.isEmpty == false }.id("alarm"),
    ]

    private static let trailing: [Column<ContextRow>] = [
        .picture("AGE", 4, 0, "time since its figures arrived").aligned(right: true).written { Figures.age($0.age) }
            .styled(.warning) { $0.age != nil && $0.isOld }.id("age"),
        .text("ADDRESS", 30, 11, "the endpoint that answered, or else the first one", \.line.address)
            .field("address", "the endpoint that answered").styled(.dim),
    ]

    static func row(_ line: ContextLine) -> Row<ContextRow> {
        Row(
            .context(line.label.name), ContextRow(line: line, health: line.health),
            role: line.health.role == .critical ? .critical : .dim)
    }

    /// Updates the health and the age of a row just before it is drawn, because they change with time.
    static func refresh(_ row: inout ObjectRow, _ state: any PanelContext) {
        guard let line = (row.item as? ContextRow)?.line else { return }
        row.item = ContextRow(
            line: line, health: state.health(of: line), age: line.sampledAt.map { state.now - $0 },
            isOld: state.isOld(line))
    }

    /// The cell of the ALARM column: "-" for none, the kind of the only alarm, or the number of kinds.
    private static func alarmText(_ alarms: [String]) -> String {
        guard let first = alarms.first else { return "-" }
        return alarms.count == 1 ? first : "\(alarms.count) kinds"
    }

    /// Explains the health of the selected context, or how to add a context if none is configured.
    static func words(_ state: any PanelContext) -> RowDescription? {
        guard state.broker.contexts.contains(where: \.isConfigured) else {
            return RowDescription(
                text: "There are no contexts yet. \(state.keyName(of: .addContext)) adds one of your brokers.",
                role: .dim)
        }
        guard let line = state.list.selection.flatMap({ state.contextList[$0] }) else { return nil }
        let health = state.health(of: line)
        let switchHint = line.isCurrent ? "This is the current context." : "\(state.keyName(of: .open)) switches to it."
        let needsPassword = line.error.map { line.label.asksForLogin(after: $0) } ?? false
        // The password is asked for when switching to a context, and the current one cannot be switched to.
        let canAskForPassword = needsPassword && !line.isCurrent
        let text =
            switch health {
            case .healthy: "the diagnosis has found no problem. \(switchHint)"
            case .problems: "\(state.verdict.counts().map(\.text).joined(separator: ", ")). \(switchHint)"
            case .unknown:
                "not checked: \(state.verdict.blindSpots.map(\.subject).joined(separator: ", ")). \(switchHint)"
            case .up: "no node is down, no alarm; its queues are not checked here. \(switchHint)"
            case .answers: "the state of its nodes is unknown; this user may lack the tag 'monitoring'. \(switchHint)"
            case .waiting: "waiting for its login and its first answer."
            case .slow: "its figures are out of date. A slow broker is polled less often."
            case .alarm, .nodeDown: line.problems.prefix(3).map(\.problem.sentence).joined(separator: " ")
            case .unreachable: line.error?.reason ?? ""
            case _ where canAskForPassword:
                "it needs a login. \(state.keyName(of: .open)) asks for the password."
            case .noLogin, .noTunnel, .refused:
                "\(line.error?.reason ?? ""). \(state.keyName(of: .refresh)) tries again."
            }
        return RowDescription(
            text: "\(line.label.name): \(text)", role: [.up, .healthy].contains(health) ? .dim : health.role)
    }
}
