internal import ManagementModel
internal import MessagesModel

/// Counts the room in the limited queues at a move's target, without sockets or clocks.
///
/// A full queue drops its oldest message and still confirms the new one, so only counting tells when to stop. Other
/// clients may fill the queue meanwhile. One measurement therefore allows only half of the room that it found.
struct TargetRoom {
    /// A measurement of a queue.
    struct Length: Hashable, Sendable {
        var ready: Int
        /// The bytes of the ready messages; nil if they were not asked for.
        var bytes: Int?
        var hasConsumers = false
    }

    /// Why a message cannot be published now.
    struct Shortage: Hashable, Sendable {
        let queue: String
        /// Why the queue has no room, although it was just measured; nil if it must be measured first.
        var reason: String?
        /// Whether the queue has consumers, which may make room.
        var mayPass = false
    }

    private struct Gauge {
        /// The last measurement, with the messages that were published since.
        var ready = 0
        var bytes = 0
        var hasConsumers = false
        /// How many more messages may be published before the next measurement.
        var credit = 0
        /// Whether nothing was published since the last measurement.
        var isFresh = false
    }

    /// More than the bytes that a broker counts for a message beyond its header, exchange and key.
    private static let overheadBytes = 64
    private static let maxKnownRoutes = 1_000

    let plan: MovePlan
    /// The queue that the messages come from, if it is on this broker, and how many of them a reader holds.
    private let source: String?
    private let held: Int
    private var gauges: [ExactName: Gauge] = [:]
    private var routes: [[ExactName]: [String]] = [:]

    init(_ plan: MovePlan, source: String?, held: Int = 0) {
        (self.plan, self.source, self.held) = (plan, source, held)
    }

    /// Whether a queue was measured.
    func knows(_ queue: String) -> Bool { gauges[queue.exact] != nil }

    /// Whether the next measurement of a queue must have its bytes. Later ones are derived from the first.
    func needsBytes(of queue: String) -> Bool { plan.limits[queue.exact]?.maxBytes != nil && !knows(queue) }

    /// How many more messages a queue takes, as far as their number decides; nil if consumers may make room.
    func spareLength(of queue: String) -> Int? {
        guard let limit = plan.limits[queue.exact], let gauge = gauges[queue.exact] else { return nil }
        if limit.dropsAtOnce { return 0 }
        return gauge.hasConsumers ? nil : limit.maxLength.map { max(0, $0 - gauge.ready) }
    }

    /// A queue was measured while no message was on its way to it.
    mutating func record(_ length: Length, of queue: String) {
        var gauge = gauges[queue.exact] ?? Gauge()
        // The source does not count the messages that the move holds, but it gets them back.
        let ready = queue === source ? max(gauge.ready, length.ready + held) : length.ready
        // The messages of other publishers count with the average size.
        let grown = Double(gauge.bytes) * Double(ready) / Double(max(1, gauge.ready))
        gauge.bytes = length.bytes ?? (ready == 0 ? 0 : max(gauge.bytes, Int(min(grown, 0x1p62))))
        gauge.ready = ready
        gauge.hasConsumers = length.hasConsumers && queue !== source
        gauge.credit = min(MoveOrder.window, max(1, ((plan.limits[queue.exact]?.maxLength ?? .max) - ready) / 2))
        gauge.isFresh = true
        gauges[queue.exact] = gauge
    }

    /// Takes room for a message in every limited queue that it may reach. If one queue has none, nothing is taken.
    mutating func reserve(exchange: String, key: String, headerBytes: Int, bodyBytes: Int) -> Shortage? {
        guard !plan.limits.isEmpty else { return nil }
        if routes.count > Self.maxKnownRoutes { routes.removeAll() }
        let queues = routes[[exchange.exact, key.exact]] ?? plan.limitedQueues(behind: exchange, key: key)
        routes[[exchange.exact, key.exact]] = queues
        var taken: [(queue: String, gauge: Gauge)] = []
        for queue in queues {
            guard let limit = plan.limits[queue.exact] else { continue }
            if limit.dropsAtOnce { return Shortage(queue: queue, reason: reasonToStop(at: queue)) }
            guard var gauge = gauges[queue.exact], gauge.credit > 0 else { return Shortage(queue: queue) }
            let extra = headerBytes + exchange.utf8.count + key.utf8.count + Self.overheadBytes
            let size = bodyBytes + (limit.countsHeaders ? extra : 0)
            let fitsLength = gauge.ready < limit.maxLength ?? .max
            guard fitsLength, size <= (limit.maxBytes ?? .max) - gauge.bytes else {
                let reason = fitsLength ? Self.reason(queue, limit.maxBytes, "byte") : reasonToStop(at: queue)
                return Shortage(queue: queue, reason: gauge.isFresh ? reason : nil, mayPass: gauge.hasConsumers)
            }
            gauge.ready += 1
            gauge.bytes += size
            gauge.credit -= 1
            gauge.isFresh = false
            taken.append((queue, gauge))
        }
        for (queue, gauge) in taken { gauges[queue.exact] = gauge }
        return nil
    }

    /// Why a move stops at a queue without ``spareLength(of:)``.
    func reasonToStop(at queue: String) -> String {
        plan.limits[queue.exact]?.dropsAtOnce == true
            ? "\(queue) would drop them: its message TTL is 0"
            : Self.reason(queue, plan.limits[queue.exact]?.maxLength, "message")
    }

    private static func reason(_ queue: String, _ limit: Int?, _ unit: String) -> String {
        "\(queue) is full: its limit is \((limit ?? 0).counting(unit))"
    }
}
