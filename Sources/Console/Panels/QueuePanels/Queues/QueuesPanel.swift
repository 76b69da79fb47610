import WarrenBasics
package import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Every queue, a page at a time.
package struct QueuesPanel: ListPanel, BackgroundPanel {
    package static let title = PanelTitle(tab: "Queues", key: "2", summary: "every queue")
    package static let noTarget = "no queue is selected"
    package static let paneStarts = QueuePane.allCases.map(\.firstLine)
    package static let actions = PanelActions(
        both: [
            .editQueue, .purgeQueue, .deleteQueue, .undo, .browse, .tailQueue, .move, .convert, .bind, .publish,
            .chartSpan,
        ],
        list: [.mark, .markRange, .markAll, .invertMarks, .declareQueue, .copies, .openFile, .fold],
        detail: [.unbind, .addReplica, .removeReplica, .transferLeader])

    package static let listing = Listing(
        QueueRows.columns, arranger: QueuePager(), creating: .declareQueue,
        items: { state in state.monitor.queues.map { state.troubledQueues ?? $0 } },
        ref: { .queue($0.id) }, unlisted: { .queue($0) },
        totals: QueueRows.totals, export: QueueRows.export, words: queueWords,
        rows: QueueRows.rows)

    package var move: MoveUnderWay?
    /// Whether the user wants retry and dead-letter queues in the row of their work queue; nil until they have said so.
    var prefersFolded: Bool?
    /// Where the open queue's messages come from and go to (``QueuePath``), and when that was requested. `lines` is nil
    /// until the response arrives.
    var path: (queue: QueueID, askedAt: Duration, lines: Result<[ObjectDetail.Line], EndpointError>?)?
    /// The queue whose detail was last requested.
    private var requestedQueue: QueueID?

    package init() {}

    /// Whether a filter may compare the field `unused`, which the monitor works out only on request.
    package static func needsQueueUses(filter: String) -> Bool { filter.lowercased().contains("unused") }

    /// Says for how long the listed queues have had no traffic; nil unless they are all unused.
    package static func unusedNote(_ list: ObjectList) -> String? {
        // This runs for every frame, so it stops at the first queue that is in use.
        guard list.rows.allSatisfy({ $0.queueRow?.unusedFor != nil }) else { return nil }
        guard let shortest = list.rows.lazy.compactMap(\.queueRow?.unusedFor).min() else { return nil }
        return "no traffic in the \(Figures.wholeAge(shortest)) that Warren can see"
    }

    /// Whether retry and dead-letter queues are shown in the row of their work queue. A list of several pages opens
    /// unfolded, because its sums would lack the queues on other pages.
    static func isFolded(_ state: any PanelContext) -> Bool {
        state[Self.self].prefersFolded ?? (state.monitor.queues.value?.isWhole != false)
    }

    package static func targetNote(_ state: any PanelContext) -> String? {
        guard state.list.opened == nil else { return nil }
        let rows = state.list.marks.isEmpty ? [state.list.selectedRow].compactMap { $0 } : state.markedRows
        return rows.compactMap(\.queueRow).foldNote(unfoldingKey: state.keyName(of: .fold))
    }

    package static func freshness(_ state: any PanelContext) -> Freshness {
        let monitor = state.monitor
        guard let openQueue = state.queues.opened else { return Freshness(monitor.queues) }
        // The detail view shows the queue's row from the list until the request for that single queue is answered.
        let isRead = monitor.queue.value?.id == openQueue.id
        var freshness = isRead ? Freshness(monitor.queue) : Freshness(monitor.queues)
        freshness.error = monitor.queue.error
        return freshness
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        ObjectDetail(lines: QueuePane.lines(state.queuePane, state))
    }

    /// Previews the queue with those panes that need no extra request.
    package static func preview(_ ref: ObjectRef, _ state: any PanelContext) -> Preview {
        var detail = ObjectDetail()
        var panes: [QueuePane] = [.settings, .members, .messages]
        let areConsumersLoaded = state.targetRow?.queue.consumerDetails != nil
        if areConsumersLoaded { panes.insert(.consumers, at: 0) }
        for pane in panes {
            detail.head(pane.title(state))
            detail.lines += QueuePane.lines(pane, state)
        }
        return Preview(detail: detail, charts: charts(ref, state.monitor))
    }

    /// The extra data that a queue's detail needs. It includes the members' Raft state for a quorum queue, if the
    /// broker has the API for replicas, and the AMQP 1.0 links if the queue has any.
    package static func request(_ ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? {
        let readsReplicas = state.monitor.capabilities?.has(.memberChanges) == true && state.knownQueue?.type == .quorum
        return LinkConsumers.request(readsReplicas ? .quorumQueue(ref.id) : .queue(ref.id), ref.id, state.monitor)
    }

    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        QueueCharts.all(ref, monitor)
    }

    package static func detailHeight(_ state: any PanelContext) -> Int { QueueDetailView.paneRows(state) }

    package static func drawDetail(_ ref: ObjectRef, _ state: any PanelContext, _ canvas: inout Canvas) {
        QueueDetailView.draw(ref, state, &canvas)
    }

    /// Requests the selected queue individually once the selection stops moving, because the list of queues does not
    /// include consumers. If there is no new queue to request, it keeps the open queue's ``QueuePath`` up to date.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        let wantedQueue = state.queueToRead
        let isDeselecting = wantedQueue == nil
        let canRequestNow = isDeselecting || state.isSelectionResting
        guard wantedQueue != requestedQueue, canRequestNow else { return readPath(state) }
        requestedQueue = wantedQueue
        return [.monitor(.select(wantedQueue))]
    }

    /// Requests the path of the open queue once the queue itself has arrived, and again from time to time.
    private mutating func readPath(_ state: any PanelContext) -> [PanelEffect] {
        guard state.panel == .queues, let id = state.list.opened?.id else { return [] }
        let hasQueueArrived = state.monitor.queue.value?.id == id
        guard hasQueueArrived, !state.showsPast, state.canReadPaths else { return [] }
        if let path, path.queue == id, state.now - path.askedAt <= QueuePath.interval { return [] }
        // The old lines of the same queue stay on the screen until the new ones arrive.
        let oldLines = path?.queue == id ? path?.lines : nil
        path = (queue: id, askedAt: state.now, lines: oldLines)
        return [.request(ReadPath(queue: id, consumers: state.monitor.queue.value?.consumerDetails ?? []))]
    }

    /// The progress line of the running move. The move continues if the user switches to another broker.
    package static func activity(_ state: any PanelContext) -> Activity? {
        guard let move = state[Self.self].move else { return nil }
        return Activity(
            line: move.words(at: state.now, stopKey: state.keyName(of: .stopMove)),
            onSwitch: .goesOn(line: move.words(at: state.now, stopKey: nil)),
            stop: [change { $0.move?.isStopping = true }, .stop(.move)])
    }
}

/// The description of the selected queue. If Prometheus does not provide all message counts, its second sentence says
/// so.
private func queueWords(_ state: any PanelContext) -> RowDescription? {
    var words = state.targetWords
    if let missingCountsNote = state.monitor.counted?.missingCountsNote { words?.more = missingCountsNote }
    return words
}
