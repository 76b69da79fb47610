import WarrenDrillModel
import WarrenManagementModel

/// Counts a probe's messages and outages. It does no I/O and reads no clock. All times are in milliseconds.
struct ProbeLedger: Sendable {
    /// The path of a publish: the index of the node that it is sent through, and the index of its queue.
    struct Route: Hashable, Sendable {
        let node: Int
        let queue: Int
    }

    /// A gap between two confirms counts as an outage if it is longer than this.
    static let maxPause = 3 * (ProbeReading.interval / .milliseconds(1))
    /// A confirmed message is overdue if it has not been delivered within this time.
    private static let deliveryTime = 1_000.0
    /// An overdue message counts as lost once this time has passed since its confirm and since the last outage on any
    /// route.
    static let lossTime = 10_000.0
    private static let maxOutages = 100

    /// The outages of one route or one queue, detected from the gaps between its confirms.
    private struct Track {
        var lastConfirm: Double
        var endedOutages: [ProbeReading.Outage] = []

        mutating func confirm(at now: Double) {
            if now - lastConfirm > maxPause {
                endedOutages = endedOutages.suffix(maxOutages - 1) + [.init(from: lastConfirm, to: now)]
            }
            lastConfirm = now
        }

        func outages(at now: Double) -> [ProbeReading.Outage] {
            let isInOutage = now - lastConfirm > maxPause
            return isInOutage ? endedOutages + [.init(from: lastConfirm)] : endedOutages
        }
    }

    private var totals: ProbeReading
    private var routes: [[Track]]
    private var queues: [Track]
    private var published = 0
    /// The numbers of the undelivered messages, each with the time of its confirm, or nil if it is unconfirmed.
    private var undelivered: [Int: Double?] = [:]
    private var lostNumbers: Set<Int> = []

    init(_ name: QueueID, nodes: [String], queues: [String], at now: Double) {
        totals = ProbeReading(name, at: now)
        totals.nodes = nodes.map { .init(name: $0) }
        totals.queues = queues.map { .init(name: $0) }
        self.queues = queues.map { _ in Track(lastConfirm: now) }
        routes = [[Track]](repeating: self.queues, count: nodes.count)
    }

    /// Records a publish and returns the message's number.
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
        let isFirstDelivery = undelivered.removeValue(forKey: number) != nil || lostNumbers.remove(number) != nil
        if !isFirstDelivery { totals.duplicated += 1 }
    }

    mutating func note(trouble: String?, of node: Int) { totals.nodes[node].trouble = trouble }

    mutating func reading(at now: Double) -> ProbeReading {
        let overdueCount = reviewUndelivered(at: now)
        var reading = totals
        reading.end = now
        reading.lost = lostNumbers.count
        reading.awaited = overdueCount
        for index in routes.indices {
            reading.nodes[index].outages = Self.joined(routes[index].flatMap { $0.outages(at: now) })
        }
        for index in queues.indices { reading.queues[index].outages = queues[index].outages(at: now) }
        return reading
    }

    /// Counts the messages that are overdue for too long as lost, and returns how many others are overdue.
    private mutating func reviewUndelivered(at now: Double) -> Int {
        let latestOutages = routes.joined().compactMap { $0.outages(at: now).last }
        let lastOutageEnd = latestOutages.map { $0.to ?? now }.max()
        var overdueCount = 0
        for case let (number, confirmedAt?) in undelivered where now - confirmedAt > Self.deliveryTime {
            let waitingSince = max(confirmedAt, lastOutageEnd ?? confirmedAt)
            guard now - waitingSince >= Self.lossTime else {
                overdueCount += 1
                continue
            }
            undelivered[number] = nil
            lostNumbers.insert(number)
        }
        return overdueCount
    }

    /// Merges overlapping outages.
    private static func joined(_ outages: [ProbeReading.Outage]) -> [ProbeReading.Outage] {
        var joined: [ProbeReading.Outage] = []
        for outage in outages.sorted(by: { $0.from < $1.from }) {
            guard let last = joined.last, outage.from < last.to ?? .infinity else {
                joined.append(outage)
                continue
            }
            // A nil end means that the outage continues, so the merged outage continues too.
            joined[joined.count - 1].to = last.to.flatMap { end in outage.to.map { max(end, $0) } }
        }
        return joined.suffix(maxOutages)
    }
}
