import WarrenManagementModel

/// Tells a list that is the same because nothing has happened from one that is the same because it is old.
///
/// RabbitMQ caches a list for five times as long as it took to collect (`management.db_cache_multiplier`), and does not
/// mark it. So each list has a witness: totals from another request, which change if the list should.
struct RepeatedLists: Sendable {
    enum Age {
        case new
        /// The same as the last answer, and its witness stands still too.
        case unchanged
        /// The same as the last answer, although it shows traffic or its witness has just moved. It proves nothing.
        case contradicted
    }

    private struct Answer {
        let fingerprint: Int
        /// When this answer was first given.
        let since: Seconds
        var age = Age.new
        var isOutdated = false
    }

    /// A list is outdated once it has missed this many moves of its witness. The two are sampled at different moments,
    /// so it may miss one at each end of a quiet time.
    private static let movesUntilOutdated = 3
    private static let maxMoveAge: Seconds = 300

    private var answers: [Source: Answer] = [:]
    private var witnesses: [Source: Timeline<[Int]>] = [:]
    /// The messages in all open vhosts.
    private var depth = Timeline<Int>()

    /// The age of a list's last answer, and when that answer was first given; nil if it has no figures.
    subscript(source: Source) -> (age: Age, since: Seconds)? { answers[source].map { ($0.age, $0.since) } }

    /// Whether a list is known to be old, and not merely in doubt.
    func isOutdated(_ source: Source) -> Bool { answers[source]?.isOutdated == true }

    /// Compares a reading with the last one of its list. A witness counts as moving for `lag` after its last change.
    mutating func record(_ reading: Reading, at now: Seconds, lag: Seconds) -> Age {
        recordWitnesses(in: reading, at: now)
        guard let source = reading.source else { return .new }
        let figures = Figures(reading)
        guard let figures, var answer = answers[source], answer.fingerprint == figures.fingerprint else {
            answers[source] = figures.map { Answer(fingerprint: $0.fingerprint, since: now) }
            return .new
        }
        let witness = witnesses[source] ?? Timeline()
        let isWitnessMoving = witness.sinceLastChange < lag
        // An idle list need not follow the counters, because the traffic may be that of objects that are not listed,
        // such as short-lived ones. A list of queues must still follow the depth.
        let isIdleQueueList = source == .queues && !figures.showsTraffic
        let moves = isIdleQueueList ? depth.rows.map(\.time) : witness.rows.map(\.time)
        let missedMoves = moves.count { $0 > max(answer.since, now - Self.maxMoveAge) }
        let mustFollow = figures.showsTraffic || isIdleQueueList
        // An overloaded broker's witness may be late too, so a list that shows traffic contradicts itself.
        answer.age = isWitnessMoving || figures.showsTraffic ? .contradicted : .unchanged
        answer.isOutdated = isWitnessMoving && mustFollow && missedMoves >= Self.movesUntilOutdated
        answers[source] = answer
        return answer.age
    }

    private mutating func recordWitnesses(in reading: Reading, at now: Seconds) {
        func note(_ totals: [Int], for sources: Source...) {
            for source in sources { witnesses[source, default: Timeline()].append(totals, at: now) }
        }
        if case .overview(let overview) = reading {
            let counters = StatsSample(overview.messageStats)
            note([counters.published, counters.delivered], for: .vhosts)
        }
        guard case .vhosts(let list) = reading else { return }
        // The queues and exchanges of a closed vhost are not listed.
        let vhosts = list.filter { !$0.isClosed }
        let counters = StatsSample(vhosts.compactMap(\.messageStats).reduce(MessageStats()) { $0.adding($1) })
        let messages = vhosts.reduce(0) { $0 &+ $1.messages.asCount }
        depth.append(messages, at: now)
        note([messages, counters.delivered, counters.settled], for: .queues)
        note([counters.published], for: .exchanges)
        note(
            [counters.published, counters.accepted, counters.delivered, counters.settled], for: .channels, .connections)
    }

    /// What is compared of a list.
    private struct Figures {
        let fingerprint: Int
        /// Whether it has a rate above 0, so that its counters would differ in a fresh answer.
        let showsTraffic: Bool

        /// Nil for a reading without counters.
        init?(_ reading: Reading) {
            func areMoving(_ counters: Measured?...) -> Bool { counters.contains { ($0?.rate ?? 0) > 0 } }
            func isMoving(_ stats: MessageStats?) -> Bool { areMoving(stats?.publish, stats?.deliverGet, stats?.ack) }
            switch reading {
            case .queues(let list) where list.contains(where: { $0.messageStats != nil }):
                self.init(list) { isMoving($0.messageStats) }
            case .counts(let list) where list.contains(where: { $0.settled != nil }): self.init(list) { _ in false }
            case .vhosts(let list): self.init(list) { isMoving($0.messageStats) }
            case .exchanges(let list): self.init(list) { areMoving($0.publishIn) }
            case .channels(let list):
                // The clients' names are added from another list, and may change while this one is cached.
                let withoutClients = list.map { listed in
                    var channel = listed
                    channel.connectionDetails = nil
                    return channel
                }
                self.init(withoutClients) { isMoving($0.messageStats) }
            case .connections(let list): self.init(list) { areMoving($0.sent) }
            default: return nil
            }
        }

        private init<Item: Hashable>(_ list: [Item], showsTraffic: (Item) -> Bool) {
            // The panels and the diagnosis may sort a list differently.
            fingerprint = list.reduce(0) { $0 &+ $1.hashValue }
            self.showsTraffic = list.contains(where: showsTraffic)
        }
    }
}
