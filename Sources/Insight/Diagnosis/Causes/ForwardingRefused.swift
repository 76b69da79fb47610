import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// A full queue refuses the messages of a shovel or a federation link, which then sends them again and again.
struct ForwardingRefused: ProblemRule {
    static let kind = Problem.Kind.forwardingRefused
    static let layer = Layer.cause
    static let explains = ShovelStopped.explains.union([
        .redeliveryLoop, .workRepeats, .messagesDisappear, .unconfirmed, .deadLettersLost,
    ])

    let limit: QueueLimit
    let forwarder: Forwarder
    /// The other queues that the forwarder's messages may reach.
    let siblings: [String]
    /// The delivery limit at which the forwarder's source queue drops a refused message; nil if the message is never
    /// dropped.
    let deliveryLimit: Int?

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard queue.rules.refusesWhenFull, let limit = queue.reachedLimit else { return nil }
            // The queue is at its limit now, so it has been full for as long as it has held this many messages.
            let fullFor = queue.ready.duration(while: { $0 >= queue.latest.ready })
            guard fullFor >= facts.periods.recent,
                let forwarder = facts.connectedForwarders.first(where: { isRefused($0, by: queue) })
            else { return nil }
            let source = facts.source(of: forwarder)
            let siblings = (facts.targets(of: forwarder) ?? []).filter { $0 != queue.id }

            let cause = Self(
                limit: limit, forwarder: forwarder, siblings: siblings.map(\.name),
                deliveryLimit: source.flatMap(droppingDeliveryLimit))
            let relatedObjects =
                [forwarder.object, source?.object].compactMap { $0 } + siblings.map(BrokerObject.queue)
            let losesMessages = cause.deliveryLimit != nil
            return cause.detection(
                losesMessages ? .critical : .warning, queue.object, with: relatedObjects, lasted: fullFor,
                chart: (.ready, queue.ready))
        }
    }

    /// Whether the forwarder publishes to this full queue, and there is a sign that its messages are being refused.
    private static func isRefused(_ forwarder: Forwarder, by queue: QueueFacts) -> Bool {
        let facts = queue.facts
        guard facts.targets(of: forwarder)?.contains(queue.id) == true else { return false }
        // If the source queue is unknown, the only sign is that messages published to the full queue are not stored.
        guard let source = facts.source(of: forwarder) else {
            // Such messages look as if they had left the queue undelivered.
            return queue.ongoingUnread != nil
        }
        // No counter includes the messages of a local shovel, so take a backlog in its source as the sign instead.
        if forwarder.destinationProtocol == "local" { return source.latest.total > 0 }
        // The forwarder requeues each refused message, so the source queue counts redeliveries.
        return source.history.map(\.redelivered).change(over: facts.patience) > 0
    }

    /// The delivery limit at which a forwarder's source queue drops a requeued message; nil if it never does.
    private static func droppingDeliveryLimit(of source: QueueFacts) -> Int? {
        // Since RabbitMQ 4.3, a forwarder's requeue does not count towards the limit.
        guard !source.facts.observed.traits.has(.uncountedRequeues) else { return nil }
        // A message that reaches the limit is not lost if the queue can dead-letter it.
        guard source.deadLetterFate.isLost else { return nil }
        return source.rules.deliveryLimit
    }

    var summary: String {
        let copies = siblings.isEmpty ? "" : ", and can fill \(siblings.listed) with copies"
        let losses = deliveryLimit == nil ? "" : " until they are dropped"
        return "full at \(limit.words): the \(forwarder.title) resends the refused messages\(losses)\(copies)"
    }

    var figure: String {
        switch limit {
        case .messages(let count): "full at \(count.brief("message"))"
        case .bytes: "full at \(limit.words)"
        }
    }

    var evidence: [String] {
        ["The queue refuses new messages, so the \(forwarder.title) returns them to its source and gets them again."]
    }

    var outlook: String? {
        guard let deliveryLimit else { return "The loop continues until the queue has room." }
        return "Each message is lost when it exceeds the source's delivery limit of \(deliveryLimit.grouped)."
    }

    var remedies: [Remedy] {
        [
            Remedy("Get the queue's consumers working, or raise its limit."),
            Remedy(.move, "Move messages to another queue to make room."),
        ]
    }
}
