import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// What has become of the messages of the last ten minutes. A message counts once for each queue that it reaches, and
/// once if it reaches none.
package struct BalanceSheet: Hashable, Sendable, Codable {
    /// The sum for one vhost, or for all. `published` equals the other four figures together. The arithmetic wraps, because
    /// a recording can have any numbers.
    package struct Totals: Hashable, Sendable, Codable {
        package var published = 0
        /// Acknowledged, or delivered with automatic acks.
        package var finished = 0
        /// Purged, or dropped by a queue or an exchange that is meant to.
        package var removed = 0
        package var lost = 0
        /// The whole seconds that the longest of its balances covers.
        package var seconds = 0

        /// The rest: by how many messages the queues have grown, plus any difference that is too small to prove a loss.
        package var waiting: Int { published &- finished &- removed &- lost }

        fileprivate static func + (left: Totals, right: Totals) -> Totals {
            Totals(
                published: left.published &+ right.published, finished: left.finished &+ right.finished,
                removed: left.removed &+ right.removed, lost: left.lost &+ right.lost,
                seconds: max(left.seconds, right.seconds))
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
        let balances = facts.balances
        for entry in balances.entries {
            let balance = entry.balance
            let totals = Totals(
                published: balance.entered - entry.passedOn, finished: balance.left, removed: entry.removed,
                lost: entry.lost,
                seconds: Int(balance.period))
            add(totals, in: entry.queues[0].vhost)
        }
        for loss in balances.losses {
            rows.append(Row(place: .queue(loss.queue), count: loss.count, how: loss.how))
            // The balance of a repaired queue no longer has these messages.
            if loss.isRepaired { add(Totals(published: loss.count, lost: loss.count), in: loss.queue.vhost) }
        }
        for case (let place, let loss as any LossOutsideBalances) in problems.map({ ($0.subject, $0.cause) }) {
            rows.append(Row(place: place, count: loss.lostCount, how: loss.how))
            add(Totals(published: loss.lostCount, lost: loss.lostCount), in: place.vhostName)
        }
        rows.sort { ($1.count, $0.place.id) < ($0.count, $1.place.id) }

        for queues in facts.uncountedQueues.values { uncountedByVhost.merge(queues, uniquingKeysWith: +) }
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
    fileprivate var vhostName: String { type == .vhost ? name : vhost }
}
