import WarrenDiagnosis
import WarrenManagementModel

/// What the monitor has learned about counting the queues of the chosen vhost.
struct Counting: Sendable {
    /// False for a monitor that always requests pages.
    var isAllowed = true
    /// An endpoint that could not count is asked again at this time: a node may have been down.
    var refusedUntil = Duration.zero
    var hasTypes = true
    /// The queues in the last page of the broker, and in the last counts, without a filter.
    var size: (listed: Int?, counted: Int?)
    var list = CountedList()
}

/// The list of queues comes as pages that the broker sorts, or is made here from the counts of all queues.
extension MonitorCore {
    /// Whether the queues fill more than one page, and the endpoint can count them.
    var hasManyQueues: Bool {
        guard counting.isAllowed, counting.refusedUntil <= state.time,
            let atFirst = poller.lastCapabilities?.countableQueues
        else {
            return false
        }
        // The size of a page is believed before that of the counts: if they differ, the two ways must not alternate.
        let sizes = [
            state.overview.value?.objectTotals.queues ?? atFirst, counting.size.listed ?? counting.size.counted,
        ]
        return sizes.allSatisfy { ($0 ?? .max) > EndpointCapabilities.largestPage }
    }

    /// Chooses the way for a request. Only the broker can sort or filter by figures that the counts do not have.
    /// Returns whether the poller's schedule has changed.
    mutating func chooseWay(for request: QueuePageRequest) -> Bool {
        let example = QueueInfo.counted(hasType: counting.hasTypes)
        let canSort = request.sort.map { $0.number(of: example) != nil || $0.text(of: example) != nil } ?? true
        let shouldCount = hasManyQueues && canSort && focus.filter?.canJudge(example) != false
        return poller.count(every: shouldCount ? counting.list.interval : nil)
    }

    /// After each event: requests what the focus needs.
    mutating func followFocus(at now: Duration) -> [Poller.Action] {
        var actions = chooseWay(for: poller.page) ? poller.wake(at: now) : []
        guard let capabilities = poller.capabilities else { return actions }
        if poller.isCounting, counting.list.counted != nil, !poller.isAsking(.rows) {
            let due = counting.list.dueRows(onScreen: focus.rows, isPaused: poller.isPaused)
            if !due.isEmpty { actions += poller.askOnce(.rows, .rows(due), at: now) }
        }
        let isDue = focus.chart != askedChart || chartRetry.map { $0 <= now } == true
        if capabilities.keepsHistory, isDue, !poller.isPaused, !poller.precautions.recounts,
            !poller.isAsking(.keptSamples)
        {
            (askedChart, chartRetry) = (focus.chart, focus.chart == askedChart ? nil : now + .seconds(30))
            if let chart = focus.chart { actions += poller.askOnce(.keptSamples, .keptSamples(of: chart), at: now) }
        }
        return actions
    }

    /// Makes the page anew from the counts that are there, if they are enough for this request.
    mutating func arrangeCounted(for request: QueuePageRequest) {
        _ = chooseWay(for: request)
        guard poller.isCounting else { return }
        counting.list.arrange(request, focus.filter)
        showCounted(for: request)
    }

    private mutating func showCounted(for request: QueuePageRequest) {
        guard let (page, counted) = counting.list.listed(request) else { return }
        (state.queues.value, state.counted, state.listedQueues) = (page, counted, request)
    }

    fileprivate mutating func keep(_ counts: CountedQueues?, at now: Duration) {
        guard let counts else {
            counting.refusedUntil = now + PollingLimits.maxInterval
            return
        }
        if poller.page.vhost == nil { tell(.counts(counts.counts.entries), at: now) }
        counting.list.store(counts, at: now)
        counting.hasTypes = counts.hasTypes
        counting.size.counted = counts.counts.entries.count
        if counting.list.isFromPrometheus { counting.list.beginRound(at: now) }
        arrangeCounted(for: poller.page)
        guard poller.isCounting else { return forgetCounts() }
        // The rows on the screen get their points, with rates, when they are read.
        let onScreen = Set(focus.rows)
        state.history.record(counts: state.queues.value?.items.filter { !onScreen.contains($0.id) } ?? [], at: now)
    }

    fileprivate mutating func keep(_ rows: RowsRead, at now: Duration) {
        guard poller.isCounting, let total = counting.list.counted?.counts.entries.count else { return }
        let queues = counting.list.store(rows, history: &state.history, at: now)
        if !rows.gone.isEmpty { counting.list.arrange(poller.page, focus.filter) }
        showCounted(for: poller.page)
        let part = Page(items: queues, page: 1, pageSize: queues.count, filteredCount: total, totalCount: total)
        watch(part, poller.page, as: .rows, at: now)
    }

    /// Drops the counts, because the list is gone or comes as pages now.
    mutating func forgetCounts() {
        counting.list = CountedList()
        state.counted = nil
    }
}

extension Query {
    /// The counts of all queues of a vhost, or of all vhosts, in place of a page.
    static func counts(vhost: String?) -> Query {
        Query(vhost) { call throws(EndpointError) -> CountedQueues? in
            try await (call.endpoint as? any QueueCounting)?.census(vhost: vhost).map(CountedQueues.init)
        } keep: { core, counts, now in
            core.keep(counts, at: now)
        }
    }

    fileprivate static func rows(_ ids: [QueueID]) -> Query {
        Query(ids) { call throws(EndpointError) in
            try await RowsRead.ask(call.endpoint, for: ids)
        } keep: { core, rows, now in
            core.keep(rows, at: now)
        }
    }

    fileprivate static func keptSamples(of subject: ChartSubject) -> Query {
        Query(subject) { call throws(EndpointError) -> [KeptSample] in
            try await (call.endpoint as? any HistoryKeeping)?.keptSamples(of: subject) ?? []
        } keep: { core, samples, now in
            core.chartRetry = nil
            core.state.history.record(kept: samples, of: subject, at: now)
        }
    }
}
