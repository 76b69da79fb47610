import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

/// What the store needs to make the page of queues in the chosen vhost.
struct QueueList: Sendable {
    /// Whether the page may be built from the counts of all queues. If false, the broker always does the paging.
    var mayCount = true
    /// When to ask again for counts after the endpoint could not provide them. The cause may be temporary, such as a
    /// node that was down.
    var refusedUntil = Duration.zero
    /// Whether the last counts included the type of each queue.
    var hasTypes = true
    /// The unfiltered number of queues according to the broker's last page, and according to the last counts.
    var size: (listed: Int?, counted: Int?)
    var counted = CountedList()
    /// The request and the filter from which the page was last built.
    var arrangement: (request: QueuePageRequest, filter: QueueFilter?)?
    /// The queues that were read individually and have not been merged into the page yet.
    var rows = RowsRead()
    /// The queues that were read in full and have not been passed to ``ClusterWatch`` yet.
    var pageForClusterWatch: Page<QueueInfo>?
    /// Why the page could not be built from the stored list of all queues, such as an invalid filter expression.
    var filterError: EndpointError?
    /// When each queue was purged, and its count of ready messages then.
    var purges: [QueueID: (at: Duration, ready: Int)] = [:]
}

/// Builds the page of queues in one of three ways: from the stored list of all queues, from the counts of all queues,
/// or from a page that the broker has sorted.
extension Store {
    /// The maximum time for which a purge is shown as pending, in statistics intervals. RabbitMQ's counts are up to two
    /// intervals old, and the monitor's copy of the list ages further until the next poll.
    private static let purgeIntervals = 3

    /// Whether one list of all queues is read for both the panels and the diagnosis, and the page is built from it.
    private var buildsPageFromAllQueues: Bool { shared.contains(.queues) }

    /// Whether the queues of the vhost fill more than one page, and the endpoint can count them.
    var hasManyQueues: Bool {
        let isCountingAllowed = queueList.mayCount && queueList.refusedUntil <= state.time
        guard isCountingAllowed, state.capabilities?.countableQueues != nil else { return false }
        // Prefer the total from the broker's page to the total from the counts. If they disagree, the monitor would
        // otherwise switch back and forth between the two ways of listing.
        let inVhost = queueList.size.listed ?? queueList.size.counted ?? .max
        return min(length(of: .queues), inVhost) > EndpointCapabilities.largestPage
    }

    /// Whether the page is built from counts, and from which source. Counting is only for a long list, and is off if
    /// the sort order or the filter needs a figure that the counts lack.
    func counting(for demand: Demand) -> Circumstances.Counting {
        guard hasManyQueues else { return .off }
        // Try the sort order and the filter on a dummy queue that has only the fields that the counts provide.
        let dummyQueue = QueueInfo.counted(hasType: queueList.hasTypes)
        if let sort = demand.page.sort, sort.number(of: dummyQueue) == nil, sort.text(of: dummyQueue) == nil {
            return .off
        }
        if let filter = demand.focus.filter, !filter.canJudge(dummyQueue) { return .off }
        let lastCounts = queueList.counted.counted?.counts
        return switch lastCounts?.source {
        case .prometheus?: .prometheus
        case .management?: .management
        case nil: .untried
        }
    }

    /// Applies a changed sort order or filter to the page at once, if that is possible without a new request.
    mutating func rearrangeQueues(_ demand: Demand) {
        let arrangement = (demand.page, demand.focus.filter)
        let previousArrangement = exchange(&queueList.arrangement, with: arrangement)
        guard let previousArrangement, previousArrangement != arrangement else { return }
        if buildsPageFromAllQueues {
            showPageOfAllQueues(demand.page)
        } else if counting(for: demand) != .off {
            queueList.counted.arrange(demand.page, demand.focus.filter)
            showCounted(demand)
        } else if state.counted == nil {
            // The current page came from the broker itself.
            sortLoadedQueues(for: demand.page)
        }
    }

    // MARK: Pages

    /// Stores a page of queues that the broker has sent. It may be the list of all queues, the page that the panel
    /// wants, or both. Any other page is ignored.
    mutating func receive(_ answer: Page<QueueInfo>, to query: Query, _ demand: Demand, at now: Duration) {
        guard case .queues(let request) = query else { return }
        var page = answer
        // The queues no longer fit on one page, so the stored list of all queues cannot be kept up to date.
        if query == .allQueues, !page.isComplete { whole.queues = Sample() }
        let hasAllQueues = query == .allQueues && page.isComplete
        guard hasAllQueues || request == demand.page else { return }
        page.items = state.history.record(page.items, at: now)
        if hasAllQueues { whole.queues.store(page.items, at: now) }
        if hasAllQueues, buildsPageFromAllQueues {
            showPageOfAllQueues(demand.page)
        } else if request == demand.page {
            // Sort locally if the page has every queue that passes the filter, or if the broker has failed to sort it.
            if page.isWhole || page.isUnsorted, let sort = request.sort {
                page.items = page.items.sorted(by: sort, descending: request.descending)
            }
            show(page, for: request, at: now)
        }
        let hasUpdatedPage = state.queues.sampledAt == now
        queueList.pageForClusterWatch = hasUpdatedPage ? state.queues.value : nil
    }

    /// Builds the requested page from the stored list of all queues, if there is one, and shows it. As in RabbitMQ, a
    /// page past the end becomes the first page.
    mutating func showPageOfAllQueues(_ request: QueuePageRequest) {
        guard let (queues, time) = whole.queues.timedValue else { return }
        do throws(EndpointError) {
            var validRequest = request
            if request.page > 1, try request.page(of: queues).items.isEmpty { validRequest.page = 1 }
            show(try validRequest.page(of: queues), for: request, at: time)
        } catch {
            queueList.filterError = error
        }
    }

    /// Puts a page of fully read queues into the state, and drops any counts from which an earlier page was built.
    private mutating func show(_ page: Page<QueueInfo>, for request: QueuePageRequest, at time: Duration) {
        state.queues.store(page, at: time)
        state.listedQueues = request
        state.depthsReadAt = nil
        // Remember the number of queues in the chosen vhost only if the broker itself has built this page.
        queueList.size.listed = buildsPageFromAllQueues ? nil : page.totalCount
        queueList.filterError = nil
        forgetCounts()
    }

    /// Re-sorts the loaded page locally, but only if it is the whole list. Sorting a partial list would put the wrong
    /// rows first.
    private mutating func sortLoadedQueues(for request: QueuePageRequest) {
        var resortedRequest = state.listedQueues
        resortedRequest.sort = request.sort
        resortedRequest.descending = request.descending
        let differsOnlyInOrder = resortedRequest == request
        guard differsOnlyInOrder, let sort = request.sort, let page = state.queues.value, page.isWhole else { return }
        state.queues.value?.items = page.items.sorted(by: sort, descending: request.descending)
        state.listedQueues = request
    }

    // MARK: Counts

    /// Stores the counts of all queues and builds the page from them. Nil means that the endpoint could not count its
    /// queues, so pages are requested instead for a while.
    mutating func receive(_ counts: CountedQueues?, _ demand: Demand, at now: Duration) {
        guard let counts else {
            queueList.refusedUntil = now + PollingLimits.maxInterval
            return
        }
        queueList.counted.store(counts, at: now)
        queueList.hasTypes = counts.hasTypes
        queueList.size.counted = counts.counts.entries.count
        // These counts may show that counting is of no use: there are few queues, or a needed field is missing.
        guard counting(for: demand) != .off else { return forgetCounts() }
        queueList.counted.arrange(demand.page, demand.focus.filter)
        showCounted(demand)
        state.queues.sampledAt = now
        state.history.record(counts: state.queues.value?.items ?? [], at: now)
    }

    /// Puts the page that was last built from the counts into the state.
    private mutating func showCounted(_ demand: Demand) {
        guard let (page, counted) = queueList.counted.listed(demand.page, onScreen: demand.focus.rows) else { return }
        state.queues.value = page
        state.counted = counted
        state.listedQueues = demand.page
    }

    mutating func forgetCounts() {
        queueList.counted = CountedList()
        state.counted = nil
    }

    // MARK: Single queues

    /// Stores a queue that was read individually. It is merged into the page later, by ``reconcileQueues(_:at:)``.
    mutating func receive(alone answer: QueueInfo, _ demand: Demand, at now: Duration) {
        var queue = answer
        // RabbitMQ 4.3 still reports a classic queue as running after its node went down.
        let home = queue.node.flatMap { state.cluster[$0] }
        // A node in a minority still serves its classic queues.
        let isHomeDown = home?.isAway == true && home?.state != .minority
        if isHomeDown, !queue.isReplicated { queue.state = "down" }
        queueList.rows.queues.append(queue)
        if queue.id == demand.selected { state.queue.store(queue, at: now) }
    }

    /// Remembers that a queue with ready messages was purged, so that the purge is shown as pending until the
    /// statistics reflect it.
    mutating func notePurge(of id: QueueID, at now: Duration) {
        if let ready = loadedQueue(id)?.messagesReady, ready > 0 { queueList.purges[id] = (now, ready) }
    }

    /// Merges the individually read queues into the page and the history, and gives the selected queue the figures of
    /// its row, so that all three agree. It is called once for all answers of a refresh.
    mutating func reconcileQueues(_ demand: Demand, at now: Duration) {
        let rows = exchange(&queueList.rows, with: RowsRead())
        let isPageFromCounts = state.counted != nil
        if isPageFromCounts {
            addToCounts(rows, demand, at: now)
        } else {
            for queue in rows.queues where queue.id == demand.selected { addToPage(queue, at: now) }
        }
        if let row = demand.selected.flatMap(row(of:)) { state.queue.value?.copyFigures(from: row) }
        updatePendingPurges(at: now)
    }

    private mutating func updatePendingPurges(at now: Duration) {
        let maxPendingTime = (state.capabilities?.statisticsInterval ?? .zero) * Self.purgeIntervals
        let listedAt = state.queues.sampledAt ?? now
        // A purge stays pending until the count drops. It also times out, because publishers may have refilled the
        // queue.
        queueList.purges = queueList.purges.filter { id, purge in
            let showsOldCount = (loadedQueue(id)?.messagesReady ?? 0) >= purge.ready
            return showsOldCount && listedAt <= purge.at + maxPendingTime
        }
        state.pendingPurges = Set(queueList.purges.keys)
    }

    /// Merges individually read queues into a page that was built from counts, and sets them aside for the
    /// ``ClusterWatch``.
    private mutating func addToCounts(_ rows: RowsRead, _ demand: Demand, at now: Duration) {
        guard !rows.queues.isEmpty || !rows.gone.isEmpty else { return }
        let queues = queueList.counted.store(rows, history: &state.history, at: now)
        // Counting may have been turned off since the page was built, for example by a new sort order.
        guard counting(for: demand) != .off else { return }
        // Other queues move up to fill the places of those that are gone.
        if !rows.gone.isEmpty { queueList.counted.arrange(demand.page, demand.focus.filter) }
        showCounted(demand)
        let total = state.counted?.counts.entries.count ?? 0
        queueList.pageForClusterWatch = Page(
            items: queues, page: 1, pageSize: queues.count, filteredCount: total, totalCount: total)
    }

    /// Stores the answer for the selected queue, and copies its figures into its row on the page and into the stored
    /// list of all queues.
    private mutating func addToPage(_ answer: QueueInfo, at now: Duration) {
        let index = state.queues.value?.items.firstIndex { $0.id == answer.id }
        // If the list shows the queue as down, ignore this answer, because a single queue still reports its old
        // statistics after its node has stopped.
        if let index, state.queues.value?.items[index].isDown == true { return }
        let queue = state.history.record(detail: answer, at: now, isListed: index != nil)
        state.queue.value = queue
        if let index { state.queues.value?.items[index].copyFigures(from: queue) }
        if let index = whole.queues.value?.firstIndex(where: { $0.id == queue.id }) {
            whole.queues.value?[index].copyFigures(from: queue)
        }
    }

    /// The row of a queue on the page, or among the queues that the screen shows beside the page.
    private func row(of id: QueueID) -> QueueInfo? {
        state.queues.value?.items.first { $0.id == id } ?? state.counted?.offPage.first { $0.id == id }
    }

    /// The queue with this id from the loaded rows, or else the selected queue if it has this id.
    private func loadedQueue(_ id: QueueID) -> QueueInfo? {
        row(of: id) ?? state.queue.value.flatMap { $0.id == id ? $0 : nil }
    }
}

extension QueueInfo {
    /// Copies the figures from a newer sample of the same queue. Does nothing if that sample has no message counts.
    fileprivate mutating func copyFigures(from newer: QueueInfo) {
        guard newer.messagesReady != nil else { return }
        self.messages = newer.messages ?? self.messages
        self.messagesReady = newer.messagesReady ?? self.messagesReady
        self.messagesUnacknowledged = newer.messagesUnacknowledged ?? self.messagesUnacknowledged
        self.messagesDelayed = newer.messagesDelayed ?? self.messagesDelayed
        self.messagesReturned = newer.messagesReturned ?? self.messagesReturned
        self.messagesDeadLettered = newer.messagesDeadLettered ?? self.messagesDeadLettered
        self.messagesByPriority = newer.messagesByPriority ?? self.messagesByPriority
        self.messagesDetails = newer.messagesDetails ?? self.messagesDetails
        self.messagesReadyDetails = newer.messagesReadyDetails ?? self.messagesReadyDetails
        self.messagesUnacknowledgedDetails = newer.messagesUnacknowledgedDetails ?? self.messagesUnacknowledgedDetails
        self.messageBytes = newer.messageBytes ?? self.messageBytes
        self.messageBytesReady = newer.messageBytesReady ?? self.messageBytesReady
        self.messageBytesUnacknowledged = newer.messageBytesUnacknowledged ?? self.messageBytesUnacknowledged
        self.messageBytesPersistent = newer.messageBytesPersistent ?? self.messageBytesPersistent
        self.messageStats = newer.messageStats ?? self.messageStats
        self.consumers = newer.consumers ?? self.consumers
        self.consumerUtilisation = newer.consumerUtilisation ?? self.consumerUtilisation
        self.memory = newer.memory ?? self.memory
    }
}
