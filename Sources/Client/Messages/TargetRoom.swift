internal import WarrenManagementModel
internal import WarrenMessagesModel
internal import WarrenTopology

/// Tracks the free space in those target queues of a move that have a length or size limit. It performs no I/O.
///
/// A full queue drops its oldest message and still confirms the new one, so the move must count to know when to stop.
/// Other clients may fill the queue meanwhile, so the queue is measured again and again. In
/// a queue that drops messages, a part of the limit is left free for those clients.
struct TargetRoom {
    typealias Capacity = QueueBehaviour.Capacity

    /// A request to measure the length of a target queue, and perhaps its size in bytes.
    struct Request: Sendable {
        let queue: QueueInfo
        let capacity: Capacity
        /// Whether to also count messages that are not ready, such as unacknowledged ones. This may take seconds.
        let wantsTotal: Bool
        /// Whether to read the size in bytes. Only the first measurement does; later ones estimate the size from the
        /// count.
        let wantsBytes: Bool
    }

    /// The result of measuring a queue: its message counts, and perhaps its size.
    struct Length: Hashable, Sendable {
        var ready: Int
        /// The number of all messages, ready or not; nil if it was not requested.
        var total: Int?
        /// The size of the messages that count towards the limit; nil if it was not requested.
        var bytes: Int?
        var hasConsumers = false
    }

    /// Why a message cannot be published now.
    struct Shortage: Sendable {
        let request: Request
        /// Why the queue has no room, although it was just measured; nil if it must be measured first.
        var reason: String?
        /// Whether the queue has consumers, which may make room.
        var hasConsumers = false
    }

    private struct Gauge {
        /// The messages and bytes that count towards the limit: the last measurement plus what was published since.
        var count = 0
        var bytes = 0
        /// How many messages were unacknowledged or otherwise not ready when the queue's total was last measured.
        var notReady = 0
        var hasConsumers = false
        /// How many more messages and bytes may be published before the next measurement.
        var credit = 0
        var byteCredit = 0
        /// Whether nothing was published since the last complete measurement.
        var isFresh = false

        /// Estimates the queue's size once it has `newCount` messages, assuming that additional messages have the
        /// average size. The estimate does not fall unless the queue is empty.
        func estimatedBytes(forCount newCount: Int) -> Int {
            guard newCount != 0 else { return 0 }
            let scaledBytes = Double(bytes) * Double(newCount) / Double(max(1, count))
            return max(bytes, Int(min(scaledBytes, TargetRoom.maxEstimatedBytes)))
        }
    }

    /// The name of the move's source queue, if it is in the target's vhost. Should that queue also be a target, its
    /// consumer is the move's own, and so does not count as one that makes room.
    private let source: String?
    private var gauges: [ExactName: Gauge] = [:]

    /// Whether a queue that no other client seems to use may be filled to its limit, without headroom.
    private let fillsIdleQueues: Bool
    /// Whether a part of each limit is left free for other publishers. This is turned off as a last resort, for
    /// messages that cannot safely stay in their source queue.
    var leavesHeadroom = true
    /// The queues that drop messages when they are full, and that other clients were seen to use.
    private(set) var sharedQueues: Set<ExactName> = []

    /// A queue's limit is divided by these to get the room that is left free for other publishers: half of the limit in
    /// a queue that others use, and a tenth in one that seems idle.
    private static let sharedHeadroomDivisor = 2
    private static let idleHeadroomDivisor = 10
    /// The headroom is enough for the unmeasured messages of this many other moves.
    private static let maxRivals = 4
    /// Caps an estimate of bytes, so that converting it to `Int` cannot overflow.
    static let maxEstimatedBytes = 0x1p62

    init(source: String?, fillsIdleQueues: Bool) {
        self.source = source
        self.fillsIdleQueues = fillsIdleQueues
    }

    /// The part of a queue's capacity that the move may use: its limits minus the headroom for other publishers.
    private func usableCapacity(in queue: QueueInfo, _ capacity: Capacity) -> Capacity {
        let isShared = sharedQueues.contains(queue.name.exact)
        let mayFillAsIdle = fillsIdleQueues && !isShared
        let mayFillToLimit = !leavesHeadroom || mayFillAsIdle
        // Only a queue that drops its oldest messages needs headroom. Any other refuses new ones when it is full.
        guard capacity.dropsHead, !mayFillToLimit else { return capacity }
        let divisor = headroomDivisor(of: queue)
        var usable = capacity
        usable.maxLength = capacity.maxLength.map { $0 - $0 / divisor }
        // A message that is larger than the usable size must still be able to enter the empty queue.
        let isKnownEmpty = gauges[queue.name.exact]?.count == 0
        if !isKnownEmpty { usable.maxBytes = capacity.maxBytes.map { $0 - $0 / divisor } }
        return usable
    }

    /// Creates the request for a complete measurement. It is used the first time, and to check whether a queue that
    /// seems full really is full. Only a queue that drops its oldest messages needs the total, because for any other
    /// only the ready messages count. The size in bytes is read once, and estimated from then on.
    func fullMeasurement(of queue: QueueInfo, _ capacity: Capacity) -> Request {
        Request(
            queue: queue, capacity: capacity, wantsTotal: capacity.dropsHead,
            wantsBytes: capacity.maxBytes != nil && gauges[queue.name.exact] == nil)
    }

    /// How many more messages the queue's length limit allows. Nil if the queue has no such limit, has not been
    /// measured, or has consumers that may make room.
    func spareLength(of queue: QueueInfo, _ capacity: Capacity) -> Int? {
        // A queue whose messages expire on arrival and are not dead-lettered has room for none.
        if capacity.dropsAtOnce { return 0 }
        guard let gauge = gauges[queue.name.exact], !gauge.hasConsumers else { return nil }
        return usableCapacity(in: queue, capacity).maxLength.map { max(0, $0 - gauge.count) }
    }

    /// Records a measurement. It must have been taken while no message of the move was on its way to the queue.
    mutating func record(_ length: Length, for request: Request) {
        var gauge = gauges[request.queue.name.exact] ?? Gauge()
        gauge.notReady = length.total.map { $0 - length.ready } ?? gauge.notReady
        let countsOnlyReadyMessages = !request.capacity.dropsHead
        let isComplete = length.total != nil || countsOnlyReadyMessages
        gauge.isFresh = isComplete
        // If unacknowledged messages count towards the limit, fewer ready messages do not prove that there is more
        // room. So only a complete measurement may lower the count.
        let minimumCount = isComplete ? 0 : gauge.count
        let count = max(length.ready + gauge.notReady, minimumCount)
        gauge.bytes = length.bytes ?? gauge.estimatedBytes(forCount: count)
        // The gauge already includes the move's own messages, so any further growth comes from other publishers.
        let wasMeasuredBefore = gauges[request.queue.name.exact] != nil
        let hasOtherPublishers = wasMeasuredBefore && count > gauge.count
        gauge.count = count
        // The consumer of the source queue is the move's own, so it makes no room.
        let isSourceQueue = request.queue.name.exact == source.exact
        gauge.hasConsumers = length.hasConsumers && !isSourceQueue
        if request.capacity.dropsHead, gauge.hasConsumers || hasOtherPublishers {
            sharedQueues.insert(request.queue.name.exact)
        }
        let freeLength = (request.capacity.maxLength ?? .max) - count
        // Measure again when half of the free space is used, or a part of the headroom. Another move cannot see these
        // messages until they arrive, so they must fit into the room that it leaves.
        let (lengthStep, byteStep) = steps(in: request.queue, request.capacity)
        gauge.credit = max(1, min(MoveOrder.window, freeLength / 2, lengthStep))
        gauge.byteCredit = max(1, byteStep)
        gauges[request.queue.name.exact] = gauge
    }

    /// The most messages and bytes to publish between two measurements, so that several moves can share a queue.
    private func steps(in queue: QueueInfo, _ capacity: Capacity) -> (length: Int, bytes: Int) {
        guard capacity.dropsHead else { return (.max, .max) }
        let divisor = headroomDivisor(of: queue) * Self.maxRivals
        return (capacity.maxLength.map { $0 / divisor } ?? .max, capacity.maxBytes.map { $0 / divisor } ?? .max)
    }

    private func headroomDivisor(of queue: QueueInfo) -> Int {
        sharedQueues.contains(queue.name.exact) ? Self.sharedHeadroomDivisor : Self.idleHeadroomDivisor
    }

    /// Reserves room for a message in every limited queue that it may reach. If any queue lacks room, this reserves
    /// nothing and returns the shortage.
    mutating func reserve(
        in limits: [(queue: QueueInfo, capacity: Capacity)], propertyBytes: Int, bodyBytes: Int
    ) -> Shortage? {
        var updatedGauges: [(queue: ExactName, gauge: Gauge)] = []
        for (queue, capacity) in limits {
            var fullRequest: Request { fullMeasurement(of: queue, capacity) }
            if capacity.dropsAtOnce { return Shortage(request: fullRequest, reason: reasonToStop(at: queue, capacity)) }
            guard var gauge = gauges[queue.name.exact] else { return Shortage(request: fullRequest) }
            let size = capacity.size(body: bodyBytes, properties: propertyBytes)
            let usable = usableCapacity(in: queue, capacity)
            let fitsLength = gauge.count < (usable.maxLength ?? .max)
            guard fitsLength, size <= (usable.maxBytes ?? .max) - gauge.bytes else {
                let exceedsOnlyBytes = fitsLength
                let reason = reasonToStop(at: queue, capacity, isBytes: exceedsOnlyBytes)
                // The queue is declared full only on a fresh measurement. Otherwise it is measured again first.
                return Shortage(
                    request: fullRequest, reason: gauge.isFresh ? reason : nil, hasConsumers: gauge.hasConsumers)
            }
            guard gauge.credit > 0, gauge.byteCredit > 0 else {
                // The message seems to fit, but so many were published that the queue must be counted again first.
                return Shortage(
                    request: Request(queue: queue, capacity: capacity, wantsTotal: false, wantsBytes: false))
            }
            gauge.count += 1
            gauge.bytes += size
            gauge.credit -= 1
            gauge.byteCredit -= size
            gauge.isFresh = false
            updatedGauges.append((queue.name.exact, gauge))
        }
        for (queue, gauge) in updatedGauges { gauges[queue] = gauge }
        return nil
    }

    /// Why a move stops at a queue without room. `isBytes` names the size limit in the text instead of the length
    /// limit.
    func reasonToStop(at queue: QueueInfo, _ capacity: Capacity, isBytes: Bool = false) -> String {
        if capacity.dropsAtOnce { return "\(queue.name) would drop them: its message TTL is 0" }
        let limit = isBytes ? (capacity.maxBytes ?? 0).counting("byte") : (capacity.maxLength ?? 0).counting("message")
        let notReady = gauges[queue.name.exact]?.notReady ?? 0
        let notReadyClause =
            notReady > 0 ? ", and it has \(notReady.grouped) unacknowledged, delayed or waiting as dead letters" : ""
        let headroomClause =
            usableCapacity(in: queue, capacity) == capacity
            ? "" : ", including the room that is left to other publishers"
        return "\(queue.name) is full: its limit is \(limit)\(headroomClause)\(notReadyClause)"
    }
}
