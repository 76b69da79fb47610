import WarrenDiagnosis
import WarrenManagementModel

/// Decides which query to send when. It has no clock and no sockets: the time is an argument, and ``PollingClient``
/// sends the requests.
///
/// - Needs for the same query are merged. A new query is due at once, and a reply that is no longer needed is dropped.
/// - The most urgent queries go first, as many at once as the ``LinkEstimate`` allows.
/// - A query that is expensive for the broker is repeated less often, and the background stays within a ``Budget``.
/// - Long lists are read one after another, and only when the screen has its first answers.
/// - A query that fails or hangs does not stop the others.
struct Scheduler: Sendable {
    /// A query that has been sent.
    struct Request: Sendable {
        let id: Int
        let need: Need
        let sentAt: Duration
        /// Whether no other request has been in flight at the same time as this one.
        fileprivate var wasAlone = true

        var query: Query { need.query }
    }

    /// What is known of one query.
    struct Slot: Sendable {
        /// The needs for this query, the most urgent first. Empty if the slot is kept only because its answer is still
        /// stored.
        fileprivate var needs: [Need] = []
        fileprivate var requestID: Int?
        /// When the query became due ahead of its schedule, because it is new or after a manual refresh.
        fileprivate var forcedAt: Duration?
        /// When the query is to be sent next; nil if it is in flight or not scheduled.
        fileprivate var dueAt: Duration?
        /// The earliest time at which the query may be sent again, after a failure or a postponement.
        fileprivate var notBefore = Duration.zero
        /// How long each reply of the last answer took. One query may need several HTTP requests.
        fileprivate var replyTimes: [Duration] = []
        fileprivate(set) var sentAt: Duration?
        fileprivate(set) var answeredAt: Duration?
        /// The current interval between two requests; nil if it is sent only once.
        fileprivate(set) var interval: Duration?
        /// The number of failures since the last answer. `error` is the last of these failures.
        fileprivate(set) var failures = 0
        fileprivate(set) var error: EndpointError?

        var isInFlight: Bool { requestID != nil }
        /// Whether neither the screen nor the states of the nodes wait for it.
        fileprivate var isBackground: Bool { needs.first?.priority == .background }
    }

    /// How long a request may take, beyond a few round trips, before it counts as hanging. A hanging request no longer
    /// counts toward the link's concurrency limit.
    private static let hangingTime = Duration.seconds(5)

    private(set) var link = LinkEstimate()
    var budget = Budget()
    private(set) var inFlight: [Request] = []
    /// While paused, only new queries and manual refreshes are sent.
    var isPaused = false {
        didSet { if isPaused != oldValue { rescheduleAll() } }
    }
    private var slots: [Query: Slot] = [:]
    private var needs: [Need] = []
    private var nextID = 0
    /// The broker has asked for a pause until this time.
    private var throttledUntil = Duration.zero

    subscript(query: Query) -> Slot { slots[query] ?? Slot() }

    // MARK: Needs

    /// Replaces all needs. Needs that are equally urgent are sent in the order of the array.
    ///
    /// - Parameter remembered: Queries whose answers are still stored. If one is needed again, it keeps its schedule
    ///   instead of being sent at once.
    mutating func setNeeds(_ needs: [Need], remembering remembered: some Sequence<Query> = [], at now: Duration) {
        guard needs != self.needs else { return }
        self.needs = needs
        let previousSlots = exchange(&slots, with: [:])
        // A remembered slot keeps its times, but is not scheduled while it has no needs.
        for query in remembered {
            slots[query] = previousSlots[query]
            slots[query]?.needs = []
        }
        for (query, queryNeeds) in Dictionary(grouping: needs, by: \.query) {
            slots[query] = previousSlots[query] ?? Slot(forcedAt: now)
            slots[query]?.needs = queryNeeds.sorted { $0.priority < $1.priority }
        }
        rescheduleAll()
    }

    /// Makes the queries that `isWanted` selects due at once, even those that are waiting to be retried after a
    /// refusal.
    mutating func refresh(at now: Duration, where isWanted: (Need, _ interval: Duration?) -> Bool) {
        for need in needs where isWanted(need, self[need.query].interval) {
            update(need.query) { slot in
                slot.forcedAt = slot.forcedAt ?? now
                slot.notBefore = .zero
            }
        }
    }

    /// Treats a query as new. A reply that is on its way will be dropped.
    mutating func restart(_ query: Query, at now: Duration) {
        update(query) { $0 = Slot(needs: $0.needs, forcedAt: now) }
    }

    /// Holds a query back until `time`. A refresh lifts this delay.
    mutating func postpone(_ query: Query, until time: Duration) { update(query) { $0.notBefore = time } }

    /// Abandons the requests in flight and makes every query due, for example after a switch to another endpoint.
    mutating func startOver(at now: Duration) {
        inFlight = []
        link = LinkEstimate()
        slots = slots.mapValues {
            Slot(needs: $0.needs, forcedAt: now, answeredAt: $0.answeredAt, interval: $0.interval)
        }
        rescheduleAll()
    }

    // MARK: Requests

    /// Returns the requests to send now, chosen from the due queries that `isAllowed` accepts.
    ///
    /// - Parameter others: How many other requests the endpoint is working on. They count towards its concurrency
    ///   limit.
    mutating func dispatch(at now: Duration, beside others: Int = 0, where isAllowed: (Query) -> Bool) -> [Request] {
        guard throttledUntil <= now else { return [] }
        let dueNeeds = needs.compactMap { need -> (need: Need, deadline: Duration)? in
            guard let dueAt = slots[need.query]?.dueAt, dueAt <= now, isAllowed(need.query) else { return nil }
            // A less urgent need gets a later deadline, so it goes first only if it has waited long enough.
            return (need, dueAt + need.priority.delay)
        }
        var requests: [Request] = []
        for (need, _) in dueNeeds.sorted(by: { $0.deadline < $1.deadline }) {
            guard hasRoom(for: need, beside: others, at: now) else { continue }
            requests.append(startRequest(for: need, at: now))
        }
        return requests
    }

    /// Creates the request for a need and records it as in flight.
    private mutating func startRequest(for need: Need, at now: Duration) -> Request {
        let request = Request(id: nextID, need: need, sentAt: now, wasAlone: inFlight.isEmpty)
        nextID += 1
        for index in inFlight.indices { inFlight[index].wasAlone = false }
        inFlight.append(request)
        update(need.query) { slot in
            slot.requestID = request.id
            slot.sentAt = now
            slot.forcedAt = nil
        }
        return request
    }

    /// Whether a request for `need` may be sent now, given the requests that are already in flight.
    private func hasRoom(for need: Need, beside others: Int, at now: Duration) -> Bool {
        guard !inFlight.contains(where: { $0.query == need.query }) else { return false }
        // Allow one request per resource, so that paging quickly does not make the broker sort several pages at once.
        if let resource = need.resource, inFlight.contains(where: { $0.need.resource == resource }) { return false }
        if need.query.isLongList, inFlight.contains(where: { holdsBackLongLists($0, at: now) }) { return false }
        // One request for the nodes and one for the screen may always be in flight, whatever the other limits.
        let isUrgent = need.priority == .nodes || need.priority == .screen
        if isUrgent, !inFlight.contains(where: { $0.need.priority == need.priority }) { return true }
        // `others` counts the requests that were sent outside the scheduler. They may be stuck on a silent node, so
        // they are ignored once this query has been overdue for `hangingTime`.
        let overdueFor = now - (self[need.query].dueAt ?? now)
        let otherRequests = overdueFor < Self.hangingTime ? others : 0
        // The hard limit counts every request in flight, whereas the link's limit leaves out those that hang.
        let hardLimit = LinkEstimate.concurrencyRange.upperBound
        guard inFlight.count + otherRequests < hardLimit else { return false }
        // The nodes' counters come from another port, so a firewall there must not hold up the management API.
        let activeRequests = inFlight.count { now < hangsAt($0) && $0.query != .object(.nodeCounters) }
        return activeRequests < link.concurrency
    }

    /// RabbitMQ 4.3 needs half as much processor time again for two long lists at once as for one after the other. A long
    /// list also slows down the replies that an empty screen is waiting for.
    private func holdsBackLongLists(_ request: Request, at now: Duration) -> Bool {
        guard now < hangsAt(request) else { return false }
        let fillsEmptyScreen = request.need.priority == .screen && self[request.query].answeredAt == nil
        return request.query.isLongList || fillsEmptyScreen
    }

    /// The time from which a request counts as hanging. It allows a round trip for each request that the broker may
    /// have to answer first.
    private func hangsAt(_ request: Request) -> Duration {
        request.sentAt + Self.hangingTime + link.roundTrip * link.concurrency
    }

    /// Records the end of a request and schedules the next one for its query. Returns the request, or nil if its reply
    /// is no longer wanted because the query was dropped or restarted meanwhile.
    ///
    /// - Parameters:
    ///   - replyTimes: How long each HTTP reply took. See ``ReplyTimes``.
    ///   - work: How long the broker worked on the answer, if the reply times do not show that.
    @discardableResult
    mutating func finish(
        _ id: Int, error: EndpointError? = nil, replyTimes: [Duration] = [], work: Duration? = nil, at now: Duration
    ) -> Request? {
        guard let index = inFlight.firstIndex(where: { $0.id == id }) else { return nil }
        let request = inFlight.remove(at: index)
        updateLink(after: request, error: error, replyTimes: replyTimes, at: now)
        let isStillWanted = self[request.query].requestID == id
        guard isStillWanted else { return nil }
        let elapsed = now - request.sentAt
        update(request.query) { slot in
            slot.requestID = nil
            slot.error = error
            if let error {
                slot.failures += 1
                slot.notBefore = now + Self.pause(after: error, elapsed: elapsed)
                // If the failure is the broker's final answer, the broker did the work, so count the time as cost.
                let isFinalAnswer = !error.isTemporary
                if isFinalAnswer { slot.replyTimes = [elapsed] }
            } else {
                slot.failures = 0
                slot.answeredAt = now
                if let work {
                    slot.replyTimes = [work]
                } else {
                    slot.replyTimes = replyTimes.isEmpty ? [elapsed] : replyTimes
                }
            }
        }
        if divideBudget() { rescheduleAll() }
        return request
    }

    /// Learns from a reply how fast the link is, and whether the broker wants a pause.
    private mutating func updateLink(
        after request: Request, error: EndpointError?, replyTimes: [Duration], at now: Duration
    ) {
        let previousLatency = link.distance
        for time in replyTimes { link.record(time, wasAlone: request.wasAlone) }
        if case .timedOut? = error { link.slowDown() }
        if case .throttled(let wait)? = error {
            let pause = min(wait ?? PollingLimits.throttledRetry, PollingLimits.maxInterval)
            throttledUntil = max(throttledUntil, now + pause)
        }
        // The intervals depend on the cost of each query, which is its reply time without the network latency.
        if link.distance != previousLatency { rescheduleAll() }
    }

    /// The minimum wait before a failed query is sent again. A broker that did not answer is left alone for as long as
    /// the failed request took.
    private static func pause(after error: EndpointError, elapsed: Duration) -> Duration {
        if case .forbidden = error { return PollingLimits.refusedRetry }
        return error.isUnanswered ? min(elapsed, PollingLimits.maxInterval) : .zero
    }

    // MARK: Times

    /// The next time at which ``dispatch(at:beside:where:)`` may have something to send, unless a request ends earlier.
    func nextWake(after now: Duration) -> Duration? {
        let times = slots.values.compactMap(\.dueAt) + inFlight.map(hangsAt) + [throttledUntil]
        return times.filter { $0 > now }.min()
    }

    /// The interval that a query would have if `pace` were the only pace requested for it.
    func interval(of query: Query, at pace: Pace) -> Duration { interval(of: self[query], at: pace) }

    /// Whether the budget makes a query wait for longer than `pace` would.
    func isRationed(_ query: Query, at pace: Pace) -> Bool {
        interval(of: query, at: pace) > pace.interval(cost: cost(of: self[query]))
    }

    private func interval(of slot: Slot, at pace: Pace) -> Duration {
        let wanted = pace.interval(cost: cost(of: slot))
        guard slot.isBackground else { return wanted }
        return max(wanted, budget.minInterval(work: work(on: slot)).rounded(.up, to: pace.beat))
    }

    /// Shares the budget among the background queries. Returns whether any interval may have changed.
    private mutating func divideBudget() -> Bool {
        let loads = slots.values.filter(\.isBackground).compactMap { slot in
            fastestPace(of: slot).map { work(on: slot) / $0.interval(cost: cost(of: slot)) }
        }
        return budget.divide(among: loads)
    }

    private func fastestPace(of slot: Slot) -> Pace? {
        let cost = cost(of: slot)
        return slot.needs.compactMap(\.pace).min { $0.interval(cost: cost) < $1.interval(cost: cost) }
    }

    /// The part of the last answer's cost that is due to its size, and not to a broker that is slow with everything.
    private func work(on slot: Slot) -> Duration {
        slot.replyTimes.reduce(.zero) { $0 + max(.zero, $1 - link.overhead) }
    }

    /// The time at which an answer turns stale: after two missed refreshes, allowing a round trip for each.
    func expiry(ofAnswerAt time: Duration, interval: Duration) -> Duration {
        time + (max(interval, PollingLimits.minInterval) + link.roundTrip) * PollingLimits.missedRefreshes
    }

    /// How long the broker worked on the last answer: its reply times without the time on the network.
    private func cost(of slot: Slot) -> Duration {
        slot.replyTimes.reduce(.zero) { $0 + max(.zero, $1 - link.distance) }
    }

    /// Changes the slot of a query and recomputes when it is due. Does nothing if the query has no slot.
    private mutating func update(_ query: Query, _ change: (inout Slot) -> Void) {
        guard var slot = slots[query] else { return }
        change(&slot)
        slots[query] = rescheduled(slot)
    }

    private mutating func rescheduleAll() {
        _ = divideBudget()
        slots = slots.mapValues(rescheduled)
    }

    /// Returns a copy of the slot with its interval and its due time recomputed.
    private func rescheduled(_ slot: Slot) -> Slot {
        var slot = slot
        slot.dueAt = nil
        guard !slot.needs.isEmpty else { return slot }
        let fastestPace = fastestPace(of: slot)
        slot.interval = fastestPace.map { interval(of: slot, at: $0) }
        guard !slot.isInFlight else { return slot }
        let dueAt = slot.forcedAt ?? repeatTime(of: slot, pace: fastestPace)
        slot.dueAt = dueAt.map { max($0, slot.notBefore) }
        return slot
    }

    /// When a query that has been sent is next due: at its interval if it has a pace, and otherwise only to retry a
    /// failure. Nil if it is not to be sent again, or while the scheduler is paused.
    private func repeatTime(of slot: Slot, pace: Pace?) -> Duration? {
        guard !isPaused, let sentAt = slot.sentAt else { return nil }
        if let pace, let interval = slot.interval {
            let retryDelay = PollingLimits.listRetry * slot.failures
            let wait = slot.error?.isTemporary == true ? min(interval, retryDelay) : interval
            // Round the send time down to the pace's beat, so that queries that were sent together stay together.
            return sentAt.rounded(.down, to: pace.beat) + wait
        }
        guard slot.error != nil else { return nil }
        return sentAt + min(PollingLimits.singleRetry * slot.failures, PollingLimits.maxInterval)
    }
}
