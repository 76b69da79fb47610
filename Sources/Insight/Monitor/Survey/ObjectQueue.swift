import WarrenDiagnosis
import WarrenManagementModel

/// The single objects that a diagnosis wants to have read. There may be thousands, so the scheduler gets a few at a time.
struct ObjectQueue: Sendable {
    /// Enough to keep the scheduler busy.
    private static let maxAdmitted = 2 * LinkEstimate.concurrencyRange.upperBound
    /// The milliseconds of RabbitMQ's time that a console may use for each second, and at once at its start.
    private static let allowance = (perSecond: 32.0, most: 640.0)
    /// What a request takes of them.
    private static let costs = (history: 4.0, look: 1.0)
    /// The past of a queue has 26 kB.
    private static let maxBatchSize = 40
    /// What RabbitMQ needs for each queue that a list filters out.
    private static let filteringTime = Duration.microseconds(30)
    /// A list lacks the consumers, and on a nearer broker it saves only milliseconds (`history.py` in the benchmarks).
    private static let minBatchRoundTrip = Duration.milliseconds(20)

    /// The queries that the scheduler has.
    private(set) var admitted: [Query] = []
    /// The most urgent first.
    private var waiting: ArraySlice<Request> = []
    /// The queues that a list has left out, which are read by themselves.
    private var unlisted: Set<QueueID> = []
    /// The requests that have failed, and when each may be sent again.
    private var postponed: [Request: Duration] = [:]
    private var credit = allowance.most
    private var creditedAt = Duration.zero

    /// From how many queues on one list with their histories is quicker than a request for each; nil if it never is.
    static func minBatchSize(roundTrip: Duration, queueCount: Int) -> Int? {
        roundTrip < minBatchRoundTrip ? nil : 2 + Int(filteringTime * queueCount / roundTrip)
    }

    mutating func replaceWaiting(by requests: [Request], at now: Duration) {
        postponed = postponed.filter { $0.value > now }
        let wanted = Set(requests)
        admitted.removeAll { wanted.isDisjoint(with: $0.requests) }
        unlisted = unlisted.filter { wanted.contains(.queue($0)) }
        let underWay = Set(admitted.flatMap(\.requests))
        waiting = requests.filter { !underWay.contains($0) && postponed[$0] == nil }[...]
    }

    mutating func admit(minBatchSize: Int?, isRationed: Bool, at now: Duration) {
        credit = min(Self.allowance.most, credit + (now - creditedAt) / .seconds(1) * Self.allowance.perSecond)
        creditedAt = now
        while admitted.count < Self.maxAdmitted, credit > 0, let query = takeNext(minBatchSize: minBatchSize) {
            admitted.append(query)
            if isRationed {
                credit -= query.requests.reduce(0) { $0 + ($1.isRepeated ? Self.costs.look : Self.costs.history) }
            }
        }
    }

    mutating func finish(_ query: Query, with readings: [Reading]) {
        admitted.removeAll { $0 == query }
        guard case .histories(var missing) = query else { return }
        for case .queue(let queue, _) in readings { missing.removeAll { $0 == queue.id } }
        unlisted.formUnion(missing)
        waiting.insert(contentsOf: missing.map(Request.queue), at: waiting.startIndex)
    }

    /// Gives the place of a request that has failed to another one.
    mutating func postpone(_ request: Request, at now: Duration) {
        admitted.removeAll { $0 == .object(request) }
        postponed[request] = now + PollingLimits.singleRetry
    }

    private mutating func takeNext(minBatchSize: Int?) -> Query? {
        if let minBatchSize, waiting.first.flatMap(listableQueue) != nil {
            let ids = Array(waiting.compactMap(listableQueue).prefix(Self.maxBatchSize))
            if ids.count >= minBatchSize {
                let taken = Set(ids.map(Request.queue))
                waiting.removeAll(where: taken.contains)
                return .histories(ids)
            }
        }
        return waiting.popFirst().map(Query.object)
    }

    private func listableQueue(_ request: Request) -> QueueID? {
        guard case .queue(let id) = request, !unlisted.contains(id) else { return nil }
        return id
    }
}

extension Query {
    fileprivate var requests: [Request] {
        switch self {
        case .object(let request): [request]
        case .histories(let ids): ids.map(Request.queue)
        default: []
        }
    }
}
