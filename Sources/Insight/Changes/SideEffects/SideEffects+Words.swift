import WarrenAudit
import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTopology

extension SideEffects {
    /// The side effects in whole sentences, the worst first.
    package var sentences: [String] { impacts.map(\.sentence) }

    /// The side effects that the user must accept, without those of the plans of moves.
    var harms: [Harm] { impacts.compactMap(\.harm) }

    var impacts: [Impact] {
        let droppingOverflows = overflows.filter { !$0.value.isDeadLettered }
        let parts: [[Impact]] = [
            backlogImpacts,
            Self.deletion(of: exclusiveQueues, "exclusive queue"),
            Self.deletion(of: autoDeleteQueues, "auto-delete queue"),
            impact(.loss, counting: deletedDeadLetters) { total, names in
                "Deletes \(total) waiting to be dead-lettered from \(names)."
            },
            impact(.loss, counting: droppingOverflows.mapValues(\.count)) { total, names in
                "A length limit drops \(total) from the head of \(names)."
            },
            impact(.risk, counting: overflows.filter(\.value.isDeadLettered).mapValues(\.count)) { total, names in
                "A length limit dead-letters \(total) from \(names)."
            },
            impact(.loss, counting: refusedDeadLetters) { total, names in
                "A full queue rejects dead letters: \(total) sent to \(names)."
            },
            impact(.note, counting: deadLetters) { total, names in "The dead letters (\(total)) go to \(names)." },
            Self.deletion(.risk, of: exchanges.map(\.name), "auto-delete exchange"),
            warnings.sorted { $0.key < $1.key }.map {
                $0.key.impact(on: $0.value.sorted(), exposing: exposedQueues[$0.key] ?? [])
            },
            Self.impacts(of: findings + expectedFindings),
            Self.impact(.risk, listing: mayResend.sorted(), after: "Messages in flight may arrive twice"),
            Self.deletion(.note, of: bindings.map { "\($0.source) → \($0.destination)" }, "binding"),
            notChecked.isEmpty ? [] : [Impact(.risk, .now, "Not checked: \(Figures.some(notChecked.sorted())).")],
        ]
        return parts.flatMap { $0 }
    }

    /// One impact about the number of messages in `counts`, or none if `counts` is empty. `wording` gets the total,
    /// such as "about 30 messages", and the names of the queues.
    private func impact(
        _ severity: Impact.Severity, counting counts: [QueueID: Int],
        _ wording: (_ total: String, _ names: String) -> String
    ) -> [Impact] {
        guard !counts.isEmpty else { return [] }
        // One estimated overflow makes every total an estimate, because dead letters may come from that overflow.
        let estimatePrefix = overflows.values.allSatisfy(\.isExact) ? "" : "about "
        // Queues with equal counts are sorted by their IDs.
        let largestFirst = counts.sorted { $0.value == $1.value ? $0.key < $1.key : $0.value > $1.value }
        let names = largestFirst.map { $0.key.name + (counts.count > 1 ? " (\($0.value.grouped))" : "") }
        let total = estimatePrefix + Array(counts.values).saturatedSum.counting("message")
        let headline = wording(total, names.namedOrCounted(as: "queue"))
        let impact = Impact(severity, .now, wording(total, Figures.some(names)), headline: headline)
        return [severity == .loss ? impact.harming(.lostMessages, counts.keys.map(\.name)) : impact]
    }

    /// A fact followed by names, which the headline leaves out if they are many; none if `names` is empty.
    private static func impact(_ severity: Impact.Severity, listing names: [String], after fact: String) -> [Impact] {
        guard !names.isEmpty else { return [] }
        let headline = names.fitHeadline ? nil : fact + "."
        return [Impact(severity, .now, "\(fact): \(Figures.some(names)).", headline: headline)]
    }

    private static func deletion(of queues: [QueueInfo], _ noun: String) -> [Impact] {
        let counts = queues.compactMap(\.messages)
        let messages =
            counts.count < queues.count ? "an unknown number of messages" : counts.saturatedSum.counting("message")
        let areEmpty = queues.allSatisfy { $0.messages == 0 }
        let filledQueues = queues.filter { $0.messages != 0 }.map(\.name)
        return deletion(areEmpty ? .risk : .loss, of: queues.map(\.name), noun, " with \(messages)").map {
            $0.harming(.lostMessages, filledQueues)
        }
    }

    /// An impact such as "Also deletes 2 bindings: …", or none if `names` is empty.
    private static func deletion(
        _ severity: Impact.Severity, of names: [String], _ noun: String, _ contents: String = ""
    ) -> [Impact] {
        impact(severity, listing: names, after: "Also deletes \(names.count.counting(noun))\(contents)")
    }

    /// The deleted backlogs: one impact for all federation links, and one for all shovels.
    private var backlogImpacts: [Impact] {
        let links = backlogs.filter { $0.forwarder.kind != .shovel }
        let shovels = backlogs.filter { $0.forwarder.kind == .shovel }.map(\.forwarder.id.name)
        var sentences: [String] = []
        if !links.isEmpty {
            sentences.append(Self.sentence(forLinkBacklogs: links))
        }
        if !shovels.isEmpty {
            sentences.append(
                "The temporary queue of the shovel \(Figures.some(shovels)) is deleted. Messages in it, and those published meanwhile, are lost."
            )
        }
        let filledBacklogs = backlogs.filter { $0.count != 0 }.map(\.forwarder.id.name).uniqued()
        return sentences.map { Impact(.loss, .now, $0).harming(.lostMessages, filledBacklogs) }
    }

    private static func sentence(forLinkBacklogs links: [Backlog]) -> String {
        let counts = links.compactMap(\.count)
        let messages =
            counts.count < links.count
            ? "an unknown number of messages" : counts.saturatedSum.counting("message") + " at present"
        let names = links.map { "\($0.forwarder.title) in vhost \($0.forwarder.id.vhost)" }
        let isDeletionCertain = links.contains { $0.forwarder.deletesBacklog == true }
        let condition = isDeletionCertain ? "" : ", unless its resource-cleanup-mode is never"
        return
            "The backlog on the upstream will be deleted (\(messages))\(condition): \(Figures.some(names)). Nothing is kept for a link while it is stopped."
    }

    /// One impact for each audit rule. Its sentence describes the rule's first finding, and counts the others.
    private static func impacts(of findings: [Finding]) -> [Impact] {
        findings.uniqued(on: \.rule).map { finding in
            let alike = findings.filter { $0.rule == finding.rule }
            let subjects = finding.subject.title + Figures.andMore(alike.count - 1)
            let areOfOneKind = alike.allSatisfy { $0.subject.kind == finding.subject.kind }
            let noun = areOfOneKind ? finding.subject.kind.rawValue : "object"
            let counted = alike.count == 1 ? subjects : alike.count.counting(noun)
            let isCritical = alike.contains { $0.severity == .critical }
            return Impact(
                isCritical ? .loss : .risk, .later, "New audit finding for \(subjects): \(finding.loss)",
                headline: "New risk for \(counted): \(finding.rule.summary)")
        }
    }
}

extension SideEffects.Warning {
    /// `exposedQueues` are those of ``SideEffects/exposedQueues``.
    fileprivate func impact(on names: [String], exposing exposedQueues: Set<String>) -> Impact {
        let headline = headline(about: names)
        let impact = Impact(gravity.severity, gravity.timing, sentence(about: Figures.some(names)), headline: headline)
        switch self {
        case .connectionsClosed(let user): return impact.harming(.closedConnections, [user])
        case .automaticAcks, .returnAtDeliveryLimit, .shovelDrops, .linkWithoutQueue, .inFlightLost, .unknownOwner,
            .unknownConsumers, .unknownCount, .unknownPattern, .unknownRoute:
            return impact.harming(.lostMessages, names)
        case .deadLettersLost: return impact.harming(.lostRoutes, exposedQueues)
        case .newLoss(let condition) where condition.kind == .dropsRejected:
            return impact.harming(.lostRoutes, exposedQueues)
        default: return impact.harming(.lostMessages, exposedQueues)
        }
    }

    private var gravity: (severity: Impact.Severity, timing: Impact.Timing) {
        switch self {
        case .automaticAcks, .returnAtDeliveryLimit, .linkWithoutQueue: (.loss, .now)
        case .shovelDrops, .deadLettersLimited, .shardsUnbound, .deadLettersLost, .alternateLost, .unroutableTaken:
            (.loss, .later)
        case .shovelStalls, .shovelFeedsConversion, .shovelDrains, .inFlightLost, .permissionWithdrawn, .unknownOwner,
            .unknownConsumers, .unknownCount, .unknownPattern, .unknownRoute, .starved, .rehashedOnRing,
            .rehashedByModulus, .historyReplayed, .unknownExchangeType, .partition, .retentionAppliedAgain,
            .atLeastOnceEnds, .mirrorsEnd, .appliesToQuorumQueues:
            (.risk, .now)
        case .connectionsClosed: (.risk, .now)
        case .shovelRedeclares, .shovelMayLoseTarget, .defaultQueueType, .shardsStranded: (.risk, .later)
        case .policyReplaced: (.note, .now)
        case .backlogKeepsExpiry: (.note, .later)
        case .newLoss(let condition):
            (condition.destroysMessages ? .loss : .risk, condition.isRetention ? .now : .later)
        }
    }

    /// The sentence without its explanation, and with the number of queues in place of many names.
    private func headline(about names: [String]) -> String {
        let queues = names.namedOrCounted(as: "queue")
        return switch self {
        case .connectionsClosed(let user): "The broker closes \(names.count.counting("connection")) of \(user)."
        case .automaticAcks: "Unprocessed messages from \(queues) are lost, not requeued."
        case .returnAtDeliveryLimit: "Messages at the delivery limit are dropped from \(queues)."
        case .deadLettersLost: "Dead letters are dropped from \(queues): no dead-letter exchange."
        case .backlogKeepsExpiry: "The new TTL does not apply to the messages already in \(queues)."
        case .mirrorsEnd: "The messages of \(queues) lose their mirrors."
        case .newLoss(let condition): condition.headline(about: names)
        case .policyReplaced(_, let noun): sentence(about: names.namedOrCounted(as: noun))
        case .alternateLost: sentence(about: names.namedOrCounted(as: "exchange"))
        case .deadLettersLimited, .defaultQueueType, .unknownOwner, .unknownConsumers, .unknownCount, .atLeastOnceEnds,
            .appliesToQuorumQueues:
            sentence(about: queues)
        // The others are about few objects, and each of their clauses is a consequence.
        default: sentence(about: Figures.some(names))
        }
    }

    private func sentence(about names: String) -> String {
        switch self {
        case .connectionsClosed(let user):
            "The broker closes the connections of \(user), and many workers then exit: \(names)."
        case .automaticAcks:
            "Messages from \(names) are consumed with automatic acks. Those that were sent but not processed yet are lost, not requeued."
        case .returnAtDeliveryLimit:
            "This counts as a failed delivery, so messages at the delivery limit are dropped from \(names)."
        case .shovelDrops(let target):
            "The shovel \(names) publishes to \(target). It will keep running and drop every message."
        case .shovelStalls(let target): "The shovel \(names) uses \(target), and will stop moving messages."
        case .shovelRedeclares(let queue):
            "The shovel \(names) will declare \(queue) again, with its own arguments and no bindings."
        case .shovelMayLoseTarget(let target):
            "The shovel \(names) publishes to \(target). If that is this broker, the shovel may drop every message."
        case .shovelFeedsConversion(let queue):
            "The shovel \(names) publishes to \(queue), and may drop messages while that is being replaced."
        case .shovelDrains(let source): "The shovel \(names) starts at once, and removes the messages from \(source)."
        case .linkWithoutQueue: "The \(names) will lead to no queue, so messages that wait on its upstream are dropped."
        case .inFlightLost(let mode):
            "Messages in flight may be lost, because the ack mode is \(mode): \(names)."
        case .permissionWithdrawn(let user):
            "\(user) has open connections, and may no longer publish to \(names). A busy channel may not notice that until its client reconnects."
        case .unroutableTaken:
            "Mandatory publishers to \(names) do not get unroutable messages back, and assume that they were delivered. Dead letters that a quorum queue is holding for lack of a route are lost."
        case .deadLettersLimited(let policy, let settings):
            "The policy \(policy) also matches \(names), and will drop dead letters there: \(settings)."
        case .defaultQueueType:
            "Clients that declare an existing classic queue without x-queue-type will fail (406): \(names)."
        case .unknownOwner: "May delete exclusive queues whose owner the broker does not report: \(names)."
        case .unknownConsumers: "May delete auto-delete queues whose consumers the broker does not report: \(names)."
        case .unknownCount: "A length limit may drop messages from queues with no message count yet: \(names)."
        case .unknownPattern: "A limit may drop messages: the console cannot evaluate the pattern of \(names)."
        case .unknownRoute: "Dead letters whose keys match no binding are dropped: \(names)."
        case .starved(let exchange):
            "\(names) gets no more messages from the consistent-hash exchange \(exchange), although its other binding "
                + "stays listed. Remove that one too, then bind it again."
        case .rehashedOnRing, .rehashedByModulus:
            "Many keys of the hash exchange \(names) will go to other queues, and can overtake their messages that still wait. "
                + (self == .rehashedByModulus ? "An undo brings them back." : "An undo does not bring them back.")
        case .historyReplayed(let exchange, let length):
            "The exchange \(exchange) sends its last \(length.counting("message")) to each new binding, even if that has had them before: \(names)."
        case .unknownExchangeType(let type):
            "The effect on routing was not checked, because Warren does not know the type \(type) of \(names)."
        case .shardsUnbound:
            "The shards of \(names) are unbound, so its messages reach no queue. The shards keep those that they have."
        case .shardsStranded:
            "The shards of \(names) beyond the new number still get messages, but no longer get new consumers."
        case .backlogKeepsExpiry:
            "The new TTL does not apply to the messages that are already in \(names). Newer ones stay counted behind them after they have expired, and leave when they reach the head."
        case .partition(let superStream):
            "The super stream \(superStream) loses partitions: \(names). Its keys may go to other partitions, out of order."
        case .deadLettersLost: "These queues lose their dead-letter exchange, so dead letters are dropped: \(names)."
        case .alternateLost: "Exchanges lose their alternate exchange, and drop unroutable messages: \(names)."
        case .newLoss(let condition): condition.sentence(about: names)
        case .retentionAppliedAgain:
            "Segments that are already beyond a stream's retention may be discarded now instead of later: \(names)."
        case .atLeastOnceEnds:
            "At-least-once dead-lettering ends in \(names). Waiting dead letters may be deleted, and new ones are lost if their target does not take them."
        case .mirrorsEnd: "These queues lose their mirrors, so their messages are then on one node only: \(names)."
        case .appliesToQuorumQueues:
            "Without ha-mode, the policy's other settings also apply to these quorum queues: \(names)."
        case .policyReplaced(let policy, _): "The policy \(policy) no longer applies to \(names)."
        }
    }
}
