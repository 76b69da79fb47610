import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID {
    /// What a snapshot shows unless the user names another panel.
    package static let queues = PanelID(QueuesPanel.self)
}

/// Every queue, a page at a time.
struct QueuesPanel: ListPanel, BackgroundPanel {
    static let title = PanelTitle(name: "queues", tab: "Queues", key: "2", summary: "every queue")
    static let hides = HiddenObjects.otherVhosts
    static let noTarget = "no queue is selected"
    static let paneStarts = QueuePane.allCases.map(\.firstLine)
    static let actions = PanelActions(
        both: [.purgeQueue, .deleteQueue, .undo, .browse, .move, .bind, .publish],
        list: [.mark, .markRange, .markAll, .invertMarks, .declareQueue, .copies],
        detail: [.unbind, .addReplica, .removeReplica, .transferLeader])

    static let listing = Listing(
        "queue", QueueRows.columns, arranger: QueuePager(), creating: .declareQueue,
        items: { state in state.monitor.queues.map { state.troubledQueues ?? $0 } },
        ref: { .queue($0.id) }, unlisted: { .queue($0) },
        totals: QueueRows.totals, export: QueueRows.export, words: queueWords,
        rows: QueueRows.rows)

    /// The running move of messages.
    var move: MoveUnderWay?
    /// The queue whose detail was last requested.
    private var requested: QueueID?

    static func freshness(_ state: ConsoleState) -> Freshness {
        let monitor = state.monitor
        guard let opened = state.queues.opened else { return Freshness(monitor.queues) }
        // Until the open queue has been read by itself, its row in the list is shown.
        let isRead = monitor.queue.value?.id == opened.id
        var freshness = isRead ? Freshness(monitor.queue) : Freshness(monitor.queues)
        freshness.error = monitor.queue.error
        return freshness
    }

    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
        ObjectDetail(lines: QueuePane.lines(state.queuePane, state))
    }

    /// The parts that need no request of their own.
    static func preview(_ ref: ObjectRef, _ state: ConsoleState) -> Preview {
        var detail = ObjectDetail()
        let hasConsumers = state.targetRow?.queue.consumerDetails != nil
        for pane in [QueuePane.consumers, .settings, .members, .messages] where pane != .consumers || hasConsumers {
            detail.head(pane.title(state))
            detail.lines += QueuePane.lines(pane, state)
        }
        return Preview(detail: detail, charts: charts(ref, state.monitor))
    }

    static func request(_ ref: ObjectRef, _ state: ConsoleState) -> DetailTarget? {
        let hasMembers = state.monitor.capabilities?.changesReplicas == true && state.knownQueue?.type == .quorum
        return LinkConsumers.request(hasMembers ? .quorumQueue(ref.id) : .queue(ref.id), ref.id, state.monitor)
    }

    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] { QueueCharts.all(ref, monitor) }

    /// The list of queues is this panel already.
    static func relatedObjects(_ ref: ObjectRef, _ state: ConsoleState) -> RelatedObjects {
        RelatedObjects()
    }

    static func detailHeight(_ state: ConsoleState) -> Int { QueueDetailView.paneRows(state) }

    static func drawDetail(_ ref: ObjectRef, _ state: ConsoleState, _ canvas: inout Canvas) {
        QueueDetailView.draw(ref, state, &canvas)
    }

    /// Requests the selected queue by itself once the selection rests: only that answer has its consumers.
    static func afterEvent(_ state: inout ConsoleState) -> [Effect] {
        let wanted = state.queueToRead
        let isResting = wanted == nil || state.isSelectionResting
        guard wanted != state[Self.self].requested, isResting else { return [] }
        state[Self.self].requested = wanted
        return [.monitor(.select(wanted))]
    }

    static func activity(_ state: ConsoleState) -> Activity? {
        guard let move = state[Self.self].move else { return nil }
        return Activity(
            line: move.words(at: state.now, stopKey: state.keyName(of: .stopMove)),
            onSwitch: .goesOn(line: move.words(at: state.now, stopKey: nil))
        ) { state in
            state[Self.self].move?.isStopping = true
            return [.stop(.move)]
        }
    }
}

extension ObjectRef {
    static func queue(_ id: QueueID) -> ObjectRef { ObjectRef(.queues, id) }
}

private func queueWords(_ state: ConsoleState) -> RowDescription? {
    var words = state.targetWords
    if let shortfall = state.monitor.counted?.shortfall { words?.more = shortfall }
    return words
}
