import WarrenBasics
import WarrenCluster
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The boxes that a large screen adds: messages, outage, safety and replicas.
extension FailoverView {
    typealias Figure = (label: String, value: String, role: ThemeRole)

    /// Draws the Messages, Outage and Safety boxes side by side.
    static func drawSummary(
        _ timeline: FailoverTimeline, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let outageColumn = area.columns / 4
        let safetyColumn = area.columns * 3 / 5
        func part(_ from: Int, _ to: Int) -> Rect {
            Rect(column: from, row: area.row, columns: to - from, rows: area.rows)
        }
        let countsMessages = timeline.clients != nil
        let messagesTitle = countsMessages ? messageSource(state).title : "Messages"
        canvas.draw(TitledBox(messagesTitle), in: part(0, outageColumn)) { canvas in
            if countsMessages { return put(counts(timeline, state, namesSource: false), &canvas) }
            let offer = probeOffer(state).map { "Test messages can show losses. Press \($0)." }
            putWrapped(offer ?? "Losses are not counted here.", .dim, &canvas)
        }
        canvas.draw(TitledBox("Outage"), in: part(outageColumn, safetyColumn)) { put(outages(timeline), &$0) }
        canvas.draw(TitledBox("Safety"), in: part(safetyColumn, area.columns)) { drawSafetyNote(state, &$0) }
    }

    /// Says whose messages are checked for losses: the demo's or the probe's, never an application's. `title` is for
    /// the box, and `owner` for labels such as "probe lost".
    private static func messageSource(_ state: any PanelContext) -> (title: String, owner: String) {
        state.monitor.recordsTimeline ? ("Demo's checked messages", "demo") : ("Probe's messages", "probe")
    }

    /// The end of a hint such as "Press P to start a probe"; nil if no probe can be started.
    static func probeOffer(_ state: any PanelContext) -> String? {
        state.refusal(of: .probe) == nil ? "\(state.keyName(of: .probe)) to start a probe" : nil
    }

    /// The confirmed, lost and duplicated messages of the demo's or the probe's clients; empty if none run. If
    /// `namesSource` is true, the label of the lost messages says whose they are, as in "probe lost".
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

    /// The three rows of the Outage box. They name the watched queues that were down, those whose clients had to
    /// wait, and those that had no gap in their traffic. A row without queues says why it is empty.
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
        let delayedQueues = otherQueues.filter { $0.outage.gap != nil || $0.isAffected }
        let gaplessQueues = otherQueues.filter { queue in
            guard let flow = queue.flow else { return queue.outage == .none }
            return timeline.incident != nil && flow.delivery == .moving && !queue.isAffected
        }
        let isMeasured = otherQueues.allSatisfy {
            $0.outage != .notMeasured || $0.flow?.isMeasured == true
        }
        let emptyTextAfterIncident = isMeasured ? "none" : "not measured"
        // Without an incident there is no outage to report on.
        let emptyText = timeline.incident == nil ? Figures.notProvided : emptyTextAfterIncident
        let mayBeDownUnseen = timeline.queues.contains { $0.isPartlyUnobserved || $0.isLeaderUnknown }
        let downLabel = haveRecovered ? "was down" : "down"
        return [
            figure(downLabel, downQueues, .critical, else: mayBeDownUnseen ? "unknown" : "none"),
            figure("waited", delayedQueues, .warning, else: emptyText),
            figure("no gap", gaplessQueues, .good, else: emptyText),
        ]
    }

    /// Draws each figure on its own row, with the values aligned.
    private static func put(_ figures: [Figure], _ canvas: inout Canvas) {
        let valueColumn = (figures.map { TextWidth.of($0.label) }.max() ?? 0) + 2
        for (row, figure) in figures.enumerated() {
            canvas.put(figure.label, .dim, column: 0, row: row)
            canvas.put(
                TextWidth.cutEnd(figure.value, canvas.size.columns - valueColumn), figure.role, column: valueColumn,
                row: row)
        }
    }

    /// Draws a table with a row for each queue and a column for each node. A cell says whether that node's replica is
    /// the leader, a follower or offline.
    static func drawReplicas(
        _ rows: [FailoverPanel.Row], _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas
    ) {
        let recording = state.monitor.clusterLog
        let rowsBelowHeader = max(0, TitledBox.inside(area).rows - 1)
        let visibleRows = rows.prefix(rowsBelowHeader)
        let note = visibleRows.count < rows.count ? "\(visibleRows.count) of \(rows.count) queues" : nil
        canvas.draw(TitledBox("Replicas", note: note), in: area) { canvas in
            let cellWidth = 11
            let gap = 1
            let textWidth = cellWidth - gap
            // The nodes are aligned at the right edge, where the last one needs no gap after it.
            let firstNodeColumn = canvas.size.columns - cellWidth * recording.nodes.count + gap
            canvas.put("QUEUE", .header, column: 0, row: 0)
            for (index, node) in recording.nodes.enumerated() {
                let name = TextWidth.cutMiddle(state.nodeNames.fit(node.name, textWidth), textWidth)
                canvas.put(name, .header, column: firstNodeColumn + index * cellWidth, row: 0)
            }
            let names = TextWidth.cutDistinct(visibleRows.map(\.id.name), firstNodeColumn - gap)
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
        if node.state == .cutOff { return (isLeader && isOnline ? "/ leader" : "/ cut off", .warning) }
        if !node.state.isServing || !isOnline { return ("× offline", .critical) }
        return isLeader ? ("● leader", .good) : ("○ follower", .text)
    }

    /// A queue's leader, its members and those of them that are online. They come from the recording, which is fresher,
    /// or else from the list of queues.
    private static func placement(
        of id: QueueID, _ monitor: MonitorState
    ) -> (leader: String?, members: [String], online: [String]) {
        if let queue = monitor.clusterLog.queues.first(where: { $0.id == id }) {
            return (queue.leader, queue.members, queue.online)
        }
        guard let queue = monitor.queues.value?.items.first(where: { $0.id == id }) else { return (nil, [], []) }
        let leader = queue.leader ?? queue.node
        // A classic queue lists no members, so use its home node and its mirrors.
        let members = queue.members ?? ([leader].compactMap { $0 } + (queue.mirrors ?? []))
        return (leader, members, queue.online ?? members)
    }
}
