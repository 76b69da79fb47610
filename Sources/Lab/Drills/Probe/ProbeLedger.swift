import WarrenDrillModel
import WarrenManagementModel

/// The bookkeeping of a probe, without sockets and clock. Times are milliseconds.
struct ProbeLedger: Sendable {
    /// The way through one node into one queue.
    struct Route: Hashable, Sendable {
        let node: Int
        let queue: Int
    }

    /// A longer time between two confirms is an outage.
    static let maxPause = 3 * (ProbeReading.interval / .milliseconds(1))
    /// A confirmed message that takes longer to arrive is overdue.
    private static let deliveryTime = 1_000.0
    /// An overdue message is lost once every route has worked for this time.
    static let lossTime = 10_000.0
    private static let maxOutages = 100

    /// The outages of one series of confirms.
    private struct Track {
        var last: Double
        var ended: [ProbeReading.Outage] = []

        mutating func confirm(at now: Double) {
            if now - last > maxPause { ended = ended.suffix(maxOutages - 1) + [.init(from: last, to: now)] }
            last = now
        }

        func outages(at now: Double) -> [ProbeReading.Outage] {
            ended + (now - last > maxPause ? [.init(from: last)] : [])
        }
    }

    private var totals: ProbeReading
    private var routes: [[Track]]
    private var queues: [Track]
    private var published = 0
    /// The messages that have not arrived, each with the time of its confirm if it has one.
    private var undelivered: [Int: Double?] = [:]
    private var lost: Set<Int> = []

    init(_ name: QueueID, nodes: [String], queues: [String], at now: Double) {
        totals = ProbeReading(name, at: now)
        totals.nodes = nodes.map { .init(name: $0) }
        totals.queues = queues.map { .init(name: $0) }
        self.queues = queues.map { _ in Track(last: now) }
        routes = [[Track]](repeating: self.queues, count: nodes.count)
    }

    /// The number for a new message.
    mutating func publish() -> Int {
        published += 1
        undelivered[published] = .some(nil)
        return published
    }

    mutating func confirm(_ number: Int, on route: Route, at now: Double) {
        totals.confirmed += 1
        if undelivered[number] != nil { undelivered[number] = now }
        routes[route.node][route.queue].confirm(at: now)
        queues[route.queue].confirm(at: now)
    }

    mutating func deliver(_ number: Int) {
        guard (1...max(1, published)).contains(number) else { return }
        if undelivered.removeValue(forKey: number) == nil, lost.remove(number) == nil { totals.duplicated += 1 }
    }

    mutating func note(trouble: String?, of node: Int) { totals.nodes[node].trouble = trouble }

    mutating func reading(at now: Double) -> ProbeReading {
        let troubledAt = routes.joined().compactMap { $0.outages(at: now).last.map { $0.to ?? now } }.max()
        var awaited = 0
        for case let (number, confirmedAt?) in undelivered where now - confirmedAt > Self.deliveryTime {
            guard now - max(confirmedAt, troubledAt ?? confirmedAt) >= Self.lossTime else {
                awaited += 1
                continue
            }
            undelivered[number] = nil
            lost.insert(number)
        }
        var reading = totals
        (reading.end, reading.lost, reading.awaited) = (now, lost.count, awaited)
        for place in routes.indices {
            reading.nodes[place].outages = Self.joined(routes[place].flatMap { $0.outages(at: now) })
        }
        for place in queues.indices { reading.queues[place].outages = queues[place].outages(at: now) }
        return reading
    }

    /// Makes one of the outages that overlap.
    private static func joined(_ outages: [ProbeReading.Outage]) -> [ProbeReading.Outage] {
        var joined: [ProbeReading.Outage] = []
        for outage in outages.sorted(by: { $0.from < $1.from }) {
            guard let last = joined.last, outage.from < last.to ?? .infinity else {
                joined.append(outage)
                continue
            }
            joined[joined.count - 1].to = last.to.flatMap { end in outage.to.map { max(end, $0) } }
        }
        return joined.suffix(maxOutages)
    }
}
