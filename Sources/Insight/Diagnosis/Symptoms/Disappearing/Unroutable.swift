import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// Published messages match no binding, so the broker drops them or returns them.
///
/// The broker counts them per virtual host and per channel, but not per exchange. An exchange is blamed if it routes
/// fewer messages than it receives. Routing to several queues can hide that.
struct Unroutable: ProblemRule, LossOutsideBalances {
    static let kind = Problem.Kind.unroutable
    static let layer = Layer.symptom(.disappearing)
    static let needs: [Source] = [.vhosts, .channels]
    static let explains: Set<Problem.Kind> = [.silentPublisher, .lostBinding]

    /// This many messages may be published before their binding exists, for example when an application starts.
    static let toleratedMessages = 4
    /// The minimum share of a vhost's unintended unroutable messages that an exchange must account for to be blamed.
    private static let blamedShare = 1.0 / 3
    /// If some exchanges drop messages on purpose, a loss is reported only if it exceeds this multiple of their drop
    /// rate, because rates are sampled at different moments and never add up exactly. `ofVhost` applies to the vhost's
    /// total, and `ofPart` to a part of it that the exchanges' counters show.
    private static let intendedMargin = (ofVhost: 2.0, ofPart: 0.1)

    /// An unbinding explains a loss if the vhost's rate of unroutable messages has risen by this factor since.
    private static let minRiseByUnbinding = 2.0

    /// The exchange types that are used for publish/subscribe, where a message without a subscriber can be normal.
    private static let subscriptionTypes: Set<String> = ["topic", "fanout", "headers"]
    /// The types of exchanges that store a message even if it matches no binding. Both come from plugins.
    private static let storingTypes: Set<String> = ["x-delayed-message", "x-recent-history"]

    let perSecond: Double
    /// The time over which `perSecond` is averaged.
    let period: Seconds
    let isReturned: Bool
    let clients: [Client]
    /// Whether the exchange at fault has any bindings; nil if that exchange is not known.
    let hasBindings: Bool?
    /// Whether the drops may be intended, as when a publisher emits events that need not have a subscriber.
    let mayBeIntended: Bool
    var libraries: [ClientLibrary] = []
    var lostCount = 0
    var share: Double?
    /// The seconds since the last message was unroutable, if the loss is not going on.
    var pause: Seconds?
    /// The bindings with whose removal the loss began, and how many messages have been unroutable since.
    var origin: (bindings: [BindingInfo], messages: Int)?

    private typealias Exchange = Tracked<ExchangeInfo>

    /// The steady rise of a vhost's count of unroutable messages, and the exchanges that may cause it.
    private struct Loss {
        let vhost: Tracked<VhostInfo>
        let counter: Timeline<Int>
        /// Unroutable messages per second, averaged over ``window``.
        let rate: Double
        let window: Seconds
        /// The exchanges that receive messages, starting with the one that fails to route the most.
        let suspects: [Suspect]
        /// Whether no other exchange can be at fault.
        let hasAllSuspects: Bool
        /// See ``Unroutable/pause``.
        let pause: Seconds?

        /// The part of ``rate`` that is dropped on purpose.
        var intendedRate: Double { suspects.filter(\.isOptional).reduce(0) { $0 + $1.unroutedRate } }
        /// The suspects whose messages must reach a queue.
        var requiredSuspects: [Suspect] { suspects.filter { !$0.isOptional } }

        /// The exchange that loses the most, if that is enough to blame it.
        var worstSuspect: Suspect? {
            let minUnroutedRate = Unroutable.blamedShare * (rate - intendedRate)
            return requiredSuspects.first { $0.unroutedRate >= minUnroutedRate }
        }

        /// Whether so many messages per second stand out beside those that are dropped on purpose.
        func exceedsSamplingError(_ perSecond: Double) -> Bool {
            perSecond > max(0, Unroutable.intendedMargin.ofPart * intendedRate)
        }
    }

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.vhosts.values.flatMap { detections(in: $0, facts) }
    }

    /// The problems of one vhost. There are none unless its count of unroutable messages rises steadily, and by more
    /// than is dropped on purpose.
    private static func detections(in vhost: Tracked<VhostInfo>, _ facts: Facts) -> [Detection] {
        let name = vhost.info.name
        let counter = vhost.history.map(\.unroutable)
        guard let rise = CounterRise(counter, tolerating: toleratedMessages, facts) else { return [] }
        let window = rise.window
        let allExchanges = facts.observed.exchanges.values.filter { $0.info.vhost.exact == name.exact }
        let exchanges = allExchanges.filter { ($0.history.last?.published ?? 0) > 0 }
        // Without the exchanges' counters, a loss cannot be told from events that are dropped on purpose.
        if exchanges.isEmpty, allExchanges.contains(where: { isOptional($0.info, facts) }) { return [] }
        guard isReadyToReport(on: exchanges, over: window, facts) else { return [] }
        // A check that began after the last burst cannot tell which exchange had it.
        let witnesses = exchanges.filter { rise.isSteady || $0.history.span > rise.sinceLastGrowth }
        let mayBeReplies =
            facts.observed.traits.has(.countsRepliesAsDropped) && exchanges.contains(where: \.isLeakingDefault)
        let mayBeHarmless = mayBeReplies || (witnesses.isEmpty && exchanges.contains { isOptional($0.info, facts) })
        if !rise.continues, mayBeHarmless { return [] }
        let counts = VhostCounts(unroutable: counter, blamed: blamedExchanges(in: name, facts), lag: facts.lag)
        let suspects = Suspects(among: witnesses, in: counts, over: window, facts)
        let loss = Loss(
            vhost: vhost, counter: counter, rate: counter.rate(over: window), window: window,
            suspects: suspects.all, hasAllSuspects: counts.rulesOutIdle(exchanges, over: window, facts),
            pause: rise.continues ? nil : rise.sinceLastGrowth)
        let showsInRemainder = suspects.provenRemainder.map(loss.exceedsSamplingError) ?? false
        guard showsInVhost(loss, exchanges: exchanges, facts) || showsInExchange(loss, facts) || showsInRemainder else {
            return []
        }
        return attribute(loss, blamed: counts.blamed.map(\.info), facts)
    }

    /// Whether the loss can be reported yet. Finding the exchange at fault takes two readings of each exchange. If the
    /// second reading is overdue, the loss is reported without it, unless an exchange may be dropping messages on
    /// purpose.
    private static func isReadyToReport(on exchanges: [Exchange], over window: Seconds, _ facts: Facts) -> Bool {
        let isLastingLoss = window > facts.periods.recent
        let hasBrokerSampledAgain = facts.observedFor > facts.lag
        let isReadingOverdue = isLastingLoss && hasBrokerSampledAgain && !awaitsExchanges(facts)
        let exchangesListedOnce = exchanges.filter { $0.history.span == 0 }
        let mayBeOptional = exchangesListedOnce.contains { isOptional($0.info, facts) }
        let canReportUnattributed = isReadingOverdue && !mayBeOptional
        return exchangesListedOnce.isEmpty || canReportUnattributed
    }

    /// Whether the vhost's counter shows clearly more unroutable messages than are dropped on purpose.
    private static func showsInVhost(_ loss: Loss, exchanges: [Exchange], _ facts: Facts) -> Bool {
        // The vhosts and the exchanges are read at different moments, which distorts their difference less over a
        // longer time. So the excess must also show over the longest available period.
        let optionalExchanges = loss.suspects.filter(\.isOptional).map(\.exchange)
        let longestPeriod = min(optionalExchanges.map(\.history.span).min() ?? loss.window, facts.periods.history)
        let exceedsIntended = [loss.window, longestPeriod].allSatisfy { period in
            let intendedRate = optionalExchanges.reduce(0) { $0 + $1.unrouted.rate(over: period) }
            return loss.counter.rate(over: period) > intendedMargin.ofVhost * intendedRate
        }
        let hasExchangeToBlame = !loss.requiredSuspects.isEmpty
        let dropsNothingOnPurpose = loss.intendedRate == 0
        let hasUnexplainedExcess = exceedsIntended && hasExchangeToBlame
        let mayBeUnintended = dropsNothingOnPurpose || hasUnexplainedExcess
        return mayBeUnintended && !areAllIntended(loss.counter, among: exchanges, facts)
    }

    /// Whether the worst exchange's own counters show a loss that is not intended.
    private static func showsInExchange(_ loss: Loss, _ facts: Facts) -> Bool {
        guard let suspect = loss.worstSuspect else { return false }
        let hasEnoughHistory = suspect.exchange.history.span >= facts.periods.recent
        return suspect.losesSteadily && loss.exceedsSamplingError(suspect.unroutedRate) && hasEnoughHistory
    }

    /// Returns a detection for each exchange that loses messages, or one for the vhost if no exchange can be blamed.
    /// Each exchange is a separate problem, so that muting one does not hide another.
    private static func attribute(_ loss: Loss, blamed: [ExchangeInfo], _ facts: Facts) -> [Detection] {
        // Once a loss has stopped, it stays with the exchanges that were blamed for it.
        let isSettled = loss.pause != nil && !blamed.isEmpty
        let candidates = loss.requiredSuspects.filter { suspect in
            !isSettled || blamed.contains { $0.id == suspect.exchange.info.id }
        }
        let worstID = loss.worstSuspect?.exchange.info.id
        let leakingSuspects = candidates.filter { suspect in
            if isSettled { return suspect.unroutedRate > 0 }
            return suspect.exchange.info.id == worstID || suspect.losesSteadily
        }
        if leakingSuspects.count > 1 {
            // A channel's counters do not say which exchange it publishes to, so no clients can be named.
            return leakingSuspects.map {
                detection(of: loss, at: $0.exchange.info, perSecond: $0.unroutedRate, namesClients: false, facts)
            }
        }
        // If no exchange shows the loss in its own counters, but only one can be at fault, that one is blamed.
        let onlyCandidate = loss.hasAllSuspects && candidates.count == 1 ? candidates[0] : nil
        let blamedID = blamed.first?.id
        // One burst in another exchange's counters does not take the blame from it.
        let leader = leakingSuspects.first { blamedID == nil || $0.exchange.info.id == blamedID || $0.losesSteadily }
        let culprit = leader ?? onlyCandidate
        // The vhost's counter and the culprit's may disagree. Report the higher rate.
        let unintendedRateInVhost = loss.rate - loss.intendedRate
        let perSecond = max(unintendedRateInVhost, culprit?.unroutedRate ?? 0)
        let exchange = culprit?.exchange.info ?? blamed.first
        return [detection(of: loss, at: exchange, perSecond: perSecond, namesClients: true, facts)]
    }

    /// The exchanges of the open problems. A small loss shows in an exchange's counters only now and then, and it stays
    /// at fault in between.
    private static func blamedExchanges(in vhost: String, _ facts: Facts) -> [Exchange] {
        let subjects = facts.openSubjects(of: kind).filter { $0.type == .exchange && $0.vhost.exact == vhost.exact }
        return subjects.map(\.id).sorted().compactMap { facts.observed.exchanges[$0] }
    }

    /// Describes the loss at one exchange, or in the whole vhost if `exchange` is nil. It is critical if the messages
    /// are neither returned to their publisher nor likely to be dropped on purpose.
    ///
    /// - Parameter namesClients: Whether to blame the clients whose channels have had unroutable messages.
    private static func detection(
        of loss: Loss, at exchange: ExchangeInfo?, perSecond: Double, namesClients: Bool, _ facts: Facts
    ) -> Detection {
        let name = loss.vhost.info.name
        let window = loss.window
        let channels = facts.channels(in: name).filter { $0.history.map(\.unroutable).change(over: window) > 0 }
        let bindings = exchange.flatMap { facts.routing?.exchanges[$0.id]?.bindings }
        // The default exchange is implicitly bound to every queue.
        let hasBindings = exchange.map { $0.name.isEmpty || bindings?.isEmpty == false }
        let droppedCount = loss.vhost.history.map(\.dropped).change(over: window)
        let origin = exchange.flatMap { findOrigin(of: loss, at: $0, facts) }
        let isForSubscribers = exchange?.type.map(subscriptionTypes.contains) ?? true
        var cause = Self(
            perSecond: perSecond, period: window, isReturned: droppedCount == 0,
            clients: namesClients ? channels.compactMap { facts.client(of: $0.info) } : [],
            hasBindings: hasBindings,
            mayBeIntended: isForSubscribers && origin == nil, origin: origin)
        cause.libraries = facts.libraries(of: cause.clients)
        cause.pause = loss.pause
        let inflow =
            exchange.flatMap { facts.observed.exchanges[$0.id]?.history.map(\.published).rate(over: window) } ?? 0
        cause.share = inflow > 0 && loss.pause == nil ? min(1, max(0, perSecond) / inflow) : nil
        // The vhost's counter may include the messages of other exchanges.
        let ownShare = perSecond >= loss.rate ? 1 : max(0, perSecond) / loss.rate
        let ownCount = ownShare * Double(loss.counter.change(over: Balance.span))
        cause.lostCount = Int(ownCount.rounded())
        let boundQueues = (bindings ?? []).filter { $0.destinationType == .queue }.map {
            BrokerObject.queue($0.destinationID)
        }
        // The loss explains why a bound queue has stopped receiving messages.
        let starvedQueues = boundQueues.filter { facts.isOpen(.silentPublisher, $0) }
        let unboundQueues = (origin?.bindings ?? []).map { BrokerObject.queue($0.destinationID) }
        let toleratedPause = window / 2
        let lasted = loss.counter.risingFor(atRate: loss.rate, minGap: toleratedPause)
        let isSilentLoss = !cause.isReturned && !cause.mayBeIntended
        let subject = exchange.map { BrokerObject.exchange($0.id) } ?? BrokerObject(.vhost, name)
        return cause.detection(
            isSilentLoss ? .critical : .warning, subject,
            with: unboundQueues + starvedQueues + queuesCutOff(from: name, for: lasted, facts), lasted: lasted,
            chart: (.unroutable, loss.counter)
        ).stopped(ago: loss.pause)
    }

    /// The removed bindings of an exchange with which the loss began, and the number of unroutable messages since then.
    /// The binding of a deleted queue does not count, because a subscriber may leave.
    private static func findOrigin(of loss: Loss, at exchange: ExchangeInfo, _ facts: Facts) -> (
        bindings: [BindingInfo], messages: Int
    )? {
        let counter = loss.counter
        let candidates = facts.observed.bindings.unbindings.filter {
            $0.binding.sourceID == exchange.id && facts.observed.queues[$0.binding.destinationID] != nil
        }
        // The exchange's own count is needed if others lose messages too.
        let isOnlyLeak = loss.suspects.count { $0.isOptional || $0.losesSteadily } <= 1
        let isDoubted = loss.suspects.contains { $0.isDoubted && $0.exchange.info.id == exchange.id }
        let ownCounter = isOnlyLeak || isDoubted ? counter : facts.observed.exchanges[exchange.id]?.unrouted ?? counter
        let earlierBindings = (facts.problem(kind, of: .exchange(exchange.id))?.cause as? Self)?.origin?.bindings ?? []
        for unbinding in candidates {
            let age = ownCounter.end - unbinding.time.lowerBound
            let timeBefore = min(ownCounter.span - age, facts.periods.trend)
            let countSince = ownCounter.change(over: age)
            let countBefore = ownCounter.change(over: age + max(0, timeBefore)) - countSince
            let rateBefore = timeBefore > 0 ? max(0, Double(countBefore) / timeBefore) : 0
            // The rise must follow at once. It is judged over a time that is long enough to show a steady loss.
            let timeAfter = min(age, unbinding.time.upperBound - unbinding.time.lowerBound + facts.periods.recent)
            let countAfter = countSince - ownCounter.change(over: age - timeAfter)
            let hasRisen = Double(countAfter) > minRiseByUnbinding * rateBefore * timeAfter + Double(toleratedMessages)
            guard hasRisen || earlierBindings.contains(unbinding.binding) else { continue }
            let bindings = candidates.filter { $0.time == unbinding.time }.map(\.binding)
            return (bindings, max(0, countSince - Int(rateBefore * age)))
        }
        return nil
    }

    /// The queues of a vhost that have no binding, and have received nothing since the loss began. They were probably
    /// unbound before Warren was watching.
    private static func queuesCutOff(from vhost: String, for seconds: Seconds, _ facts: Facts) -> [BrokerObject] {
        facts.silences.filter { silence in
            let id = silence.queue.id
            guard id.vhost.exact == vhost.exact, let routing = facts.routing else { return false }
            return routing.bindingsToQueue[id] == nil && abs(silence.seconds - seconds) <= facts.periods.recent
        }.map(\.queue.object)
    }

    /// Whether the exchanges that may drop messages on purpose account for everything that a vhost has ever dropped.
    /// This compares totals rather than rates, because the vhost may show a burst before its exchanges do. That
    /// distorts the rates much more than the totals.
    private static func areAllIntended(
        _ dropped: Timeline<Int>, among exchanges: [Exchange], _ facts: Facts
    ) -> Bool {
        // Only RabbitMQ's totals can be compared. For other brokers, a vhost's total starts at Warren's first reading.
        guard facts.observed.traits.has(.vhostCounters) else { return false }
        let optionalExchanges = exchanges.filter { isOptional($0.info, facts) }
        // The count of an exchange that routes messages to several queues can be negative.
        let intendedDrops = optionalExchanges.reduce(0) { $0 + max(0, $1.unrouted.last ?? 0) }
        guard intendedDrops > 0, let listedAt = optionalExchanges.map(\.history.end).min() else { return false }
        // Use the vhost's total from just before the exchanges were read, so that it includes no drop that the
        // exchanges have yet to count.
        let timeSinceListing = dropped.end - listedAt
        let droppedBefore = dropped.value(ago: timeSinceListing + facts.lag) ?? 0
        return droppedBefore <= intendedDrops + toleratedMessages
    }

    /// The vhosts that have unroutable messages while the exchanges have been read only once. A second reading is
    /// needed to find the exchange at fault.
    static func doubts(in facts: Facts) -> [Doubt] {
        guard awaitsExchanges(facts) else { return [] }
        let vhostsWithLosses = facts.observed.vhosts.values.filter {
            $0.history.map(\.unroutable).change(over: facts.patience) > 0
        }
        return vhostsWithLosses.map { Doubt(subject: BrokerObject(.vhost, $0.info.name), lists: [.exchanges]) }
    }

    /// Whether the exchanges have been read only once, so that their rates are not known yet.
    private static func awaitsExchanges(_ facts: Facts) -> Bool {
        facts.has(.exchanges) && facts.observed.readingSpan(of: .exchanges) == 0
    }

    /// Whether nothing that matters is lost when this exchange routes a message to no queue.
    static func isOptional(_ exchange: ExchangeInfo, _ facts: Facts) -> Bool {
        if Purpose.optionalEvents.matches(exchange.name) { return true }
        if let type = exchange.type, storingTypes.contains(type) { return true }
        // The default exchange may be counting direct replies as dropped.
        return exchange.name.isEmpty && facts.vhostsWithReplies.contains(exchange.vhost.exact)
    }

    var size: Double { perSecond }

    var how: String { isReturned ? "matched no binding, and were returned" : "matched no binding" }

    var summary: String {
        let from = clients.isEmpty ? "" : " from \(clients.map(\.name).distinctNames.listed)"
        if let pause { return lostCount.asPastLoss(how, ago: pause) }
        let verb = isReturned ? "returns" : "drops"
        if let origin {
            let queues = origin.bindings.map(\.destination).distinctNames
            return "\(verb) \(perSecond.perSecond)\(from) as unroutable: about \(origin.messages.counting("message")) "
                + "since \(queues.listed) \(queues.count == 1 ? "was" : "were") unbound"
        }
        let reason = hasBindings == false ? "it has no binding" : "no binding matches"
        let caveat = mayBeIntended ? "; this may be intended" : ""
        return "\(verb) \(perSecond.perSecond)\(from) as unroutable: \(reason) (\(period.asAverage))\(caveat)"
    }

    var figure: String {
        guard pause == nil else { return "\(lostCount.brief) unroutable earlier" }
        return "\(perSecond.briefRate) \(isReturned ? "are returned" : "match no binding")"
    }

    var evidence: [String] {
        [
            isReturned
                ? "The publisher sets the mandatory flag, so it gets them back. Many libraries ignore that by default."
                : "The broker confirms these messages, so the publisher does not notice."
        ]
    }

    var remedies: [Remedy] {
        // Warren can offer to bind a queue only if it knows the exchange.
        let isExchangeKnown = hasBindings != nil
        let bindAgain = origin?.bindings.first.map { binding in
            let key = binding.routingKey.isEmpty ? "" : " with the key \(binding.routingKey)"
            return "Bind \(binding.destination) again\(key), or stop publishing these messages."
        }
        let bind = Remedy(
            isExchangeKnown ? .bind : nil,
            bindAgain ?? "Bind a queue for their routing key, or correct the key in the publisher.")
        let addAlternateExchange = Remedy(
            "Give the exchange an alternate exchange, which keeps such messages and shows their keys.")
        return [bind, addAlternateExchange, .setting(\.unroutable, in: libraries)].compactMap { $0 }
            + (mayBeIntended ? [Remedy("If no consumer needs these messages, mute this problem.")] : [])
    }
}

extension Tracked<ExchangeInfo> {
    /// Whether this is the default exchange, and it has routed fewer messages than it received.
    fileprivate var isLeakingDefault: Bool { info.name.isEmpty && unrouted.last ?? 0 > 0 }
}

extension Facts {
    /// Whether an open problem already says that messages are unroutable since this queue was unbound.
    func reportsUnbinding(of queue: QueueID) -> Bool {
        observed.bindings.unbindings.contains { unbinding in
            guard unbinding.binding.destinationID == queue else { return false }
            let cause = problem(.unroutable, of: .exchange(unbinding.binding.sourceID))?.cause as? Unroutable
            return cause?.origin?.bindings.contains(unbinding.binding) == true
        }
    }
}
