import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Published messages match no binding, so the broker drops them or returns them.
///
/// The broker counts them for each virtual host and channel, but not for each exchange. An exchange is to blame if it passes on
/// fewer messages than it gets; one that routes to several queues can hide that.
struct Unroutable: Rule {
    static let kind = Problem.Kind.unroutable
    static let needs: [Source] = [.vhosts, .channels]
    static let explains: Set<Problem.Kind> = [.silentPublisher]

    /// So many messages may be published before their binding exists, as when an application starts.
    private static let toleratedMessages = 4
    /// An exchange is to blame if it lacks at least this share of the unexplained messages.
    private static let blamedShare = 1.0 / 3
    /// The rates are of different moments, so they never add up exactly. Beside messages that are dropped on purpose, those of
    /// the vhost must be this many times as many, or those of one exchange this share of them.
    private static let besideIntended = (ofVhost: 2.0, ofExchange: 0.1)

    let perSecond: Double
    /// The time over which that rate is the average.
    let period: Seconds
    let isReturned: Bool
    let clients: [Client]
    /// Nil if the exchange is not known.
    let hasBindings: Bool?

    static func find(in facts: Facts) -> [Finding] {
        facts.observed.vhosts.values.compactMap { vhost in
            let (name, counter) = (vhost.info.name, vhost.history.map(\.unroutable))
            // Exchanges must have been seen twice to tell which one it is.
            let exchanges = facts.observed.exchanges.values.filter {
                $0.info.vhost === name && $0.history.last?.published ?? 0 > 0
            }
            guard let (rate, window) = facts.steadyRate(of: counter, slack: { _ in toleratedMessages }),
                exchanges.allSatisfy({ $0.history.span > 0 })
                    || window > facts.periods.recent && facts.watched > facts.lag
            else { return nil }
            let suspects = exchanges.filter { $0.history.map(\.published).change(over: window) > 0 }.map { exchange in
                (
                    exchange: exchange, missing: exchange.history.map { $0.published - $0.accepted }.rate(over: window),
                    isOptional: isOptional(exchange.info, facts)
                )
            }.sorted { ($0.missing, $0.exchange.info.id) > ($1.missing, $1.exchange.info.id) }
            let expected = suspects.filter(\.isOptional).reduce(0) { $0 + $1.missing }
            let others = suspects.filter { !$0.isOptional }
            let leaking = others.first { $0.missing >= blamedShare * (rate - expected) }
            let showsInVhost = rate > besideIntended.ofVhost * expected && !others.isEmpty
            let showsInExchange = leaking.map {
                $0.missing > besideIntended.ofExchange * expected && $0.exchange.history.span >= facts.periods.recent
            }
            guard expected == 0 || showsInVhost || showsInExchange == true else { return nil }
            let exchange = (leaking ?? (others.count == 1 ? others[0] : nil))?.exchange.info
            let channels =
                facts.channelsByVhost[name.exact]?.filter { $0.history.map(\.unroutable).change(over: window) > 0 }
                ?? []
            let cause = Self(
                perSecond: max(rate - expected, leaking?.missing ?? 0), period: window,
                isReturned: vhost.history.map(\.dropped).change(over: window) == 0,
                clients: channels.compactMap { facts.client(of: $0.info) },
                hasBindings: exchange.flatMap {
                    $0.name.isEmpty ? true : facts.routing?.exchanges[$0.id]?.bindings.isEmpty == false
                })
            let subject = exchange.map { BrokerObject.exchange($0.id) } ?? BrokerObject(.vhost, name)
            let queues = exchange.flatMap { facts.routing?.exchanges[$0.id]?.bindings }?.filter {
                $0.destinationType == .queue
            }.map { BrokerObject.queue($0.destinationID) }
            return cause.finding(
                cause.isReturned ? .warning : .critical, subject,
                with: (queues ?? []).filter { facts.isOpen(.silentPublisher, $0) },
                lasted: counter.risingFor(atRate: rate, minGap: window / 2), chart: (.unroutable, counter))
        }
    }

    /// Whether messages are unroutable, and only a second list of the exchanges can tell where.
    static func awaitsExchanges(_ facts: Facts) -> Bool {
        guard facts.has(.exchanges), facts.observed.exchanges.values.lazy.map(\.history.span).max() == 0 else {
            return false
        }
        return facts.observed.vhosts.values.contains { $0.history.map(\.unroutable).change(over: facts.patience) > 0 }
    }

    /// Whether it loses nothing that matters by routing a message to no queue. The two plugins keep such messages.
    private static func isOptional(_ exchange: ExchangeInfo, _ facts: Facts) -> Bool {
        Convention.optionalEvents.matches(exchange.name)
            || ["x-delayed-message", "x-recent-history"].contains(exchange.type)
            || exchange.name.isEmpty && facts.vhostsWithReplies.contains(exchange.vhost.exact)
    }

    var size: Double { perSecond }

    var summary: String {
        let from = clients.isEmpty ? "" : " from \(clients.map(\.name).distinctNames.listed)"
        return "\(isReturned ? "returns" : "drops") \(perSecond.perSecond)\(from) as unroutable: "
            + (hasBindings == false ? "it has no binding" : "no binding matches") + " (\(period.asAverage))"
    }

    var evidence: [String] {
        [
            isReturned
                ? "The publisher sets the mandatory flag, so it gets them back."
                : "The broker confirms these messages, so the publisher does not notice."
        ]
    }

    var remedies: [Remedy] {
        let bind = Remedy(
            hasBindings == nil ? nil : .bind, "Bind a queue for their routing key, or correct the key in the publisher."
        )
        return [
            bind, Remedy("Give the exchange an alternate exchange, which keeps such messages and shows their keys."),
        ]
    }
}
