import WarrenDiagnosis
import WarrenManagementModel

/// The pending requests for individual objects that the diagnosis needs. There may be thousands, so they are passed to
/// the scheduler a few at a time.
struct ObjectQueue: Sendable {
    /// The maximum number of queries that the scheduler gets at a time, which is enough to keep it busy.
    private static let maxAdmitted = 2 * LinkEstimate.concurrencyRange.upperBound
    /// The budget for these requests, in milliseconds of RabbitMQ's processing time. It refills by `perSecond` each
    /// second, up to `max`, which allows a burst such as at startup.
    private static let allowance = (perSecond: 32.0, max: 640.0)
    /// The estimated cost of one request, in milliseconds of RabbitMQ's processing time. `history` is for reading an
    /// object with its past samples, and `check` is for a recurring check of a client.
    private static let costs = (history: 4.0, check: 1.0)
    /// The time that RabbitMQ spends on each queue that it filters out of a list.
    private static let filteringTime = Duration.microseconds(30)
    /// Queues are requested in batches only if the round trip takes at least this long. A batch lacks the consumers,
    /// and on a closer broker it would save only milliseconds (`history.py` in the benchmarks).
    private static let minBatchRoundTrip = Duration.milliseconds(20)

    /// One list of all queues is cheaper than a request for each of this share of them, and of at least this many.
    private static let minListed = (share: 0.1, count: 100)

    /// How waiting queues can be read together.
    enum Batching {
        /// By a filtered list with their samples, from this many on. See ``minBatchSize(roundTrip:queueCount:)``.
        case samples(minCount: Int)
        /// By the list of all queues, on a broker that keeps no samples.
        case list(queueCount: Int)
    }

    /// The queries that have been passed to the scheduler.
    private(set) var admitted: [Query] = []
    /// The requests that have not been passed to the scheduler yet, the most urgent first.
    private var waiting: ArraySlice<DetailRequest> = []
    /// The queues that were missing from the answer to a batch, and so must be read individually.
    private var missingFromBatches: Set<QueueID> = []
    /// The requests that have failed, and when each may be sent again.
    private var postponed: [DetailRequest: Duration] = [:]
    /// What is left of the budget, in milliseconds. It may be negative after an expensive request.
    private var credit = allowance.max
    private var creditedAt = Duration.zero

    /// The minimum number of queues for which one batch request for their histories is quicker than a request for each.
    /// Nil if the broker is so close that batches are never used.
    static func minBatchSize(roundTrip: Duration, queueCount: Int) -> Int? {
        guard roundTrip >= minBatchRoundTrip else { return nil }
        let filteringRoundTrips = Int(filteringTime * queueCount / roundTrip)
        // For example, filtering 2,000 queues takes 60 ms. With a round trip of 20 ms, a batch then takes as long as 4
        // single requests, so it pays off from 5 queues.
        let batchRoundTrips = 1 + filteringRoundTrips
        return batchRoundTrips + 1
    }

    /// Makes `requests` the only ones that are wanted, and forgets all others. A request that is already admitted or is
    /// still postponed is not queued again.
    mutating func replaceWaiting(by requests: [DetailRequest], at now: Duration) {
        postponed = postponed.filter { $0.value > now }
        let wantedRequests = Set(requests)
        admitted.removeAll { wantedRequests.isDisjoint(with: $0.requests) }
        missingFromBatches = missingFromBatches.filter { wantedRequests.contains(.queue($0)) }
        let admittedRequests = Set(admitted.flatMap(\.requests))
        waiting = requests.filter { !admittedRequests.contains($0) && postponed[$0] == nil }[...]
    }

    /// Refills the budget for the broker's time, and moves waiting requests to `admitted` while there is room and
    /// budget.
    ///
    /// - Parameter isRationed: Whether the requests use up the budget.
    mutating func admit(batching: Batching?, isRationed: Bool, at now: Duration) {
        let elapsedSeconds = (now - creditedAt) / .seconds(1)
        credit = min(Self.allowance.max, credit + elapsedSeconds * Self.allowance.perSecond)
        creditedAt = now
        while admitted.count < Self.maxAdmitted, credit > 0, let query = takeNext(batching) {
            admitted.append(query)
            if isRationed { credit -= Self.cost(of: query) }
        }
    }

    /// The estimated time that RabbitMQ spends on a query, in milliseconds.
    private static func cost(of query: Query) -> Double {
        query.requests.reduce(0) { total, request in total + (request.isRepeated ? costs.check : costs.history) }
    }

    /// Removes a query that has ended. If it was a batch, the queues that are missing from `readings` go to the front
    /// of the waiting requests, to be read individually.
    mutating func finish(_ query: Query, with readings: [Reading]) {
        admitted.removeAll { $0 == query }
        guard case .histories(let requestedIDs) = query else { return }
        var answeredIDs: Set<QueueID> = []
        for case .queue(let queue, _) in readings { answeredIDs.insert(queue.id) }
        let missingIDs = requestedIDs.filter { !answeredIDs.contains($0) }
        missingFromBatches.formUnion(missingIDs)
        waiting.insert(contentsOf: missingIDs.map(DetailRequest.queue), at: waiting.startIndex)
    }

    /// Postpones a failed request, which frees its slot for another request.
    mutating func postpone(_ request: DetailRequest, at now: Duration) {
        admitted.removeAll { $0 == .object(request) }
        postponed[request] = now + PollingLimits.singleRetry
    }

    /// Removes the next query to send from the waiting requests. It is a batch if the most urgent request is for a
    /// queue and enough other queues are waiting too, and otherwise a single request.
    private mutating func takeNext(_ batching: Batching?) -> Query? {
        let isQueueNext = waiting.first.flatMap(batchableQueue) != nil
        guard isQueueNext, let batching, let ids = nextBatch(batching) else {
            return waiting.popFirst().map(Query.object)
        }
        let batchedRequests = Set(ids.map(DetailRequest.queue))
        waiting.removeAll(where: batchedRequests.contains)
        return .histories(ids)
    }

    /// Nil if too few queues are waiting.
    private func nextBatch(_ batching: Batching) -> [QueueID]? {
        switch batching {
        case .samples(let minCount):
            let ids = BrokerReader.firstBatch(of: waiting.lazy.compactMap(batchableQueue))
            return ids.count >= minCount ? ids : nil
        case .list(let queueCount):
            let minCount = max(Self.minListed.count, Int(Double(queueCount) * Self.minListed.share))
            let ids = waiting.count >= minCount ? waiting.compactMap(batchableQueue) : []
            return ids.count >= minCount ? ids : nil
        }
    }

    /// The queue that a request is for; nil for any other request, and for a queue that an earlier batch did not
    /// return.
    private func batchableQueue(_ request: DetailRequest) -> QueueID? {
        guard case .queue(let id) = request, !missingFromBatches.contains(id) else { return nil }
        return id
    }
}

extension Query {
    /// The requests for individual objects that this query answers.
    fileprivate var requests: [DetailRequest] {
        switch self {
        case .object(let request): [request]
        case .histories(let ids): ids.map(DetailRequest.queue)
        default: []
        }
    }
}
