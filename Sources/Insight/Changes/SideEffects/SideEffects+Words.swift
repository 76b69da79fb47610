import WarrenAudit
import WarrenBasics
import WarrenManagementModel
import WarrenTopology

extension SideEffects {
    /// The side effects in whole sentences. The worst come first, because a short screen cuts off the last ones.
    package var sentences: [String] {
        let droppingOverflows = overflows.filter { !$0.value.isDeadLettered }
        let parts: [[String]] = [
            backlogSentences,
            Self.deletionSentence(exclusiveQueues, "exclusive queue"),
            Self.deletionSentence(autoDeleteQueues, "auto-delete queue"),
            sentence(counting: deletedDeadLetters) { total, names in
                "Deletes \(total) waiting to be dead-lettered from \(names)."
            },
            sentence(counting: droppingOverflows.mapValues(\.count)) { total, names in
                "A length limit drops \(total) from the head of \(names)."
            },
            sentence(counting: overflows.filter(\.value.isDeadLettered).mapValues(\.count)) { total, names in
                "A length limit dead-letters \(total) from the head of \(names)."
            },
            sentence(counting: refusedDeadLetters) { total, names in
                "A full queue rejects dead letters: \(total) sent to \(names)."
            },
            sentence(counting: deadLetters) { total, names in "Dead-letters \(total) to \(names)." },
            Self.deletionSentence(exchanges.map(\.name), "auto-delete exchange"),
            warnings.sorted { $0.key < $1.key }.map { $0.key.sentence(about: Figures.some($0.value.sorted())) },
            Self.sentences(for: findings + expectedFindings),
            mayResend.isEmpty ? [] : ["Messages in flight may arrive twice: \(Figures.some(mayResend.sorted()))."],
            Self.deletionSentence(bindings.map { "\($0.source) → \($0.destination)" }, "binding"),
            notChecked.isEmpty ? [] : ["Not checked: \(Figures.some(notChecked.sorted()))."],
        ]
        return parts.flatMap { $0 }
    }

    /// One sentence about the number of messages in `counts`, or no sentence if `counts` is empty. `wording` gets the
    /// total, such as "about 30 messages", and the names of the queues.
    private func sentence(counting counts: [QueueID: Int], _ wording: (_ total: String, _ names: String) -> String)
        -> [String]
    {
        // One estimated overflow makes every total an estimate, because dead letters may come from that overflow.
        let estimatePrefix = overflows.values.allSatisfy(\.isExact) ? "" : "about "
        // Queues with equal counts are sorted by their IDs.
        let largestFirst = counts.sorted { $0.value == $1.value ? $0.key < $1.key : $0.value > $1.value }
        let names = largestFirst.map { $0.key.name + (counts.count > 1 ? " (\($0.value.grouped))" : "") }
        let total = estimatePrefix + Array(counts.values).saturatedSum.counting("message")
        return counts.isEmpty ? [] : [wording(total, Figures.some(names))]
    }

    private static func deletionSentence(_ queues: [QueueInfo], _ noun: String) -> [String] {
        let counts = queues.compactMap(\.messages)
        let messages =
            counts.count < queues.count ? "an unknown number of messages" : counts.saturatedSum.counting("message")
        return deletionSentence(queues.map(\.name), noun, " with \(messages)")
    }

    /// A sentence such as "Also deletes 2 bindings: …", or no sentence if `names` is empty.
    private static func deletionSentence(_ names: [String], _ noun: String, _ contents: String = "") -> [String] {
        names.isEmpty ? [] : ["Also deletes \(names.count.counting(noun))\(contents): \(Figures.some(names))."]
    }

    /// The sentences about deleted backlogs: one for all federation links, and one for all shovels.
    private var backlogSentences: [String] {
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
        return sentences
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

    /// One sentence for each audit rule, which describes the rule's first finding and counts the others.
    private static func sentences(for findings: [Finding]) -> [String] {
        findings.uniqued(on: \.rule).map { finding in
            let otherCount = findings.count { $0.rule == finding.rule } - 1
            let others = Figures.andMore(otherCount)
            return "New audit finding for \(finding.subject.title)\(others): \(finding.loss)"
        }
    }
}

extension SideEffects.Warning {
    fileprivate func sentence(about names: String) -> String {
        switch self {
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
        case .policyReplaced(let policy): "The policy \(policy) no longer applies to \(names)."
        }
    }
}
