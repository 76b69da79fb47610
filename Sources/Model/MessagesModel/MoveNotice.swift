import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// What the user is told before an order is carried out, in whole sentences.
package struct MoveNotice: Hashable, Sendable {
    /// For an order that sends messages back to where they failed: how many go to each queue, such as "7 to billing".
    /// The largest count is first.
    package private(set) var destinations: [String] = []
    /// What may be lost, delayed, changed or duplicated. An order on safe queues has none.
    package private(set) var warnings: [String] = []
    /// Those of the warnings that are about the target.
    package private(set) var targetWarnings: [String] = []
    /// The side effects that occur even if nothing goes wrong.
    package private(set) var details: [String] = []
    /// Whether the broker may drop messages of which no copy is kept.
    package private(set) var risksLoss = false
    /// Whether the broker could drop messages because of this order, so that they should first be saved to a safety
    /// copy.
    package private(set) var needsSafetyCopy = false
    /// Whether a warning says that the target may drop messages.
    private(set) var warnsOfTarget = false

    /// The maximum number of hazards that are reported for the queues that a target exchange routes to. There may be
    /// thousands of such queues.
    private static let maxExchangeHazards = 3

    /// The queues at the target that drop their oldest messages when they are full.
    private var droppingTargets: Set<ExactName> = []

    /// Composes all sentences from a plan, without any request to the broker.
    package init(_ plan: MovePlan) {
        let order = plan.order
        warnings = plan.restoreWarnings
        if plan.restoresWithoutDeadLetterRoute { warnings.append(Self.withoutDeadLetterRoute("Some messages")) }
        if plan.restoresWithoutRetryRoute { warnings.append(Self.withoutRetryRoute("Some messages")) }
        let takesUnreadMessages = order.source == .queue || order.remainder > 0
        if let source = plan.source, takesUnreadMessages { describeSource(source, plan) }
        if order.publishes { describeTarget(plan) }
        warnings += OtherProtocol.allCases.filter(plan.protocols.contains).map(\.warning)
        let targetsQueue = order.target == .origin || plan.targetQueue != nil
        if plan.target?.isAdministrator == false, targetsQueue {
            details.append(
                "If you may not write to a message's exchange, it arrives through the default exchange, and can no longer be retried by exchange and key."
            )
        }
        if order.target == .origin {
            details.append("x-death moves to \(MoveOrder.previousDeathsHeader), so retry counters are reset.")
        }
        // The source and the target may have the same hazard, such as a release that is not tested.
        warnings = warnings.uniqued()
        if needsSafetyCopy { warnOfSafetyCopy(order) }
        // Without a copy, a message that has to stay is at risk even after it has arrived.
        if takesUnreadMessages, plan.limitsUnsavedMessages, order.safetyCopies != nil {
            warnings.append(
                "Warren requests \(MoveOrder.maxUnsaved) messages at a time, so a broken link can lose at most that many."
            )
        }
    }

    /// Adds the sentences about the target, and copies the new warnings to ``targetWarnings``. Messages that were
    /// already read are routed one by one. For unread messages, only the target's settings can be described.
    private mutating func describeTarget(_ plan: MovePlan) {
        let order = plan.order
        let earlierWarningCount = warnings.count
        if !order.listed.isEmpty { describeListed(plan) }
        if order.listed.isEmpty || order.remainder > 0 { describeUnread(plan) }
        warnOfOtherPublishers()
        targetWarnings = Array(warnings.dropFirst(earlierWarningCount)).uniqued()
    }

    /// Says where messages that could be dropped are saved first. If no copy is kept, it says so and sets
    /// ``risksLoss``.
    private mutating func warnOfSafetyCopy(_ order: MoveOrder) {
        risksLoss = order.safetyCopies == nil
        warnings.append(
            order.safetyCopies.map { "A message that could be dropped is first saved to a copy in \($0)." }
                ?? "No copy is kept, so a message that is dropped is lost.")
    }

    /// Tells the user that this is the last confirmation. It is shown before messages are sent back from a queue that
    /// could drop them if they were requeued (``MovePlan/isHarmedByReturn``).
    package static let onlyQuestion =
        "There is no second question once the messages are read, because putting them back could drop them."

    /// The text to show the user, with the most important sentences first.
    package var lines: [String] { destinations + warnings + details }

    // MARK: The source

    /// Warns of each way in which the source queue could dead-letter or drop a message that is delivered and then
    /// requeued. If a message could be lost altogether, this sets ``needsSafetyCopy``.
    private mutating func describeSource(_ source: QueueBehaviour, _ plan: MovePlan) {
        let order = plan.order
        let heldSince = order.holdsMessages ? 0 : nil
        let losses = plan.lossesByRequeue
        needsSafetyCopy = !losses.isEmpty
        for hazard in source.hazards(heldSince: heldSince) {
            let fate =
                if !losses.contains(hazard) {
                    "dead-lettered"
                } else if source.hasDeadLetterExchange {
                    "dead-lettered or dropped"
                } else {
                    "dropped"
                }
            let sentence = hazard.sentence(whenHeldBy: source.queue.name, fate: fate)
            // An order that holds no messages puts some back only if it stops early. The hazards that dead-letter a
            // message arise from putting it back.
            let appliesOnlyOnFailure = !order.holdsMessages && hazard.deadLetters
            warnings.append(appliesOnlyOnFailure ? Self.earlyStopPrefix + sentence : sentence)
        }
        if order.holdsMessages { describePuttingBack(into: source) }
        let heldBack = source.queue.heldBack
        if heldBack > 0 {
            details.append(
                "Not included: \(heldBack.counting("message")) that no client can read yet, "
                    + "because of a delay or as dead letters on their way.")
        }
    }

    private mutating func describePuttingBack(into source: QueueBehaviour) {
        if let delay = source.retryDelay {
            warnings.append(
                "This queue delays retries: no consumer gets a message for up to \(delay.asDuration) after it is put back."
            )
        }
        let effectOnOrder = source.queue.type == .quorum ? "their order may change" : "keep their place"
        details.append("Messages that are put back are marked as redelivered, and \(effectOnOrder).")
    }

    private static let earlyStopPrefix = "If this stops early, messages are put back. "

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
            warnings.append(hazard.sentence(whenAddedTo: queues.min()?.wrappedValue ?? "") + otherQueues)
            warnsOfTarget = true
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
        warnings.append(
            "A length limit drops the oldest messages of \(abridgedNames). Warren stays within that limit, "
                + "but other publishers can still exceed it and cause drops."
        )
    }

    static func withoutRetryRoute(_ subject: String) -> String {
        "\(subject) will arrive through the default exchange, because the original one may reach other queues too. "
            + "A consumer that retries through a message's exchange and key, as Celery does, will lose those retries."
    }

    private static func withoutDeadLetterRoute(_ subject: String) -> String {
        "\(subject) will get the name of the queue as the routing key. The queue's dead-letter exchange has no route for "
            + "that key, so a rejection would drop such a message."
    }

    /// Routes each message that was already read as the move would, and reports the totals: where the messages go,
    /// which stay, whose exchange or key changes, and which the target could drop.
    private mutating func describeListed(_ plan: MovePlan) {
        var router = MoveRouter(plan)
        var counts = ListedCounts()
        var losses: [(queue: String, hazard: Hazard)] = []
        for message in plan.order.listed {
            switch router.decide(message) {
            case .stays(let reason): counts.byStayReason[reason, default: 0] += 1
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
        if let clause = router.missingFields.clause { warnings.append(clause.capitalizedFirst + ".") }
        warnings += counts.warnings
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
        var lostRetryRouteCount = 0

        mutating func add(_ placement: Placement, queue name: String) {
            byQueue[name.exact, default: 0] += 1
            if placement.change == .exchange { newExchangeCount += 1 }
            if placement.change == .ownExchange { ownExchangeCount += 1 }
            if placement.change == .key { newKeyCount += 1 }
            if placement.losesRetryRoute { lostRetryRouteCount += 1 }
            if placement.deadLetters == .dropped {
                droppedCount += 1
            } else if placement.deadLetters != .none {
                redirectedCount += 1
            }
        }

        var warnings: [String] {
            var warnings: [String] = []
            if droppedCount > 0 { warnings.append(MoveNotice.withoutDeadLetterRoute(droppedCount.counting("message"))) }
            if lostRetryRouteCount > 0 {
                warnings.append(MoveNotice.withoutRetryRoute(lostRetryRouteCount.counting("message")))
            }
            warnings += StayReason.allCases.compactMap { reason in
                byStayReason[reason].map { reason.clause(count: $0) + "." }
            }
            if redirectedCount > 0 {
                warnings.append(
                    "\(redirectedCount.counting("message")) cannot keep the same routing keys, and will go to different queues than "
                        + "before if dead-lettered.")
            }
            return warnings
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
        let hasOwnExchange = !plan.ownExchanges.isEmpty
        if !hasOwnExchange, plan.target?.hashesAllKeysOfDeadLetters(of: queue) == true {
            warnings.append(
                "\(queue.queue.name) dead-letters to an exchange that hashes CC and BCC too. A message that cannot keep its "
                    + "exchange will go to different queues than before if it is dead-lettered, although it keeps its key."
            )
        } else if plan.target?.nameMayRedirectDeadLetters(of: queue) == true, !hasOwnExchange {
            warnings.append(
                "\(queue.queue.name) dead-letters by routing key. A message that cannot keep its key will go to "
                    + "different queues than before if it is dead-lettered.")
        }
    }

    /// For an order that sends unread messages back: names the queues that dead-letter to the source, which are their
    /// likely origins, and warns if those queues could drop them.
    private mutating func describeOrigins(_ plan: MovePlan) {
        guard let topology = plan.target else { return }
        let order = plan.order
        let origins = plan.expectedOrigins
        guard !origins.isEmpty else { return }
        let names = origins.map(\.queue.name)
        let isOfSkipped = FrameworkProfile.workQueue(ofSkippedQueue: order.from.name) != nil
        let count = order.count == MoveOrder.all ? "all" : "up to \(order.count.grouped)"
        destinations = [
            "Expected: \(count) to \(Figures.some(names)), whose \(isOfSkipped ? "skipped messages" : "dead letters") reach this queue."
        ]
        recordDroppingTargets(of: origins, plan)
        // With a rate, or if requeueing could drop the messages, the user is not asked again once they have been read. So give the
        // warnings about the origins now.
        if plan.isHarmedByReturn || !order.isReviewed {
            warn(of: origins.flatMap { queue in queue.losses().map { (queue.queue.name, $0) } }, order)
        }
        let mayLoseRetryRoute = names.contains { !topology.sharedExchanges(feeding: $0).isEmpty }
        if mayLoseRetryRoute { warnings.append(Self.withoutRetryRoute("Some messages")) }
    }

    /// Formats each count like "7 to billing", the largest count first.
    package static func destinations(_ counts: [ExactName: Int]) -> [String] {
        let largestFirst = counts.sorted { $0.value == $1.value ? $0.key < $1.key : $0.value > $1.value }
        return largestFirst.map { queue, count in "\(count.grouped) to \(queue.wrappedValue)" }
    }
}

extension StayReason {
    /// Describes why `count` messages were not moved, such as "3 stay: no queue takes them at the target".
    package func clause(count: Int) -> String {
        let (them, their) = count == 1 ? ("it", "its") : ("them", "their")
        let stay = "\(count.grouped) \(count == 1 ? "stays" : "stay"): "
        return switch self {
        case .unselected: "\(count.grouped) excluded by the filter"
        case .foreignUser: stay + "\(their) user-id belongs to another user (needs the impersonator tag)"
        case .unroutable: stay + "no queue takes \(them) at the target"
        case .noOrigin: stay + "\(their) headers do not identify a single existing origin queue"
        case .deadLetterRoute: stay + "\(their) routing key would change, and a rejection would then drop \(them)"
        case .unannouncedRisk:
            stay
                + "the target could drop \(them) and no copy is kept; the message browser says why, and can move \(them)"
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
        case .deliveryLimit(let limit, let counting):
            let cause =
                switch counting {
                case .lostConnections: "A lost connection counts as a failed delivery."
                case .everyReturn: "Putting a message back counts as a failed delivery."
                case .negativeLimit: "RabbitMQ 3 treats a negative delivery limit as 0, and every return counts."
                case .olderMember(let node, let release?):
                    "Putting a message back counts as a failed delivery, because \(node) runs RabbitMQ \(release)."
                case .olderMember(let node, nil):
                    "Putting a message back may count as a failed delivery, because the version of \(node) is unknown."
                }
            let affectedMessages =
                limit == 0
                ? "With a delivery limit of 0, every message"
                : "A message that has reached the delivery limit of \(limit.grouped)"
            return "\(cause) \(affectedMessages) is then \(fate)."
        case .overDeliveryLimit(let limit):
            return
                "A dead letter keeps its failed deliveries from earlier queues. If they exceed the delivery limit of "
                + "\(limit.grouped), it is \(fate) when it is put back."
        case .expiry(let ttl, _):
            return "Held messages can expire: one that is older than the TTL of \(ttl.asDuration) when it is put back "
                + "is \(fate)."
        case .overflow:
            return "If the queue reaches its length limit meanwhile, putting these back causes messages to be \(fate)."
        case .deletion:
            return "If its last consumer leaves, the broker deletes this queue with the held messages."
        case .unknownSetting, .unknownRelease: return sentence(whenAddedTo: queue)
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
