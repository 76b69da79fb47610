import WarrenClusterPanels
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenRecording
package import WarrenReports
import WarrenTerminal

/// What has happened, with one row for each problem, incident and notable change. It also keeps the events that the
/// ``TimelinePanel`` lists.
package struct EventsPanel: ListPanel, BackgroundPanel {
    package static let title = PanelTitle(tab: "Events", summary: "what has happened: one row for each problem")
    package static let actions = PanelActions(list: [.switchEvents])
    package static let isPerVhost = false
    private static let maxSentenceRows = 2

    package static let listing = Listing(
        digestColumns, emptyHint: "The timeline has the ordinary events.",
        items: { Sample(value: digest($0).rows).page() }, ref: \.ref, objects: { _ in [] }, unlisted: { _ in nil },
        rows: { rows, state in
            rows.enumerated().map { position, row in
                let listed = ListedRow(
                    row: row, position: position, times: row.times(on: state.clock, now: state.liveMonitor.wallTime),
                    nodes: state.nodeNames)
                return Row(row.ref, listed, words: row.words, role: listed.role)
            }
        })

    package var history = EventHistory()
    /// The last digest, and the ``version(_:)`` of what it was made from.
    private var summary: (version: [Int], digest: Digest)?

    package init() {}

    private static func digest(_ state: any PanelContext) -> Digest { state[Self.self].digest(state) }

    private func digest(_ state: any PanelContext) -> Digest {
        if let summary, summary.version == version(state) { return summary.digest }
        // A replay's state is not its last, so it does not say what is still going on.
        return history.digest(endingWith: state.isReplay ? nil : state.liveMonitor)
    }

    private func version(_ state: any PanelContext) -> [Int] {
        [history.nextNumber, history.entries.count, state.isReplay ? 0 : state.liveMonitor.problems.revision]
    }

    private static func sentence(_ state: any PanelContext) -> [String] {
        let text = digest(state).sentence(on: state.clock, now: state.liveMonitor.wallTime)
        return TextWidth.wrap(text, max(1, state.panelSize.columns - 2), limit: maxSentenceRows)
    }

    package static func headerRows(_ state: any PanelContext) -> Int { sentence(state).count }

    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        if state.list.opened == nil {
            for (row, line) in sentence(state).enumerated() { canvas.put(line, .text, column: 1, row: row) }
        }
        ObjectListView.draw(state, &canvas)
    }

    /// A program gets every event, and can sum them up itself.
    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        TimelinePanel.write(state, to: &document)
    }

    package static func freshness(_ state: any PanelContext) -> Freshness { TimelinePanel.freshness(state) }

    private static func row(_ ref: ObjectRef?, _ state: any PanelContext) -> Digest.Row? {
        digest(state).rows.first { $0.ref == ref }
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let row = row(ref, state) else { return nil }
        var detail = ObjectDetail()
        detail.title = row.place
        detail.needsWholeWidth = true
        detail.add(paragraph: row.words, row.level.role)
        detail.add("began", state.clock.dayAndTime(row.start))
        detail.add(state.keyName(of: .open), "shows the console at that moment")
        return detail
    }

    /// Makes the open action show the console as it was when the selected row was reported.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        guard action == .open, let row = Self.row(state.list.target, state) else { return nil }
        return [.travel(to: row.moment, in: row.kind == .incident ? .failover : .overview)]
    }

    /// Records what has changed on the live broker, and reloads a list of events if it is open and has new ones.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        let numberBefore = history.nextNumber
        if !state.isReplay { history.observe(state.liveMonitor) }
        if state.panel == .events { summary = (version(state), digest(state)) }
        let isListed = state.panel == .events || state.panel == .timeline
        return isListed && history.nextNumber > numberBefore ? [.reload(state.panel)] : []
    }
}

extension Action {
    package static let switchEvents = Action(
        name: "switch-events", defaultKeys: ["t"], label: "timeline/summary",
        description: "list every event, or one row for each problem", group: .list, footerRank: 3,
        run: { state in [.show(state.panel == .events ? .timeline : .events)] })
}

extension Digest.Row {
    fileprivate var ref: ObjectRef {
        ObjectRef(.events, ObjectID(vhost: "", name: "\(kind.rawValue) \(start) \(place) \(headline)"))
    }
    fileprivate var words: String { "\(headline): \(place)" + (figure.isEmpty ? "" : ": \(figure)") }
}

private struct ListedRow: Sendable {
    let row: Digest.Row
    let position: Int
    let times: String
    let nodes: NodeNames

    var role: ThemeRole { row.kind == .change ? .text : row.level.role }
    var signAndTimes: String { "\(row.sign) \(times)" }
}

private let digestColumns: [Column<ListedRow>] = [
    .count("WHEN", 13, 0, "from when to when, on this machine's clock; ? if the end was not watched", \.position)
        .aligned(right: false).written(\.signAndTimes).wider((120, 19)).styled(\.role).id("time"),
    .text("WHAT", 25, 0, "the problem, incident or change; └ marks what an incident has left behind", \.row.headline)
        .drawn { TextWidth.cutEnd($0.row.headline, $1) }.field("what"),
    .name("WHERE", 14, "the node, queue or other object, and its vhost", \.row.place).field("name", "its name").drawn {
        TextWidth.cutMiddle($0.nodes.fit($0.row.place, $1), $1)
    },
    .text("WORST FIGURE", 18, 1, "the worst that was seen of it", \.row.figure).wider((100, 28), (120, 36), (160, 50))
        .drawn { TextWidth.cutEnd($0.row.figure, $1) }.id("figure"),
    .field("kind", "problem, incident or change", text: \.row.kind.rawValue),
]
