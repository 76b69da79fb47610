import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// What the user is told before an order is carried out, in whole sentences.
package struct MoveNotice: Hashable, Sendable {
    /// How many messages go where, such as "7 to billing". The largest count is first.
    package private(set) var destinations: [String] = []
    /// What happens only if the user accepts it by its name.
    package private(set) var harms: [Harm] = []
    /// What may be delayed or changed, or be kept only in a safety copy. An order on safe queues has none. The first
    /// sentence of each can stand alone.
    package private(set) var cautions: [Caution] = []
    package var warnings: [String] { cautions.sentences }
    /// Those of the warnings that are about the target.
    package private(set) var targetCautions: [Caution] = []
    /// The side effects that occur even if nothing goes wrong.
    package private(set) var details: [String] = []
    /// Whether the broker could drop messages because of this order, so that they should first be saved to a safety
    /// copy.
    package private(set) var needsSafetyCopy = false
    /// The maximum number of hazards that are reported for the queues that a target exchange routes to. There may be
    /// thousands of such queues.
    private static let maxExchangeHazards = 3

    /// The queues at the target that drop their oldest messages when they are full.
    private var droppingTargets: Set<ExactName> = []

    /// Composes all sentences from a plan, without any request to the broker.
    package init(_ plan: MovePlan) {
        let order = plan.order
        cautions = plan.restoreCautions
        harms = plan.restoreHarms
        if plan.restoresWithoutDeadLetterRoute { harms.append(Self.lostDeadLetterRoutes(of: "Some messages", order)) }
        if plan.restoresWithoutRetryRoute { harms.append(Self.lostRetryRoutes(of: "Some messages", order)) }
        let takesUnreadMessages = order.source == .queue || order.remainder > 0
        if let source = plan.source, takesUnreadMessages { describeSource(source, plan) }
        if order.publishes { describeTarget(plan) }
        describeProtocols(plan)
        if order.target == .origin {
            details.append("x-death moves to \(MoveOrder.previousDeathsHeader), so retry counters are reset.")
        }
        // The source and the target may have the same hazard, such as a release that is not tested.
        cautions = cautions.uniqued(on: \.sentence)
        if needsSafetyCopy { describeSafetyCopy(order) }
    }

    private mutating func describeProtocols(_ plan: MovePlan) {
        let order = plan.order
        let mayLoseFields = order.replacesOriginals && !order.accepted.contains(.lostFields)
        let marked = mayLoseFields ? Set(order.listed.compactMap(OtherProtocol.init(of:))) : []
        for found in OtherProtocol.allCases {
            if plan.protocols.evident.contains(found) {
                harms.append(found.harm(to: order.from.name, else: .refusal))
            } else if marked.contains(found) {
                harms.append(found.harm(to: order.from.name, else: .omission))
            } else if plan.protocols.suspected.contains(found) {
                cautions.add(.otherProtocol(found), found.warning)
            }
        }
    }

    /// Adds the sentences about the target, and copies the new warnings to ``targetCautions``. Messages that were
    /// already read are routed one by one. For unread messages, only the target's settings can be described.
    private mutating func describeTarget(_ plan: MovePlan) {
        let order = plan.order
        let earlierCount = cautions.count
        if !order.listed.isEmpty { describeListed(plan) }
        if order.listed.isEmpty || order.remainder > 0 { describeUnread(plan) }
        warnOfOtherPublishers()
        targetCautions = Array(cautions.dropFirst(earlierCount)).uniqued(on: \.sentence)
    }

    /// Says where messages that could be dropped are saved first. Without a copy, their loss must be accepted.
    private mutating func describeSafetyCopy(_ order: MoveOrder) {
        if let directory = order.safetyCopies {
            return details.append("A message that could be dropped is first saved to a copy in \(directory).")
        }
        harms.append(
            Harm(.lostMessages, to: [order.from.name], "No copy is kept, so a message that is dropped is lost."))
    }

    /// The text to show the user, with the most important sentences first.
    package var lines: [String] { destinations + harms.map(\.sentence) + warnings + details }

    // MARK: The source

    /// Warns of each way in which the source queue could dead-letter or drop a message that is delivered and then
    /// requeued. If a message could be lost altogether, this sets ``needsSafetyCopy``.
    private mutating func describeSource(_ source: QueueBehaviour, _ plan: MovePlan) {
        let order = plan.order
        let heldSince = order.holdsMessages ? 0 : nil
        let losses = plan.lossesByRequeue
        needsSafetyCopy = plan.expectsOtherLosses
        describeDeliveryLimit(of: source, plan)
        for hazard in source.hazards(heldSince: heldSince) where !hazard.isOfDeliveryLimit && !order.deletesAll {
            let fate =
                if !losses.contains(hazard) {
                    "dead-lettered"
                } else if source.hasDeadLetterExchange {
                    "dead-lettered or dropped"
                } else {
                    "dropped"
                }
            cautions.add(
                .hazardWhileHeld(hazard, isLoss: losses.contains(hazard)),
                hazard.sentence(whenHeldBy: source.queue.name, fate: fate))
        }
        if order.holdsMessages { describePuttingBack(into: source) }
        let heldBack = source.queue.heldBack
        if heldBack > 0 {
            details.append(
                "Not included: \(heldBack.counting("message")) that no client can read yet, "
                    + "because of a delay or as dead letters on their way.")
        }
    }

    /// Nothing needs to be said of a limit that Warren can lift, except in the details.
    private mutating func describeDeliveryLimit(of source: QueueBehaviour, _ plan: MovePlan) {
        guard let limit = source.deliveryLimit?.limit, plan.expectsMessagesAtLimit || plan.order.expectsMessagesAtLimit
        else { return }
        guard let obstacle = plan.obstacleToLift else {
            return details.append(
                "If a message is at the delivery limit of \(limit.grouped), a policy lifts that limit until Warren is done."
            )
        }
        let headline =
            "Read on past a message at the delivery limit. A broken link can then lose \(MoveOrder.maxUnsaved)."
        let sentence =
            "Warren cannot lift the delivery limit of \(limit.grouped), because \(obstacle). So it stops at the first "
            + "message that has reached it. If it reads on, a broken link can lose up to \(MoveOrder.maxUnsaved) messages."
        // With a limit of 0, the first message has reached it.
        let stopsForCertain =
            limit == 0 && min(plan.order.count, plan.readyCount ?? source.queue.messagesReady ?? .max) > 1
        harms.append(
            Harm(
                .lostMessages, to: [source.queue.name], sentence, headline: headline,
                else: stopsForCertain ? .omission : .precaution))
    }

    private mutating func describePuttingBack(into source: QueueBehaviour) {
        if let delay = source.retryDelay {
            cautions.add(
                .delayedReturn,
                "No consumer gets a message for up to \(delay.asDuration) after it is put back. This queue delays retries."
            )
        }
        if source.holdTime < QueueBehaviour.maxHoldTime {
            let time = Int(source.holdTime / .milliseconds(1)).asDuration
            cautions.add(.consumerTimeout, "The messages go back after \(time), before the queue's consumer timeout.")
        }
        details.append("Messages that are put back keep their order, and are marked as redelivered.")
    }

    // MARK: The target

    /// Adds one warning for each hazard by which a target queue could drop messages. If several queues have the same
    /// hazard, the warning names the one that sorts first and counts the others.
    private mutating func warn(of losses: some Sequence<(queue: String, hazard: Hazard)>, _ order: MoveOrder) {
        var queuesByHazard: [(hazard: Hazard, queues: Set<ExactName>)] = []
        for (queue, hazard) in losses {
            if let index = queuesByHazard.firstIndex(where: { $0.hazard == hazard }) {
                queuesByHazard[index].queues.insert(queue.exact)
            } else {
                queuesByHazard.append((hazard, [queue.exact]))
            }
        }
        for (hazard, queues) in queuesByHazard {
            let isOfBroker = if case .unknownRelease = hazard { true } else { false }
            let otherQueues =
                queues.count > 1 && !isOfBroker
                ? " The same goes for \((queues.count - 1).counting("other queue"))." : ""
            cautions.add(
                .hazardAtTarget(hazard, queues: queues),
                hazard.sentence(whenAddedTo: queues.min()?.wrappedValue ?? "") + otherQueues)
            // After a copy or a restore the original still exists, so only a move needs a safety copy.
            let isCopy = order.keeps
            if !isCopy, !order.isRestore { needsSafetyCopy = true }
        }
    }

    /// Remembers those of the queues that drop their oldest messages when full, for ``warnOfOtherPublishers()``.
    private mutating func recordDroppingTargets(of queues: some Sequence<QueueBehaviour>, _ plan: MovePlan) {
        droppingTargets.formUnion(queues.filter { plan.capacity(of: $0)?.dropsHead == true }.map(\.queue.name.exact))
    }

    private mutating func warnOfOtherPublishers() {
        guard !droppingTargets.isEmpty else { return }
        let abridgedNames = Figures.some(droppingTargets.sorted().map(\.wrappedValue))
        cautions.add(
            .otherPublishers(droppingTargets),
            "Other publishers can make \(abridgedNames) drop messages. Its length limit drops the oldest, and Warren stays within it."
        )
    }

    static func lostRetryRoutes(of subject: String, _ order: MoveOrder) -> Harm {
        lostRoutes(
            order, "\(subject) would lose their retries.",
            "They are retried through their exchange and key, as Celery does. The original exchange reaches other "
                + "queues too, and another key would change the route of their dead letters.")
    }

    private static func lostDeadLetterRoutes(of subject: String, _ order: MoveOrder) -> Harm {
        lostRoutes(
            order, "\(subject) would be dropped if rejected.",
            "They would get the name of the queue as the routing key, for which its dead-letter exchange has no route.")
    }

    private static func lostRoutes(_ order: MoveOrder, _ headline: String, _ explanation: String) -> Harm {
        var harm = Harm(
            .lostRoutes, to: [order.from.name], "\(headline) \(explanation)", headline: headline, else: .omission)
        harm.flag = "--allow-readdressing"
        return harm
    }

    /// Routes each message that was already read as the move would, and reports the totals: where the messages go,
    /// which stay, whose exchange or key changes, and which the target could drop.
    private mutating func describeListed(_ plan: MovePlan) {
        var router = MoveRouter(plan)
        var counts = ListedCounts()
        var losses: [(queue: String, hazard: Hazard)] = []
        for message in plan.order.listed {
            switch router.decide(message) {
            case .stays(let reason):
                counts.byStayReason[reason, default: 0] += 1
                if reason == .unannouncedRisk { needsSafetyCopy = true }
            case .goes(let placement):
                let name = placement.queues.first?.queue.name ?? ""
                counts.add(placement, queue: name)
                recordDroppingTargets(of: placement.queues, plan)
                let subject = placement.queues.count == 1 ? name : "a queue at the target"
                losses += plan.losses(of: message, at: placement).map { (subject, $0) }
            }
        }
        warn(of: losses, plan.order)
        if plan.order.target == .origin { destinations = Self.destinations(counts.byQueue) }
        if let clause = router.missingFields.clause { cautions.add(.missingFields, clause.capitalizedFirst + ".") }
        if let count = counts.byStayReason[.deadLetterRoute] {
            harms.append(Self.lostDeadLetterRoutes(of: count.counting("message"), plan.order))
        }
        if let count = counts.byStayReason[.retryRoute] {
            harms.append(Self.lostRetryRoutes(of: count.counting("message"), plan.order))
        }
        cautions += counts.cautions
        details += counts.details
    }

    /// Counts what will happen to the listed messages of a move.
    private struct ListedCounts {
        var byQueue: [ExactName: Int] = [:]
        var byStayReason: [StayReason: Int] = [:]
        var newExchangeCount = 0
        var ownExchangeCount = 0
        var newKeyCount = 0
        /// The messages that, if dead-lettered after the move, would reach other or more queues than before.
        var redirectedCount = 0
        /// The messages that, if dead-lettered after the move, would reach no queue.
        var droppedCount = 0
        mutating func add(_ placement: Placement, queue name: String) {
            byQueue[name.exact, default: 0] += 1
            if placement.change == .exchange { newExchangeCount += 1 }
            if placement.change == .ownExchange { ownExchangeCount += 1 }
            if placement.change == .key { newKeyCount += 1 }
            if placement.deadLetters == .dropped {
                droppedCount += 1
            } else if placement.deadLetters != .none {
                redirectedCount += 1
            }
        }

        var cautions: [Caution] {
            // The other reasons are harms, which the user can accept.
            let finalReasons: [StayReason] = [.unselected, .unroutable, .noOrigin, .notPermitted]
            var cautions = finalReasons.compactMap { reason in
                byStayReason[reason].map { Caution(.messagesStay(reason), reason.clause(count: $0) + ".") }
            }
            if droppedCount > 0 {
                cautions.add(
                    .deadLettersDropped,
                    "A rejection would drop \(droppedCount.counting("message")). The name of the queue becomes the routing key, for "
                        + "which its dead-letter exchange has no route.")
            }
            if redirectedCount > 0 {
                cautions.add(
                    .deadLettersRedirected,
                    "\(redirectedCount.counting("message")) cannot keep the same routing keys, and will go to different queues than "
                        + "before if dead-lettered.")
            }
            return cautions
        }

        var details: [String] {
            var details: [String] = []
            if newKeyCount > 0 {
                details.append(
                    "The routing key of \(newKeyCount.counting("message")) changes to the name of the queue.")
            }
            if ownExchangeCount > 0 {
                details.append(
                    "The exchange of \(ownExchangeCount.counting("message")) changes to one that leads to this queue alone."
                )
            }
            if newExchangeCount > 0 {
                details.append(
                    "The exchange of \(newExchangeCount.counting("message")) changes to the default exchange, because the original "
                        + "one does not lead to this queue alone. The routing key stays the same.")
            }
            return details
        }
    }

    /// Describes what may happen to messages that have not been read yet. Their routing keys and headers are unknown,
    /// so this uses only the topology and the settings of the possible target queues.
    private mutating func describeUnread(_ plan: MovePlan) {
        let order = plan.order
        let unreadCountAfterListed = order.remainder
        if unreadCountAfterListed > 0 {
            destinations.append(
                "and up to \(unreadCountAfterListed.grouped) more, not read yet, each to its own origin")
            let fate = order.safetyCopies.map { "are first saved to a copy in \($0)" } ?? "stay"
            details.append("Unread messages that could be dropped at their origin \(fate).")
        }
        if order.source == .queue, order.target != .origin {
            destinations = ["\(plan.countToMove.capitalizedFirst) to \(order.target.words)."]
        }
        if case .exchange(let exchange) = order.target, let topology = plan.target {
            return describeTargetExchange(exchange, in: topology, plan)
        }
        if order.target == .origin, order.listed.isEmpty { describeOrigins(plan) }
        if let queue = plan.targetQueue { describeTargetQueue(queue, plan) }
        details.append(
            "Each message keeps its routing key, unless the key names another queue. Its exchange changes to the "
                + "default exchange if the original one does not lead to the target alone."
        )
        if let exchange = plan.ownExchanges.first {
            details.append(
                "Where the default exchange is forbidden or would redirect a dead letter, it changes to \(exchange).")
        }
    }

    /// Warns of the hazards of the queues that any message could reach from the target exchange. The temporary queues
    /// of tails are ignored.
    private mutating func describeTargetExchange(_ exchange: String, in topology: VhostTopology, _ plan: MovePlan) {
        let routeOfAnyMessage = topology.route(from: exchange, keys: nil)
        let queues = routeOfAnyMessage.queues.lazy
            .filter { !$0.wrappedValue.hasPrefix(TailOrder.queuePrefix) }.compactMap(topology.behaviour(of:))
        let losses = queues.flatMap { queue in queue.losses().map { (queue: queue.queue.name, hazard: $0) } }
        warn(of: losses.prefix(Self.maxExchangeHazards), plan.order)
        recordDroppingTargets(of: queues, plan)
        details.append("Each message keeps its routing key. A message that reaches no queue stays.")
    }

    private mutating func describeTargetQueue(_ queue: QueueBehaviour, _ plan: MovePlan) {
        recordDroppingTargets(of: [queue], plan)
        warn(of: queue.losses().map { (queue.queue.name, $0) }, plan.order)
        if plan.overfillsTarget, let room = plan.roomAtTarget {
            cautions.add(
                .noRoom, "\(queue.queue.name) has room for at most \(room.grouped) more, so the rest will stay.")
        }
        let hasOwnExchange = !plan.ownExchanges.isEmpty
        if !hasOwnExchange, plan.target?.hashesAllKeysOfDeadLetters(of: queue) == true {
            cautions.add(
                .deadLettersRedirected,
                "\(queue.queue.name) dead-letters to an exchange that hashes CC and BCC too. A message that cannot keep its "
                    + "exchange will go to different queues than before if it is dead-lettered, although it keeps its key."
            )
        } else if plan.target?.nameMayRedirectDeadLetters(of: queue) == true, !hasOwnExchange {
            cautions.add(
                .deadLettersRedirected,
                "\(queue.queue.name) dead-letters by routing key. A message that cannot keep its key will go to "
                    + "different queues than before if it is dead-lettered.")
        }
    }

    /// For an order that sends unread messages back: names the queues that dead-letter to the source, which are their
    /// likely origins, and warns if those queues could drop them.
    private mutating func describeOrigins(_ plan: MovePlan) {
        let order = plan.order
        let origins = plan.expectedOrigins
        guard !origins.isEmpty else { return }
        let names = origins.map(\.queue.name)
        let isOfSkipped = FrameworkProfile.workQueue(ofSkippedQueue: order.from.name) != nil
        let count = plan.countToMove
        destinations = [
            "Expected: \(count) to \(Figures.some(names)), whose \(isOfSkipped ? "skipped messages" : "dead letters") reach this queue."
        ]
        recordDroppingTargets(of: origins, plan)
        // With a rate, or if requeueing could drop the messages, the user is not asked again once they have been read. So give the
        // warnings about the origins now.
        if plan.isHarmedByReturn || !order.isReviewed {
            warn(of: origins.flatMap { queue in queue.losses().map { (queue.queue.name, $0) } }, order)
        }
    }

    /// Formats each count like "7 to billing", the largest count first.
    package static func destinations(_ counts: [ExactName: Int]) -> [String] {
        let largestFirst = counts.sorted { $0.value == $1.value ? $0.key < $1.key : $0.value > $1.value }
        return largestFirst.map { queue, count in "\(count.grouped) to \(queue.wrappedValue)" }
    }
}

extension StayReason {
    private static let wayToReaddress = "use the message browser, or --allow-readdressing"

    /// Describes why `count` messages were not moved, such as "3 stay: no queue takes them at the target".
    package func clause(count: Int) -> String {
        let (them, their) = count == 1 ? ("it", "its") : ("them", "their")
        let stay = "\(count.grouped) \(count == 1 ? "stays" : "stay"): "
        return switch self {
        case .unselected: "\(count.grouped) excluded by the filter"
        case .foreignUser: stay + "\(their) user-id belongs to another user (needs the impersonator tag)"
        case .unroutable: stay + "no queue takes \(them) at the target"
        case .noOrigin: stay + "\(their) headers do not identify a single existing origin queue"
        case .deadLetterRoute:
            stay + "\(their) routing key would change, and a rejection would then drop \(them); \(Self.wayToReaddress)"
        case .retryRoute:
            stay
                + "\(their) exchange would change, and retries like Celery's would then be lost; \(Self.wayToReaddress)"
        case .tooLarge: stay + "too large for the target"
        case .unannouncedRisk:
            stay
                + "the target could drop \(them) and no copy is kept; use the message browser, or --accept lost-messages"
        case .notPermitted: stay + "the user has no write permission for \(their) exchange or routing key"
        case .readdressing: stay + "\(their) exchange or routing key would change (--allow-readdressing accepts that)"
        case .notDue:
            stay + "a quorum queue would hold \(them) until \(their) x-opt-delivery-time; convert the queue after that"
        case .otherProtocol:
            stay + "AMQP 1.0 or MQTT fields would be lost; use the message browser, or --allow-conversion"
        }
    }
}

extension Hazard {
    /// The warning about this hazard for held messages. `fate` is what happens to such a message, such as "dropped".
    fileprivate func sentence(whenHeldBy queue: String, fate: String) -> String {
        switch self {
        case .expiry(let ttl, _):
            return
                "A held message can expire. If it is older than the TTL of \(ttl.asDuration) when it is put back, it is \(fate)."
        case .overflow:
            return
                "Putting these back can overfill the queue. If it has reached its length limit, messages are then \(fate)."
        case .deletion:
            return "If its last consumer leaves, the broker deletes this queue with the held messages."
        case .unknownSetting, .unknownRelease, .deliveryLimit, .overDeliveryLimit: return sentence(whenAddedTo: queue)
        }
    }

    /// The warning about this hazard for messages that are published to `queue`.
    fileprivate func sentence(whenAddedTo queue: String) -> String {
        switch self {
        case .expiry(let ttl, _): "In \(queue), a message expires after \(ttl.asDuration) and may then be dropped."
        case .deletion(afterMilliseconds: 0):
            "The broker deletes \(queue) with its messages when its last client leaves."
        case .deletion(let time):
            "The broker deletes \(queue) with its messages if it is unused for \(time.asDuration)."
        case .unknownSetting(let name): "Warren does not know the setting \(name) of \(queue); it may drop messages."
        case .unknownRelease(let name): "Warren has not been tested with \(name); it may drop messages."
        case .deliveryLimit, .overDeliveryLimit, .overflow: "\(queue) may drop messages."
        }
    }
}

extension MovePlan {
    /// How many messages an order takes that has not read them yet, such as "up to 300 messages".
    fileprivate var countToMove: String {
        let ready = readyCount ?? source?.queue.messagesReady ?? 0
        // A count of 0 may be some seconds old.
        let countClause = ready > 0 ? " (\(ready.grouped) now)" : ""
        let limit = order.count == MoveOrder.all ? nil : "up to \(order.count.counting("message"))"
        guard order.selection.isEmpty else { return "\(limit ?? "the messages") that the filter selects" }
        return limit ?? "all ready messages" + countClause
    }
}
