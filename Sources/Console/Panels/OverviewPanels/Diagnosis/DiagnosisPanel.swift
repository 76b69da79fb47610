import WarrenBasics
import WarrenClientPanels
import WarrenClusterPanels
package import WarrenConsoleKit
package import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenReports
import WarrenTerminal

/// Every problem with its evidence and its remedies, including the muted ones, and what was not checked.
package struct DiagnosisPanel: ListPanel {
    package static let title = PanelTitle(tab: "Diagnosis", summary: "what is wrong and why, and what was not checked")
    package static let actions = PanelActions(both: [.mute] + remedies)

    private static let remedies: [Action] = [
        .closeConnection, .browse, .move, .purgeQueue, .deleteQueue, .bind, .convert, .restartNode, .admit,
    ]

    package static let listing = Listing(
        problemColumns, firstOrder: ListOrder(key: 1),
        emptyHint: "Everything was checked.",
        items: { state in state.monitor.overview.map { _ in Page(whole: ListedProblem.all(state)) } }, ref: \.ref,
        objects: { _ in [] }, unlisted: { _ in nil },
        rows: { items, _ in
            items.map { Row($0.ref, $0, words: $0.words, role: $0.role, isUrgent: $0.role == .critical) }
        })

    package init() {}

    package static func headerRows(_ state: any PanelContext) -> Int { BalanceView(state)?.rows ?? 0 }

    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        if state.list.opened == nil { BalanceView(state)?.draw(&canvas) }
        ObjectListView.draw(state, &canvas)
    }

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add(
            "diagnosis", Check(state.monitor, muting: state.muting, vhost: state.pageRequest.vhost).document)
    }

    package static func target(_ state: any PanelContext) -> ObjectRef? { state.list.target.flatMap(state.object) }

    package static func clients(_ state: any PanelContext) -> [Client] { state.clientsAtFault }

    /// Refuses an action that needs a selection if there is none, and a remedy that does not fix the selected problem.
    package static func refusal(of action: Action, _ state: any PanelContext) -> String? {
        let isRemedy = remedies.contains(action)
        guard action.needsSelection || isRemedy else { return nil }
        guard state.list.target != nil else { return noTarget }
        guard isRemedy else { return nil }
        let refusal = "that action does not fix this problem"
        let offeredFixes = state.selectedProblem?.remedies.compactMap { $0.action } ?? []
        guard offeredFixes.contains(where: { $0.action == action }) else { return refusal }
        let hasNothingToClose = action == .closeConnection && state.clientsAtFault.isEmpty
        return hasNothingToClose ? refusal : nil
    }

    /// Makes the open action show the "Why?" view of the selected row itself, and not the object that has the problem.
    /// Likewise, the copy action copies the problem.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        if action == .copy, let line = state.selectedProblem { return [.copy(state.report(of: line))] }
        guard action == .open, state.list.opened == nil, let selection = state.list.selection else { return nil }
        return [.open(selection)]
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        WhyView(ref, state)?.detail
    }
    package static func detailHeight(_ state: any PanelContext) -> Int {
        state.list.opened.flatMap { WhyView($0, state) }?.textRows ?? 1
    }

    package static func drawDetail(_ ref: ObjectRef, _ state: any PanelContext, _ canvas: inout Canvas) {
        if let view = WhyView(ref, state) { return view.draw(&canvas) }
        canvas.draw(TitledBox("Why?", isFocused: true), in: Rect(canvas.size)) {
            $0.putEmpty("This problem has ended. \(state.keyName(of: .back)) goes back.")
        }
    }
}

/// A line of the list: a problem, or something that was not checked.
private struct ListedProblem: Sendable, Encodable {
    let ref: ObjectRef
    /// The row's index in the result of ``all(_:)``. The SEVERITY column sorts by it.
    var position = 0
    let level, kind, name, vhost, age, words: String
    let role: ThemeRole
    /// Nil for a muted problem, and for something that was not checked.
    var severity: Problem.Severity?

    /// The text of the SEVERITY column.
    var levelWord: String { severity?.word ?? level }

    private enum CodingKeys: CodingKey { case level, kind, name, vhost, words }

    /// Lists the alarms, then what was not checked, then the muted problems, then the notes. Each root cause is
    /// followed by its effects.
    static func all(_ state: any PanelContext) -> [ListedProblem] {
        func rows(_ lines: [Verdict.Line], isMuted: Bool = false) -> [ListedProblem] {
            lines.flatMap { line in
                line.problems.map { problem in
                    let isRootCause = problem.key == line.problem.key
                    // A root cause is shown with `line.severity`, which also takes the severity of its effects into
                    // account.
                    let severity = isRootCause ? line.severity : problem.severity
                    return ListedProblem(
                        ref: problem.ref, level: isMuted ? "muted" : severity.rawValue, kind: problem.kind.rawValue,
                        name: (isRootCause ? "" : "└ ") + problem.title,
                        vhost: problem.subject.vhost,
                        age: problem.age(at: state.viewedAt) ?? "", words: problem.summary,
                        role: isMuted ? .dim : severity.role, severity: isMuted ? nil : severity)
                }
            }
        }
        let verdict = state.verdict
        let gaps = verdict.notChecked.map {
            ListedProblem(
                ref: $0.ref, level: "unknown", kind: "not-checked", name: $0.subject, vhost: "", age: "",
                words: "not checked: " + $0.reason, role: .text)
        }
        var all = rows(verdict.alarms) + gaps + rows(verdict.muted, isMuted: true) + rows(verdict.notes)
        for position in all.indices { all[position].position = position }
        return all
    }
}

private let problemColumns: [Column<ListedProblem>] = [
    .searched(\.name),
    .name("OBJECT", 21, "the affected object; └ marks an effect of the problem above", \.name).field("name", "its name")
        .keptWhole,
    .count("SEVERITY", 9, 0, "critical: messages are being lost or the service is down; note: no alarm", \.position)
        .aligned(right: false).written(\.levelWord).styled(\.role).id("severity"),
    .field("severity", "critical, warning, note, muted or unknown", text: \.levelWord),
    .text("FOR", 5, 2, "how long it has lasted; > means at least", \.age).aligned(right: true).styled(.dim)
        .minTableWidth(96)
        .id("age"),
    .text("WHAT IS WRONG", 20, 0, "the problem in one line", \.words).wider((96, 34), (136, 64), (196, 104))
        .drawn { TextWidth.cutEnd($0.words, $1) }.id("problem"),
    .text("VHOST", 10, 3, "the vhost it is in", \.vhost).field("vhost").minTableWidth(136).styled(.dim),
    .text("KIND", 22, 4, "the kind of problem, as in the guide and in warren check", \.kind).field("kind")
        .minTableWidth(156)
        .styled(.dim),
]

extension Gap {
    /// The row of this gap in the Diagnosis panel. Digits are left out of its name, so that the row keeps its identity
    /// when a count in the subject changes.
    package var ref: ObjectRef {
        ObjectRef(.diagnosis, ObjectID(vhost: "", name: "not checked: " + subject.filter { !$0.isNumber }))
    }
}

extension Remedy.Action {
    /// The console action that carries out this remedy.
    var action: Action {
        switch self {
        case .closeConnection: .closeConnection
        case .browse: .browse
        case .move, .sendBack: .move
        case .purge: .purgeQueue
        case .deleteQueue: .deleteQueue
        case .bind: .bind
        case .convert: .convert
        case .restartNode: .restartNode
        case .admit: .admit
        }
    }
}

extension PanelContext {
    /// The problem of a row with its effects; nil if the row is not a problem, or if the problem has ended.
    package func problem(at ref: ObjectRef) -> Verdict.Line? {
        ref.panel == .diagnosis ? problems.lines[ref] : nil
    }

    /// For a row of the Diagnosis panel, returns the object that has the problem, such as a queue. Any other `ref` is
    /// returned unchanged.
    package func object(at ref: ObjectRef) -> ObjectRef? {
        ref.panel == .diagnosis ? problem(at: ref)?.problem.target : ref
    }

    /// The selected or open problem. If the selected row is an object, such as a queue, its first problem.
    var selectedProblem: Verdict.Line? {
        let selectedRef = panel == .overview ? OverviewPanel.selection(self) : list.target
        guard let ref = selectedRef else { return nil }
        let firstProblemOfObject = problems[ref].first?.ref
        return problem(at: firstProblemOfObject ?? ref)
    }

    /// The clients whose connections should be closed to fix the selected problem.
    var clientsAtFault: [Client] {
        guard panel == .overview || panel == .diagnosis else { return [] }
        // For a selected channel, the close action applies to that channel's own connection instead.
        let isChannelSelected = targetObject?.panel == .channels
        guard !isChannelSelected, let cause = selectedProblem?.problem.cause else { return [] }
        let isFixedByClosing = cause.remedies.contains { $0.action == .closeConnection }
        return isFixedByClosing ? cause.clients.filter(\.isTraceable).uniqued(on: \.connection) : []
    }

    /// The name of a problem's subject, after its vhost if the screen shows several.
    package func name(of problem: Problem) -> String {
        let namesVhost = pageRequest.vhost == nil && monitor.hasSeveralVhosts && !problem.subject.vhost.isEmpty
        return (namesVhost ? problem.subject.vhost + " " : "") + problem.title
    }
}
