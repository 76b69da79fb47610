import WarrenDrillModel
import WarrenManagementModel

/// Counts a probe's messages and outages. It does no I/O and reads no clock.
struct ProbeLedger: Sendable {
    /// The path of a publish: the index of the node that it is sent through, and the index of its queue.
    struct Route: Hashable, Sendable {
        let node: Int
        let queue: Int
    }

    /// A gap between two confirms counts as an outage if it is longer than this.
    static let maxPause = Milliseconds(ProbeReading.interval) * 3
    /// A confirmed message is overdue if it has not been delivered within this time.
    private static let deliveryTime: Milliseconds = 1_000
    /// A confirmed message counts as lost if it is still undelivered this long after its confirm. Any outage restarts
    /// this wait.
    static let lossTime: Milliseconds = 10_000
    /// Only this many of the latest outages are kept in each list.
    private static let maxOutages = 100

    /// The outages of one route or one queue, detected from the gaps between its confirms.
    private struct Track {
        var lastConfirm: Milliseconds
        var endedOutages: [ProbeReading.Outage] = []

        /// Records a confirm. If it comes after a long gap, that gap is stored as an outage that has ended.
        mutating func confirm(at now: Milliseconds) {
            if now - lastConfirm > maxPause {
                let outage = ProbeReading.Outage(from: lastConfirm, to: now)
                endedOutages = endedOutages.suffix(maxOutages - 1) + [outage]
            }
            lastConfirm = now
        }

        /// The outages that have ended, followed by the current one if confirms are overdue at `now`.
        func outages(at now: Milliseconds) -> [ProbeReading.Outage] {
            let isInOutage = now - lastConfirm > maxPause
            return isInOutage ? endedOutages + [.init(from: lastConfirm)] : endedOutages
        }
    }

    private var totals: ProbeReading
    /// The outages of each route, indexed by node and then by queue.
    private var routes: [[Track]]
    /// The outages of each queue. A queue has an outage while none of the nodes gets a confirm from it.
    private var queues: [Track]
    private var published = 0
    /// The numbers of the undelivered messages, each with the time of its confirm, or nil if it is unconfirmed.
    private var undelivered: [Int: Milliseconds?] = [:]
    private var lostNumbers: Set<Int> = []

    init(_ name: QueueID, nodes: [String], queues: [String], at now: Milliseconds) {
        totals = ProbeReading(name, at: now)
        totals.nodes = nodes.map { .init(name: $0) }
        totals.queues = queues.map { .init(name: $0) }
        self.queues = queues.map { _ in Track(lastConfirm: now) }
        routes = [[Track]](repeating: self.queues, count: nodes.count)
    }

    /// Records a publish and returns the message's number.
    mutating func publish() -> Int {
        published += 1
        // Assigning a plain nil would remove the key instead of storing "not confirmed yet".
        undelivered[published] = .some(nil)
        return published
    }

    mutating func confirm(_ number: Int, on route: Route, at now: Milliseconds) {
        totals.confirmed += 1
        // A message can be delivered before its confirm arrives.
        let isUndelivered = undelivered.keys.contains(number)
        if isUndelivered { undelivered[number] = now }
        routes[route.node][route.queue].confirm(at: now)
        queues[route.queue].confirm(at: now)
    }

    /// Records a delivery. A message that was counted as lost is no longer lost, and a repeated delivery counts as a
    /// duplicate. Numbers that the probe has not published are ignored.
    mutating func deliver(_ number: Int) {
        guard number >= 1, number <= published else { return }
        let isFirstDelivery = undelivered.removeValue(forKey: number) != nil || lostNumbers.remove(number) != nil
        if !isFirstDelivery { totals.duplicated += 1 }
    }

    /// Records why the probe has no connection to a node, or nil once it is connected.
    mutating func note(trouble: String?, of node: Int) { totals.nodes[node].trouble = trouble }

    /// Returns the counts and outages up to `now`. This also marks the messages that have been overdue for too long as
    /// lost.
    mutating func reading(at now: Milliseconds) -> ProbeReading {
        let overdueCount = markLostAndCountOverdue(at: now)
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

    /// Marks the confirmed messages that have been missing for `lossTime` as lost. Returns the number of overdue
    /// messages that may still arrive.
    private mutating func markLostAndCountOverdue(at now: Milliseconds) -> Int {
        // An unavailable node may be holding a message, so the wait for `lossTime` restarts after every outage.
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

    /// Merges overlapping outages, and returns the latest `maxOutages` of them in order of time.
    private static func joined(_ outages: [ProbeReading.Outage]) -> [ProbeReading.Outage] {
        var joined: [ProbeReading.Outage] = []
        for outage in outages.sorted(by: { $0.from < $1.from }) {
            guard let last = joined.last, outage.from < (last.to ?? .infinity) else {
                // This outage does not overlap the previous one.
                joined.append(outage)
                continue
            }
            if let lastEnd = last.to, let end = outage.to {
                joined[joined.count - 1].to = max(lastEnd, end)
            } else {
                // One of the two outages has not ended, so the merged outage has no end either.
                joined[joined.count - 1].to = nil
            }
        }
        return joined.suffix(maxOutages)
    }
}
