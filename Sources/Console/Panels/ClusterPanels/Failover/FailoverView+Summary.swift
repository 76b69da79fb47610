import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The boxes that a large screen adds: messages, outage, safety and replicas.
extension FailoverView {
    typealias Figure = (label: String, value: String, role: ThemeRole)

    static func drawSummary(
        _ timeline: FailoverTimeline, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let outageColumn = area.columns / 4
        let safetyColumn = area.columns * 3 / 5
        func part(_ from: Int, _ to: Int) -> Rect {
            Rect(column: from, row: area.row, columns: to - from, rows: area.rows)
        }
        canvas.draw(
            TitledBox(timeline.clients == nil ? "Messages" : messageSource(state).title), in: part(0, outageColumn)
        ) {
            canvas in
            guard timeline.clients == nil else { return put(counts(timeline, state, namesSource: false), &canvas) }
            put("Losses are not counted." + (probeOffer(state).map { " Press \($0)." } ?? ""), .dim, &canvas)
        }
        canvas.draw(TitledBox("Outage"), in: part(outageColumn, safetyColumn)) { put(outages(timeline), &$0) }
        canvas.draw(TitledBox("Safety"), in: part(safetyColumn, area.columns)) { drawSafe(state, &$0) }
    }

    /// The box title and a short name for the source of the counted messages: the demo or the probe. Messages of
    /// applications are never counted.
    private static func messageSource(_ state: any PanelContext) -> (title: String, owner: String) {
        state.monitor.recordsTimeline ? ("Demo's checked messages", "demo") : ("Probe's messages", "probe")
    }

    /// "p to start a probe"; nil if none can be started.
    static func probeOffer(_ state: any PanelContext) -> String? {
        state.refusal(of: .probe) == nil ? "\(state.keyName(of: .probe)) to start a probe" : nil
    }

    /// The confirmed, lost and duplicated messages of Warren's own clients; empty if none run.
    static func counts(_ timeline: FailoverTimeline, _ state: any PanelContext, namesSource: Bool = true) -> [Figure] {
        guard let clients = timeline.clients else { return [] }
        return [
            ("confirmed", clients.confirmed.grouped, .text),
            (
                namesSource ? "\(messageSource(state).owner) lost" : "lost", clients.lost.grouped,
                clients.lost > 0 ? .critical : .good
            ),
            ("duplicated", clients.duplicated.grouped, clients.duplicated > 0 ? .warning : .text),
        ]
    }

    /// The watched queues, grouped by how the incident affected them: down, waited, or no gap.
    private static func outages(_ timeline: FailoverTimeline) -> [Figure] {
        func figure(_ label: String, _ queues: [FailoverTimeline.QueueLine], _ role: ThemeRole, else emptyText: String)
            -> Figure
        {
            queues.isEmpty ? (label, emptyText, .dim) : (label, queues.map(\.id.name).joined(separator: ", "), role)
        }
        func isDown(_ queue: FailoverTimeline.QueueLine) -> Bool { queue.wasDown || queue.isInMinority }
        let downQueues = timeline.queues.filter(isDown)
        let otherQueues = timeline.queues.filter { !isDown($0) }
        let haveRecovered = !downQueues.isEmpty && downQueues.allSatisfy { $0.leader != nil }
        let delayedQueues = otherQueues.filter { $0.outage.gap != nil || $0.leaderlessTime != nil }
        let isMeasured = !otherQueues.contains { $0.outage == .notMeasured }
        let noOutage = isMeasured ? "none" : "not measured"
        let emptyText = timeline.incident == nil ? Figures.notProvided : noOutage
        let isUnknown = timeline.queues.contains { $0.isPartlyUnobserved || $0.isLeaderUnknown }
        let downLabel = haveRecovered ? "was down" : "down"
        return [
            figure(downLabel, downQueues, .critical, else: isUnknown ? "unknown" : "none"),
            figure("waited", delayedQueues, .warning, else: emptyText),
            figure("no gap", otherQueues.filter { $0.outage == .none }, .good, else: emptyText),
        ]
    }

    private static func put(_ figures: [Figure], _ canvas: inout Canvas) {
        let start = (figures.map { TextWidth.of($0.label) }.max() ?? 0) + 2
        for (row, figure) in figures.enumerated() {
            canvas.put(figure.label, .dim, column: 0, row: row)
            canvas.put(
                TextWidth.cutEnd(figure.value, canvas.size.columns - start), figure.role, column: start, row: row)
        }
    }

    /// Draws the current role of each node in each queue.
    static func drawReplicas(
        _ rows: [FailoverPanel.Row], _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let recording = state.monitor.clusterLog
        let visibleRows = rows.prefix(max(0, TitledBox.inside(area).rows - 1))
        let note = visibleRows.count < rows.count ? "\(visibleRows.count) of \(rows.count) queues" : nil
        canvas.draw(TitledBox("Replicas", note: note), in: area) { canvas in
            let cellWidth = 11
            let firstNodeColumn = canvas.size.columns - cellWidth * recording.nodes.count + 1
            canvas.put("QUEUE", .header, column: 0, row: 0)
            for (index, node) in recording.nodes.enumerated() {
                let name = TextWidth.cutMiddle(state.nodeNames.fit(node.name, cellWidth - 1), cellWidth - 1)
                canvas.put(name, .header, column: firstNodeColumn + index * cellWidth, row: 0)
            }
            let names = TextWidth.cutDistinct(visibleRows.map(\.id.name), firstNodeColumn - 1)
            for (line, row) in zip(1..., visibleRows) {
                canvas.put(names[line - 1], .text, column: 0, row: line)
                let placement = placement(of: row.id, state.monitor)
                for (index, node) in recording.nodes.enumerated() where placement.members.contains(node.name) {
                    let (word, role) = replicaState(
                        on: node, isOnline: placement.online.contains(node.name),
                        isLeader: node.name == placement.leader, recording)
                    canvas.put(
                        word, state.showsOldFigures ? .stale : role, column: firstNodeColumn + index * cellWidth,
                        row: line)
                }
            }
        }
    }

    private static func replicaState(on node: ClusterNode, isOnline: Bool, isLeader: Bool, _ recording: ClusterLog)
        -> Phrase
    {
        if node.state == .unknown || recording.cluster.isOutOfContact { return ("? unknown", .warning) }
        if !node.state.isServing || !isOnline { return ("× offline", .critical) }
        return isLeader ? ("● leader", .good) : ("○ follower", .text)
    }

    /// The nodes of a queue: from the recording, which is fresher, or else from the list of queues.
    private static func placement(
        of id: QueueID, _ monitor: MonitorState
    ) -> (leader: String?, members: [String], online: [String]) {
        if let queue = monitor.clusterLog.queues.first(where: { $0.id == id }) {
            return (queue.leader, queue.members, queue.online)
        }
        guard let queue = monitor.queues.value?.items.first(where: { $0.id == id }) else { return (nil, [], []) }
        let leader = queue.leader ?? queue.node
        let members = queue.members ?? [leader].compactMap { $0 } + (queue.mirrors ?? [])
        return (leader, members, queue.online ?? members)
    }
}
