import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Published messages match no binding, so the broker drops them or returns them.
///
/// The broker counts them per virtual host and per channel, but not per exchange. An exchange is blamed if it routes
/// fewer messages than it receives. Routing to several queues can hide that.
struct Unroutable: ProblemRule {
    static let kind = Problem.Kind.unroutable
    static let layer = Layer.symptom(.disappearing)
    static let needs: [Source] = [.vhosts, .channels]
    static let explains: Set<Problem.Kind> = [.silentPublisher]

    /// This many messages may be published before their binding exists, for example when an application starts.
    private static let toleratedMessages = 4
    /// An exchange is blamed if it fails to route at least this share of the unexplained messages.
    private static let blamedShare = 1.0 / 3
    /// If some messages are dropped on purpose, the loss of a vhost or an exchange is reported only if it exceeds the
    /// intended drop rate times this factor. Rates are sampled at different moments, so they never add up exactly.
    private static let besideIntended = (ofVhost: 2.0, ofExchange: 0.1)

    /// The exchange types that are used for publish/subscribe, where a message without a subscriber can be normal.
    private static let subscriptionTypes: Set<String> = ["topic", "fanout", "headers"]
    /// The types of exchanges that store a message even if it matches no binding. Both come from plugins.
    private static let storingTypes: Set<String> = ["x-delayed-message", "x-recent-history"]

    let perSecond: Double
    /// The time over which that rate is averaged.
    let period: Seconds
    let isReturned: Bool
    let clients: [Client]
    /// Nil if the exchange is not known.
    let hasBindings: Bool?
    /// Whether the publisher may announce things without caring whether anything subscribes to them.
    let mayBeIntended: Bool

    /// An exchange that receives messages, and how many of them per second it does not route.
    private struct Suspect {
        let exchange: Observations.Tracked<ExchangeInfo>
        let missing: Double
        let isOptional: Bool
    }

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.vhosts.values.flatMap { detections(in: $0, facts) }
    }

    private static func detections(in vhost: Observations.Tracked<VhostInfo>, _ facts: Facts) -> [Detection] {
        let name = vhost.info.name
        let counter = vhost.history.map(\.unroutable)
        guard let (rate, window) = facts.steadyRate(of: counter, slack: { _ in toleratedMessages }) else { return [] }
        let exchanges = facts.observed.exchanges.values.filter {
            $0.info.vhost.exact == name.exact && $0.history.last?.published ?? 0 > 0
        }
        // The exchanges must have been listed twice to show which one is at fault.
        let hasWaited = window > facts.periods.recent && facts.watched > facts.lag && !awaitsExchanges(facts)
        let seenOnce = exchanges.filter { $0.history.span == 0 }
        let mayBeOptional = seenOnce.contains { isOptional($0.info, facts) }
        let canReportUnattributed = hasWaited && !mayBeOptional
        guard seenOnce.isEmpty || canReportUnattributed else { return [] }
        let suspects = exchanges.filter { $0.history.map(\.published).change(over: window) > 0 }.map {
            Suspect(exchange: $0, missing: $0.unrouted.rate(over: window), isOptional: isOptional($0.info, facts))
        }.sorted { ($0.missing, $0.exchange.info.id) > ($1.missing, $1.exchange.info.id) }
        let intended = suspects.filter(\.isOptional).reduce(0) { $0 + $1.missing }
        let others = suspects.filter { !$0.isOptional }
        let worst = others.first { $0.missing >= blamedShare * (rate - intended) }
        // The vhosts and the exchanges are read at different moments, which distorts their difference less over a
        // longer time. So the excess must also show over the longest available period.
        let optional = suspects.filter(\.isOptional).map(\.exchange)
        let longest = min(optional.map(\.history.span).min() ?? window, facts.periods.history)
        let exceedsIntended = [window, longest].allSatisfy { period in
            let intended = optional.reduce(0) { $0 + $1.unrouted.rate(over: period) }
            return counter.rate(over: period) > besideIntended.ofVhost * intended
        }
        let hasUnintendedLoss = exceedsIntended && !others.isEmpty
        let mayBeOther = intended == 0 || hasUnintendedLoss
        let showsInVhost = mayBeOther && !areAllIntended(counter, among: exchanges, facts)
        let showsInExchange = worst.map { suspect in
            let isSteady = facts.steadyRate(of: suspect.exchange.unrouted, slack: { _ in toleratedMessages }) != nil
            return isSteady && suspect.missing > besideIntended.ofExchange * intended
                && suspect.exchange.history.span >= facts.periods.recent
        }
        guard showsInVhost || showsInExchange == true else { return [] }

        let channels = facts.channels(in: name).filter { $0.history.map(\.unroutable).change(over: window) > 0 }
        func detection(_ exchange: ExchangeInfo?, perSecond: Double, namesClients: Bool) -> Detection {
            let bindings = exchange.flatMap { facts.routing?.exchanges[$0.id]?.bindings }
            let cause = Self(
                perSecond: perSecond, period: window,
                isReturned: vhost.history.map(\.dropped).change(over: window) == 0,
                clients: namesClients ? channels.compactMap { facts.client(of: $0.info) } : [],
                hasBindings: exchange.map { $0.name.isEmpty || bindings?.isEmpty == false },
                mayBeIntended: exchange?.type.map(subscriptionTypes.contains) ?? true)
            let queues = (bindings ?? []).filter { $0.destinationType == .queue }.map {
                BrokerObject.queue($0.destinationID)
            }
            return cause.detection(
                cause.isReturned || cause.mayBeIntended ? .warning : .critical,
                exchange.map { .exchange($0.id) } ?? BrokerObject(.vhost, name),
                with: queues.filter { facts.isOpen(.silentPublisher, $0) },
                lasted: counter.risingFor(atRate: rate, minGap: window / 2), chart: (.unroutable, counter))
        }
        // Each exchange is a problem of its own, so that muting one hides no other.
        let leaking = others.filter { suspect in
            suspect.exchange.info.id == worst?.exchange.info.id
                || facts.steadyRate(of: suspect.exchange.unrouted, slack: { _ in toleratedMessages }) != nil
        }
        guard leaking.count <= 1 else {
            return leaking.map { detection($0.exchange.info, perSecond: $0.missing, namesClients: false) }
        }
        let blamed = leaking.first ?? (others.count == 1 ? others[0] : nil)
        return [
            detection(blamed?.exchange.info, perSecond: max(rate - intended, blamed?.missing ?? 0), namesClients: true)
        ]
    }

    /// Whether the exchanges that may drop messages on purpose account for everything that a vhost has ever dropped.
    /// This compares totals rather than rates, because the vhost may show a burst before its exchanges do. That
    /// distorts the rates much more than the totals.
    private static func areAllIntended(
        _ dropped: Timeline<Int>, among exchanges: [Observations.Tracked<ExchangeInfo>], _ facts: Facts
    ) -> Bool {
        // For other brokers, the total of a vhost begins with the first reading.
        guard facts.observed.broker?.isRabbitMQ == true else { return false }
        let optional = exchanges.filter { isOptional($0.info, facts) }
        let intended = optional.reduce(0) { $0 + max(0, $1.unrouted.last ?? 0) }
        guard intended > 0, let listedAt = optional.map(\.history.end).min() else { return false }
        let droppedBefore = dropped.value(ago: dropped.end - listedAt + facts.lag) ?? 0
        return droppedBefore <= intended + toleratedMessages
    }

    /// The vhosts that have unroutable messages while the exchanges have been read only once. A second reading is
    /// needed to find the exchange at fault.
    static func doubts(in facts: Facts) -> [Doubt] {
        guard awaitsExchanges(facts) else { return [] }
        let losing = facts.observed.vhosts.values.filter {
            $0.history.map(\.unroutable).change(over: facts.patience) > 0
        }
        return losing.map { Doubt(subject: BrokerObject(.vhost, $0.info.name), lists: [.exchanges]) }
    }

    private static func awaitsExchanges(_ facts: Facts) -> Bool {
        facts.has(.exchanges) && facts.observed.timeRead(.exchanges) == 0
    }

    /// Whether nothing that matters is lost when this exchange routes a message to no queue.
    private static func isOptional(_ exchange: ExchangeInfo, _ facts: Facts) -> Bool {
        if Purpose.optionalEvents.matches(exchange.name) { return true }
        if let type = exchange.type, storingTypes.contains(type) { return true }
        // The default exchange may be counting direct replies as dropped.
        return exchange.name.isEmpty && facts.vhostsWithReplies.contains(exchange.vhost.exact)
    }

    var size: Double { perSecond }

    var summary: String {
        let from = clients.isEmpty ? "" : " from \(clients.map(\.name).distinctNames.listed)"
        return "\(isReturned ? "returns" : "drops") \(perSecond.perSecond)\(from) as unroutable: "
            + (hasBindings == false ? "it has no binding" : "no binding matches") + " (\(period.asAverage))"
            + (mayBeIntended ? "; this may be intended" : "")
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
        let keep = Remedy("Give the exchange an alternate exchange, which keeps such messages and shows their keys.")
        return [bind, keep] + (mayBeIntended ? [Remedy("If no consumer needs these messages, mute this problem.")] : [])
    }
}

extension Observations.Tracked<ExchangeInfo> {
    /// Rises with each message that the exchange passes on to no queue, unless copies for several queues hide that.
    fileprivate var unrouted: Timeline<Int> { history.map { $0.published - $0.accepted } }
}
