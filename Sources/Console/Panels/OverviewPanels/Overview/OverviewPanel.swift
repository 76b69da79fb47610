import WarrenBasics
import WarrenClientPanels
import WarrenClusterPanels
package import WarrenConsoleKit
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
import WarrenTerminal

/// The broker at a glance, as a dashboard of boxes. One box has the focus, and the keys act on its selected row.
package struct OverviewPanel: BackgroundPanel {
    package static let title = PanelTitle(tab: "Overview", key: "1", summary: "the broker at a glance")
    package static let polls: Set<Resource> = [
        .overview, .nodes, .channels, .exchanges, .wiring, .list(AuditResults.risks),
    ]
    package static let legend: [(part: String, meaning: String)] = [
        ("Exchanges", "no broker reports a rate per binding, so each queue shows all that it receives"),
        ("Queues", "DEAD and RETRY count the messages in a queue's dead-letter and retry queues, which have no row"),
        ("Trends", "each has its own scale, and is drawn only after a change of ten messages or more"),
        ("Unacked", "deliveries that consumers hold, their prefetch limit, and the time since the last ack"),
    ]
    package static let actions = PanelActions(
        list: [.nextBox, .previousBox, .chartSpan, .declareQueue, .filter, .undo, .mute, .admit, .copy]
            + rowActions.map(\.action))

    /// The actions on the selected row. Each is paired with the kinds of object it accepts, named by their panel.
    private static let rowActions: [(action: Action, kinds: [PanelID])] = [
        (.purgeQueue, [.queues]), (.deleteQueue, [.queues]), (.browse, [.queues]), (.move, [.queues]),
        (.bind, [.queues, .exchanges]), (.publish, [.queues, .exchanges]), (.closeConnection, [.channels]),
        (.faultMenu, [.nodes]), (.restartNode, [.nodes]),
    ]

    var dashboard = Dashboard()
    var traffic = TrafficLog()
    var ranking = QueueRanking()
    private var heldRows = HeldRows()
    /// The box and the rows that the user has chosen.
    private var chosenBox: DashboardBox?
    private var chosenRows: [DashboardBox: ObjectRef] = [:]
    /// A queue that the user has declared here and that is not listed yet.
    private var declaredQueue: (id: QueueID, at: Duration)?

    /// If a declared queue is still not listed after this time, the overview stops showing it.
    private static let maxListingTime: Duration = .seconds(30)

    package init() {}

    /// Returns a row without statistics for the queue that the user has just declared. Once that queue is in `rows`, or
    /// after ``maxListingTime``, it forgets the queue and returns no rows.
    private mutating func placeholderRows(among rows: [QueueRow], _ state: any PanelContext) -> [QueueRow] {
        guard let (id, declaredAt) = declaredQueue else { return [] }
        let isListed = rows.contains { $0.id == id }
        let queuesReadAt = state.monitor.queues.sampledAt ?? declaredAt
        guard !isListed, queuesReadAt - declaredAt < Self.maxListingTime else {
            declaredQueue = nil
            return []
        }
        return [QueueRow(QueueInfo(vhost: id.vhost, name: id.name), QueueContext(state))]
    }

    /// Moves the focus to `box` and selects `ref` in it. If `ref` is nil, the box keeps its previous selection.
    package mutating func select(_ ref: ObjectRef?, in box: DashboardBox) {
        chosenBox = box
        if let ref { chosenRows[box] = ref }
    }

    // MARK: Data

    package static func freshness(_ state: any PanelContext) -> Freshness {
        var freshness = Freshness(state.monitor.overview)
        // A refusal to list the nodes is not an error here, because the overview shows it in place of the nodes.
        if freshness.error == nil, let error = state.monitor.nodes.error, !error.isRefusal { freshness.error = error }
        return freshness
    }

    package static func refusal(_ state: any PanelContext) -> EndpointError? { state.monitor.overview.refusal }

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add("overview", state.monitor.overview.value)
        document.add("nodes", answer: state.monitor.nodes)
    }

    /// Updates the ranking of queues, and selects a queue that the user has just declared. The queue is selected before
    /// the broker lists it, so that the next key press cannot act on another queue.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        guard state.panel == .overview, !state.showsPast else { return [] }
        let effects = ranking.update(state.monitor, at: state.now)
        guard let newQueue = state.queues.pendingSelection else { return effects }
        select(newQueue, in: .queues)
        declaredQueue = (newQueue.id, state.now)
        monitorDidUpdate(state, hasSameLists: false)
        // The overview has taken over the selection, so the Queues panel need not wait for the queue any more.
        return [.await(nil, in: .queues)] + effects
    }

    /// Records the traffic, unless the screen shows the past of a live broker. Rebuilds the rows if the overview is
    /// open and the lists have changed.
    package mutating func monitorDidUpdate(_ state: any PanelContext, hasSameLists: Bool) {
        if !state.showsPast {
            traffic.record(state.monitor)
        } else if state.isReplay {
            // A replay can jump to any moment, so the samples of other moments are discarded.
            traffic = TrafficLog()
            traffic.record(state.monitor)
        }
        guard state.panel == .overview else {
            heldRows = HeldRows()
            return
        }
        guard !hasSameLists else { return }
        heldRows.update(state)
        let previousDashboard = dashboard
        let rows = state.loadedQueues.filter { !$0.id.isOfProbe }
        dashboard = Dashboard(
            state.monitor, queues: rows + placeholderRows(among: rows, state), selected: chosenRows[.queues]?.id,
            QueueContext(state))
        if state.dialog?.freezesRows == true { dashboard.keepOrder(of: previousDashboard) }
    }

    /// The clients whose connections would be closed: the selected channel's, or those that cause the selected problem.
    package static func clients(_ state: any PanelContext) -> [Client] {
        let target = target(state)
        return target?.panel == .channels ? ChannelsPanel.clients(of: target, state.monitor) : state.clientsAtFault
    }

    /// The queues whose statistics are requested individually if the broker has too many queues to list them all.
    package static func queuesToRead(_ state: any PanelContext) -> [QueueID] {
        let overview = state[Self.self]
        let visibleIDs = [DashboardBox.queues, .unacked].flatMap { slots(of: $0, state).map(\.ref.id) }
        let selectedIDs = overview.chosenRows[.queues].map { [$0.id] } ?? []
        return (selectedIDs + visibleIDs + overview.ranking.candidates).uniqued()
    }

    // MARK: Focus and selection

    /// The box that receives key presses. Until the user chooses one, it is the box of problems if there are any, or
    /// else the Queues box.
    package static func focus(_ state: any PanelContext) -> DashboardBox {
        guard let box = state[Self.self].chosenBox else {
            let isAllWell = state.verdict.alarms.isEmpty && state.problem == nil
            return isAllWell ? .queues : .attention
        }
        // The Clients box exists only on a large screen, and the terminal may have shrunk since it was chosen.
        let isOffScreen = box == .clients && layout(state, focus: .queues).areas[box] == nil
        return isOffScreen ? .queues : box
    }

    package static func layout(_ state: any PanelContext, focus: DashboardBox) -> DashboardLayout {
        DashboardLayout(state.panelSize, focus: focus, queuesWidth: QueuesBox(state).wantedColumns) { box in
            max(box.view(state).wantedRows, state[Self.self].heldRows[box])
        }
    }

    /// The selected row of a box; by default the first.
    private static func selection(in box: DashboardBox, _ state: any PanelContext) -> ObjectRef? {
        // This runs for every key hint in the footer, so avoid building the box of problems, which is slow.
        let targets = box == .attention ? AttentionBox.targets(state) : box.view(state).targets
        if let chosenRow = state[Self.self].chosenRows[box], targets.contains(chosenRow) { return chosenRow }
        return targets.first
    }

    private static func slots(of box: DashboardBox, _ state: any PanelContext) -> [Slot] {
        guard let area = layout(state, focus: focus(state)).areas[box] else { return [] }
        return box.view(state).slots(TitledBox.inside(area).size, selected: selection(in: box, state))
    }

    /// The selected row of the box that has the focus.
    package static func selection(_ state: any PanelContext) -> ObjectRef? { selection(in: focus(state), state) }

    package static func target(_ state: any PanelContext) -> ObjectRef? { selection(state).flatMap(state.object) }

    package static func hasDefaultTarget(_ state: any PanelContext) -> Bool {
        state[Self.self].chosenRows[focus(state)] != selection(state)
    }

    package static func targetNote(_ state: any PanelContext) -> String? {
        guard focus(state) == .queues, let id = selection(state)?.id else { return nil }
        let row = state[Self.self].dashboard.queues.first { $0.id == id }
        return row.map { [$0] }?.foldNote(unfoldingKey: state.keyName(opening: .queues))
    }

    /// Refuses one of the ``rowActions`` if the selected object is of the wrong kind. Closing connections is also
    /// allowed for a problem that clients cause.
    package static func refusal(of action: Action, _ state: any PanelContext) -> String? {
        if action == .closeConnection, !state.clientsAtFault.isEmpty { return nil }
        guard let kinds = rowActions.first(where: { $0.action == action })?.kinds else { return nil }
        guard let ref = target(state), kinds.contains(ref.panel) else {
            if action == .closeConnection { return "no client is selected, and no client is causing a problem" }
            // If an action accepts several kinds, the refusal names only the first.
            let mainKind = kinds[0]
            let box = mainKind == .nodes ? "Nodes" : "Queues"
            return "no \(mainKind.noun ?? "row") is selected; \(state.keyName(of: .nextBox)) moves to the \(box) box"
        }
        return nil
    }

    /// Handles moving, filtering and opening in the focused box. Returns nil for any other action, which then runs as
    /// usual.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        let box = Self.focus(state)
        let ref = Self.selection(state)
        // The keys that move the selection stay within the focused box.
        if let step = action.step?.lines(height: Self.slots(of: box, state).count) {
            let targets = box.view(state).targets
            guard let currentIndex = targets.firstIndex(where: { $0 == ref }) else { return [] }
            select(targets[min(max(0, currentIndex + step), targets.count - 1)], in: box)
            return [.selectionMoved]
        }
        // A box shows too few rows for a filter to be useful, so open the full panel and filter there.
        if action == .filter {
            let panelToFilter: PanelID = box == .attention ? .queues : box.panel
            return [.enter(panelToFilter, at: nil), .perform(.filter)]
        }
        // Remember the row, so that it stays selected during the action even if the rows are reordered.
        if action.needsSelection { select(ref, in: box) }
        if action == .copy, let line = ref.flatMap(state.problem) { return [.copy(state.report(of: line))] }
        guard action == .open else { return nil }
        // A problem opens its "Why?" view. Any other row opens the panel that shows its subject in full.
        if let ref, state.problem(at: ref) != nil { return [.open(ref)] }
        let isListedInPanel = ref?.panel == box.panel && box != .attention
        return [.enter(box.panel, at: isListedInPanel ? ref : nil)]
    }

    /// Moves the focus to the next box (1) or the previous one (-1), wrapping around. The Clients box is skipped if the
    /// screen has no room for it. No other box is skipped, because the layout always makes room for the focused one.
    fileprivate static func moveFocus(by step: Int, _ state: any PanelContext) -> [PanelEffect] {
        let currentBox = focus(state)
        let hasClients = layout(state, focus: currentBox).areas[.clients] != nil
        let boxes = DashboardBox.allCases.filter { $0 != .clients || hasClients }
        let currentIndex = boxes.firstIndex(of: currentBox) ?? 0
        let wrappedIndex = (currentIndex + step + boxes.count) % boxes.count
        return [change { $0.select(nil, in: boxes[wrappedIndex]) }]
    }

    /// A click focuses a box and selects a row. A click on the selected row opens it.
    package mutating func click(column: Int, row: Int, _ state: any PanelContext) -> [PanelEffect]? {
        func contains(_ area: Rect, _ column: Int, _ row: Int) -> Bool {
            (area.column..<area.endColumn).contains(column) && (area.row..<area.endRow).contains(row)
        }
        let focusedBox = Self.focus(state)
        let selectedRef = Self.selection(state)
        guard
            let (box, area) = Self.layout(state, focus: focusedBox).areas.first(where: {
                contains($0.value, column, row)
            })
        else { return [] }
        let inside = TitledBox.inside(area)
        let slot = Self.slots(of: box, state).first { contains($0.area, column - inside.column, row - inside.row) }
        select(slot?.ref, in: box)
        let wasAlreadySelected = box == focusedBox && slot != nil && slot?.ref == selectedRef
        return [.selectionMoved] + (wasAlreadySelected ? [.perform(.open)] : [])
    }

    // MARK: Drawing

    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let focus = focus(state)
        let layout = layout(state, focus: focus)
        if layout.hasTotalsLine { canvas.put(MessagesBox(state).line, column: 1, row: 0) }
        for (box, area) in layout.areas {
            draw(box, in: area, hasFocus: box == focus && !state.isSnapshot, state, &canvas)
        }
        if let area = layout.queueCharts {
            // Chart the queue that is selected in the focused box, or else the one selected in the Queues box.
            let selected = target(state).flatMap { $0.panel == .queues ? $0 : nil } ?? selection(in: .queues, state)
            drawCharts(of: selected, state, in: area, &canvas)
        }
        if let area = layout.exchangeCharts {
            drawCharts(of: selection(in: .exchanges, state), state, in: area, &canvas)
        }
    }

    /// Draws the charts of the selected queue or exchange in the space that is left under its list.
    private static func drawCharts(of ref: ObjectRef?, _ state: any PanelContext, in area: Rect, _ canvas: inout Canvas)
    {
        guard let ref else { return }
        TimeChart.draw(state.charts(of: ref), of: ref.name, state, in: area, &canvas)
    }

    /// Draws one box with its border, and highlights its selected row if it has the focus.
    private static func draw(
        _ box: DashboardBox, in area: Rect, hasFocus: Bool, _ state: any PanelContext, _ canvas: inout Canvas
    ) {
        let view = box.view(state)
        let inside = TitledBox.inside(area)
        let selectedRef = selection(in: box, state)
        let slots = view.slots(inside.size, selected: selectedRef)
        var border = view.border(inside.size, slots)
        let keyHint = border.key ?? state.keyName(opening: box.panel)
        // A snapshot is printed text, where no key can be pressed.
        border.key = state.isSnapshot ? nil : keyHint
        border.isFocused = hasFocus
        canvas.draw(border, in: area) { view.draw(slots, &$0) }
        // The box of problems dims its own lines, so that its explanation of why the data is old keeps its colour.
        if box != .attention, state.showsOldFigures || view.isStale { canvas.restyle(inside, .stale) }
        guard hasFocus, let slot = slots.first(where: { $0.ref == selectedRef })?.area else { return }
        // The highlight extends one column into the padding on each side.
        let line = Rect(
            column: inside.column + slot.column - 1, row: inside.row + slot.row, columns: slot.columns + 2, rows: 1)
        highlightSelection(line, &canvas)
    }

    /// Puts a ">" at the start of the line and gives it the selection's background, while keeping the text's colours.
    private static func highlightSelection(_ line: Rect, _ canvas: inout Canvas) {
        canvas.put(">", .key, column: line.column, row: line.row)
        let selectionStyle = canvas.style(.selection)
        let reverseVideo = selectionStyle.attributes.intersection(.reverse)
        canvas.draw { frame in
            for column in line.column..<line.endColumn {
                // Sparklines are drawn in braille characters. They do not get reverse video, which would make their
                // empty dots look filled.
                let isChart = ("\u{2801}"..."\u{28FF}").contains(frame[column, line.row].text)
                let cell = Rect(column: column, row: line.row, columns: 1, rows: 1)
                frame.restyle(cell) { $0 = $0.on(selectionStyle.background).adding(isChart ? [] : reverseVideo) }
            }
        }
    }
}

extension Action {
    static let nextBox = Action(
        name: "next-box", defaultKeys: [.tab], label: "next box",
        description: "move the focus to the next box",
        group: .move, footerRank: 1,
        run: { OverviewPanel.moveFocus(by: 1, $0) })

    static let previousBox = Action(
        name: "previous-box", defaultKeys: [.backTab], label: "previous box",
        description: "move the focus to the previous box",
        group: .move,
        run: { OverviewPanel.moveFocus(by: -1, $0) })

}

extension PanelContext {

    /// All loaded queues, including those that the Queues panel's filter hides. Missing consumer details are filled in
    /// from the broker's list of consumers.
    fileprivate var loadedQueues: [QueueRow] {
        let wiring = monitor.wiring.value
        let context = QueueContext(self)
        let offPageRows = (monitor.counted?.offPage ?? []).map { QueueRow($0, context) }
        return (queues.loaded.compactMap(\.queueRow) + offPageRows).map { row in
            guard row.queue.consumers != 0, row.queue.consumerDetails == nil,
                let consumers = wiring?.consumers(of: row.queue)
            else { return row }
            var queue = row.queue
            queue.consumerDetails = consumers
            return QueueRow(queue, context)
        }
    }
}
