package import WarrenDrillModel
import WarrenManagementModel

/// A kind of weakness that the audit looks for. The raw value is its name in reports and in ignore files.
package enum Rule: String, CaseIterable, Sendable, Codable {
    // From the publisher to the queue.
    case noConfirms = "no-confirms"
    case unroutableDropped = "unroutable-dropped"
    case unroutableReturned = "unroutable-returned"
    case publishesRefused = "publishes-refused"
    case commitHidesRefusal = "commit-hides-refusal"
    case unboundExchange = "unbound-exchange"
    case brokenAlternate = "broken-alternate-exchange"
    case transientExchange = "transient-exchange"
    case brokenBinding = "broken-binding"
    case selectorLost = "selector-lost-on-restart"

    // In the queue.
    case transientQueue = "transient-queue"
    case transientMessages = "transient-messages"
    case autoDeleteQueue = "auto-delete-queue"
    case queueExpiry = "queue-expiry"
    case readingPolicy = "reading-policy"
    case driftedPolicy = "drifted-policy"
    case dropHead = "drop-head"
    case messageExpiry = "message-expiry"
    case deliveryLimit = "delivery-limit"
    case retryOutlivesMessage = "retry-outlives-message"

    // Behind a dead-letter exchange.
    case deadLetterMissing = "dead-letter-exchange-missing"
    case deadLetterUnroutable = "dead-letter-unroutable"
    case deadLetterCycle = "dead-letter-cycle"
    case deadLetterUnsafe = "dead-letter-target-unsafe"
    case deadLetterAtMostOnce = "dead-letter-at-most-once"

    // From the queue to the consumer.
    case messagesDiscarded = "messages-discarded"
    case autoAck = "auto-ack"
    case noPrefetch = "no-prefetch"

    // In a shovel or a federation link.
    case shovelWithoutTarget = "shovel-without-target"
    case forwardingUnconfirmed = "forwarding-unconfirmed"
    case backlogDeleted = "backlog-deleted-on-restart"
    // When a node fails.
    case queueDown = "queue-down"
    case singleCopy = "single-copy"
    case oneMember = "one-member"
    case majorityAtRisk = "majority-at-risk"
    case twoNodes = "two-nodes"
    case leadersOnOneNode = "leaders-on-one-node"
    case mirrorOutOfSync = "mirror-out-of-sync"
    case mirrorManualSync = "mirror-manual-sync"
    case mirroredQueue = "mirrored-queue"

    /// The weakness in a few words.
    package var summary: String {
        switch self {
        case .noConfirms: "A client publishes without confirms or transactions."
        case .unroutableDropped: "A client publishes unroutable messages without the mandatory flag."
        case .unroutableReturned: "Unroutable messages are returned to a client that may ignore them."
        case .publishesRefused: "A full queue refuses messages, and its publishers may not notice."
        case .commitHidesRefusal: "A commit succeeds although a quorum queue refuses its messages."
        case .unboundExchange: "An exchange leads to no queue."
        case .brokenAlternate: "An alternate exchange does not exist or leads to no queue."
        case .transientExchange: "A transient exchange leads to a durable queue."
        case .brokenBinding: "A definitions file binds a queue or an exchange that it does not declare."
        case .selectorLost: "The selectors of a JMS topic exchange match nothing after a restart."
        case .transientQueue: "A queue is not durable; RabbitMQ 4 deprecates such queues."
        case .transientMessages: "A durable classic queue holds transient messages."
        case .autoDeleteQueue: "A durable queue is deleted with its last consumer."
        case .queueExpiry: "A durable queue is deleted when it is not used."
        case .readingPolicy: "A policy with which Warren lifted a delivery limit is still in force."
        case .driftedPolicy: "A queue's copy of a shared policy has missed a change of that policy."
        case .dropHead: "A full queue drops its oldest messages."
        case .messageExpiry: "Messages expire without a dead-letter exchange."
        case .deliveryLimit: "A quorum queue has a delivery limit and no dead-letter exchange."
        case .retryOutlivesMessage: "A message expires before its delayed retry is due."
        case .deadLetterMissing: "A dead-letter exchange does not exist."
        case .deadLetterUnroutable: "Dead letters reach no queue."
        case .deadLetterCycle: "Dead letters loop back to their queue with no rejection."
        case .deadLetterUnsafe: "Dead letters go to a queue that is less safe than the source."
        case .deadLetterAtMostOnce: "A quorum queue dead-letters without waiting for a confirm."
        case .autoAck: "A client consumes or polls with automatic acks."
        case .messagesDiscarded: "Messages keep leaving a queue without an ack, and are in no other."
        case .noPrefetch: "A consumer has no prefetch."
        case .shovelWithoutTarget: "A shovel's messages reach no queue."
        case .forwardingUnconfirmed: "A shovel or a federation link does not wait for confirms."
        case .backlogDeleted: "A shovel or a federation link deletes its backlog when it restarts."
        case .queueDown: "A queue is down, or has lost its majority."
        case .singleCopy: "A classic queue is stored on only one node of the cluster."
        case .oneMember: "A quorum queue or stream has only one member in the cluster."
        case .majorityAtRisk: "A quorum queue or stream is one node away from losing its majority."
        case .twoNodes: "A cluster of two nodes loses its majority if either node stops."
        case .leadersOnOneNode: "One node leads all quorum queues."
        case .mirrorOutOfSync: "A mirror is missing some of its queue's messages."
        case .mirrorManualSync: "New mirrors stay empty, and may become the leader while empty."
        case .mirroredQueue: "A queue is mirrored; RabbitMQ 4 has no mirrors."
        }
    }

    /// The drill that demonstrates this kind of loss (`warren drill run`).
    package var drill: Drill {
        switch self {
        case .commitHidesRefusal: .transactions
        case .noConfirms, .unroutableDropped, .unroutableReturned, .publishesRefused, .unboundExchange,
            .brokenAlternate, .shovelWithoutTarget,
            .forwardingUnconfirmed:
            .confirms
        case .transientExchange, .transientQueue, .transientMessages, .autoDeleteQueue, .queueExpiry, .readingPolicy,
            .driftedPolicy, .dropHead,
            .messageExpiry, .deadLetterMissing, .deadLetterUnroutable, .deadLetterCycle, .deadLetterUnsafe,
            .backlogDeleted, .brokenBinding, .selectorLost:
            .durability
        case .autoAck, .messagesDiscarded: .acks
        case .noPrefetch: .prefetch
        case .queueDown, .singleCopy, .twoNodes: .cluster
        case .deliveryLimit, .retryOutlivesMessage, .deadLetterAtMostOnce, .oneMember, .majorityAtRisk,
            .leadersOnOneNode:
            .quorum
        case .mirrorOutOfSync, .mirrorManualSync, .mirroredQueue: .mirrored
        }
    }
}
