import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// What has become of the messages of the last ten minutes. A message counts once for each queue that it reaches, and
/// once if it reaches none.
package struct BalanceSheet: Hashable, Sendable, Codable {
    /// The sum for one vhost, or for all. The arithmetic wraps, because a recording can have any numbers.
    package struct Totals: Hashable, Sendable, Codable {
        /// The timing of the readings leaves up to one in this many messages unaccounted for.
        private static let publishesPerError = 100

        package var published = 0
        /// Acknowledged, or delivered with automatic acks.
        package var finished = 0
        /// Purged, deleted with their queue, or dropped by a queue that is meant to.
        package var removed = 0
        package var lost = 0
        /// The whole seconds that the longest of its balances covers.
        package var seconds = 0
        /// The measured change of the backlog. Like the next two, it is nil in recordings from before version 0.7.
        var growth: Int?
        var removedByOthers: Int?
        var lostAsIntended: Int?

        /// By how many messages the queues have grown.
        package var waiting: Int { growth ?? rest }
        /// What the other figures leave of `published`: differences that prove no loss, and the timing of the readings.
        package var unaccounted: Int { rest &- waiting }
        /// Whether the timing of the readings explains all that is ``unaccounted``.
        package var addsUp: Bool { unaccounted <= Balance.tolerance + published / Self.publishesPerError }
        /// The part of `removed` that neither Warren nor a setting of the queue is known to have caused.
        package var vanished: Int { removedByOthers ?? 0 }
        /// The part of `lost` that raises no alarm.
        package var intended: Int { lostAsIntended ?? 0 }

        private var rest: Int { published &- finished &- removed &- lost }

        fileprivate static func + (left: Totals, right: Totals) -> Totals {
            Totals(
                published: left.published &+ right.published, finished: left.finished &+ right.finished,
                removed: left.removed &+ right.removed, lost: left.lost &+ right.lost,
                seconds: max(left.seconds, right.seconds), growth: left.waiting &+ right.waiting,
                removedByOthers: left.vanished &+ right.vanished, lostAsIntended: left.intended &+ right.intended)
        }
    }

    /// Messages that were lost in one place.
    package struct Row: Hashable, Sendable, Codable {
        /// A queue, an exchange or a vhost, or the broker if nothing more is known.
        package let place: BrokerObject
        package let count: Int
        /// Such as "matched no binding".
        package let how: String
    }

    /// Why the messages of a queue cannot be added up.
    package enum Obstacle: String, CaseIterable, Sendable, Codable {
        case noStatistics, otherConsumers, otherPublishers, deadLetterRoute, nodeChange, brief, unread

        /// A clause without a capital letter or a full stop.
        package var reason: String {
            switch self {
            case .noStatistics: "the broker's message statistics are off"
            case .otherConsumers: "the broker does not report deliveries over other protocols, or to a local shovel"
            case .otherPublishers: "the broker does not count all their publishers"
            case .deadLetterRoute: "their dead letters are copied, or go where they cannot be counted"
            case .nodeChange: "a node has just left or joined, so their counters do not add up yet"
            case .brief: "they were observed too briefly"
            case .unread: "on a broker with so many queues, only those that look suspicious are added up"
            }
        }
    }

    /// The largest first.
    package private(set) var rows: [Row] = []
    private var totalsByVhost: [String: Totals] = [:]
    private var uncountedByVhost: [String: Int] = [:]

    package init() {}

    /// The sum of all queues that could be counted; nil if there was none.
    package var totals: Totals? {
        let sum = totalsByVhost.values.reduce(Totals(), +)
        // Only the balance of a queue has a period. Other losses alone make no sum.
        return sum.seconds > 0 ? sum : nil
    }

    /// How many queues could not be counted. ``Verdict/notChecked`` says why.
    package var uncountedQueues: Int { uncountedByVhost.values.reduce(0, &+) }

    /// Whether there is no sum, no loss, and no queue that could not be counted.
    package var isBlank: Bool { totals == nil && rows.isEmpty && uncountedQueues == 0 }

    /// The part that concerns one vhost; the whole sheet for nil.
    package func narrowed(to vhost: String?) -> BalanceSheet {
        guard let vhost else { return self }
        var sheet = self
        sheet.rows = rows.filter { $0.place.vhostName.exact == vhost.exact }
        sheet.totalsByVhost = totalsByVhost.filter { $0.key.exact == vhost.exact }
        sheet.uncountedByVhost = uncountedByVhost.filter { $0.key.exact == vhost.exact }
        return sheet
    }
}

extension BalanceSheet {
    /// `problems` are those that are open. They say which unroutable messages are lost, and at which exchange.
    init(_ facts: Facts, problems: [Problem]) {
        for entry in facts.balances.entries { add(entry, facts) }
        for (vhost, totals) in facts.endedTraffic.totals(at: facts.now) { add(totals, in: vhost) }
        for loss in facts.balances.losses {
            addLoss(
                loss.count, at: .queue(loss.queue), loss.how, isUncounted: loss.predatesBalance,
                isIntended: loss.isDeliberate)
        }
        add(facts.backlogWatch.vanished)
        for problem in problems {
            guard let loss = problem.cause as? any LossOutsideBalances else { continue }
            addLoss(
                loss.lostCount, at: problem.subject, loss.how, isUncounted: true, isIntended: problem.severity == .info)
        }
        extendPeriods(toCover: problems, at: facts.now)
        rows.sort { ($1.count, $0.place.id, $0.how) < ($0.count, $1.place.id, $1.how) }

        for queues in facts.uncountedQueues.values { uncountedByVhost.merge(queues, uniquingKeysWith: +) }
    }

    /// A loss that an earlier run has seen may be older than all counters.
    private mutating func extendPeriods(toCover problems: [Problem], at now: Seconds) {
        guard totals != nil else { return }
        for problem in problems where problem.stoppedAt != nil {
            let age = min(max(0, now - problem.begin), Balance.span)
            add(Totals(seconds: Int(age), growth: 0), in: problem.subject.vhostName)
        }
    }

    private mutating func add(_ entry: Balances.Entry, _ facts: Facts) {
        let watch = facts.backlogWatch
        let purges = entry.falls.filter { !watch.explains($0, in: entry.queues[0], facts) }
        let ofOthers = purges.filter { fall in
            !entry.queues.contains { watch.hasWarrenEmptied($0, during: fall.time, facts) }
        }
        let balance = entry.balance
        let totals = Totals(
            published: balance.entered - entry.passedOn, finished: balance.left,
            removed: purges.reduce(entry.dropped) { $0 + $1.count }, seconds: Int(balance.period),
            growth: balance.growth,
            removedByOthers: ofOthers.reduce(0) { $0 + $1.count })
        add(totals, in: entry.queues[0].vhost)
    }

    /// Intended losses get one row for each exchange, and the others one for each queue and cause.
    private mutating func add(_ vanished: [VanishedBacklog]) {
        for deletion in vanished where !deletion.isLoss {
            let byOthers = deletion.cause == .deletion ? deletion.count : 0
            add(Totals(removed: deletion.count, growth: 0, removedByOthers: byOthers), in: deletion.queue.vhost)
        }
        var counts: [Row: Int] = [:]
        for loss in vanished where loss.isLoss {
            let exchange = loss.intendedAt.map { BrokerObject(.exchange, $0, in: loss.queue.vhost) }
            let how = exchange == nil ? loss.how : "gone with temporary queues, as intended"
            counts[Row(place: exchange ?? .queue(loss.queue), count: 0, how: how), default: 0] += loss.count
        }
        for (row, count) in counts {
            addLoss(count, at: row.place, row.how, isUncounted: false, isIntended: row.place.type == .exchange)
        }
    }

    /// `isUncounted` says that no other figure has these messages as published.
    private mutating func addLoss(
        _ count: Int, at place: BrokerObject, _ how: String, isUncounted: Bool, isIntended: Bool
    ) {
        rows.append(Row(place: place, count: count, how: how))
        let totals = Totals(
            published: isUncounted ? count : 0, lost: count, growth: 0, lostAsIntended: isIntended ? count : 0)
        add(totals, in: place.vhostName)
    }

    private mutating func add(_ totals: Totals, in vhost: String) {
        totalsByVhost[vhost] = totalsByVhost[vhost, default: Totals()] + totals
    }
}

/// A problem whose lost messages are in no queue's balance, such as those that reach no queue.
protocol LossOutsideBalances {
    /// How many were lost in the last ten minutes, as far as Warren has seen them.
    var lostCount: Int { get }
    /// Such as "matched no binding".
    var how: String { get }
}

extension BrokerObject {
    /// The vhost that the object is, or is in; empty if it has none.
    package var vhostName: String { type == .vhost ? name : vhost }
}
