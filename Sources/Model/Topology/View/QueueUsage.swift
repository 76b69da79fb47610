package import WarrenManagementModel

/// What a queue is for.
package enum QueueRole: String, Sendable, Codable {
    /// Consumers are meant to take its messages.
    case work
    /// Messages wait until they expire, and are then dead-lettered to where they are needed.
    case delay
    /// Failed messages wait for a person.
    case deadLetters
    /// It keeps the most recent events for a monitor, or copies of the messages that a consumed queue also gets.
    case buffer
    /// It keeps the messages of an MQTT client that is not connected.
    case session

    /// The role that a name suggests, such as that of `orders.backoff`; nil if it suggests none.
    package init?(suggestedBy name: String) {
        if FrameworkProfile.Purpose.errorQueue.matches(name) {
            self = .deadLetters
        } else if FrameworkProfile.Purpose.delayQueue.matches(name) {
            self = .delay
        } else {
            return nil
        }
    }
}

/// What has been seen of a queue: in one reading (``ViewedQueue``), or over time by the diagnosis. The conclusions are
/// the same for both. What was seen outranks a name.
package protocol QueueUsage {
    var id: QueueID { get }
    var rules: QueueRules { get }
    /// The queues that its dead letters may reach, and those whose dead letters may reach it.
    var deadLetterTargets: [Self] { get }
    var deadLetterSources: [Self] { get }

    var hasConsumers: Bool { get }
    /// Whether a consumer was ever seen.
    var hadConsumers: Bool { get }
    /// Whether it had a consumer or an acknowledgement, which may also come from a person who moved messages.
    var wasConsumed: Bool { get }
    var wasPublishedTo: Bool { get }
    /// Whether an application consumes it, or polls it again and again.
    var isReadByApplication: Bool { get }
    /// Whether messages have left it without a delivery.
    var hasLostUnreadMessages: Bool { get }
    /// Nil if they were not read.
    var listedConsumers: [ConsumerInfo]? { get }
    /// Whether its messages are taken with `basic.get` alone.
    var isOnlyPolled: Bool { get }
}

extension QueueUsage {
    /// What the queue is for. Only a history can tell a ``QueueRole/buffer`` from a work queue.
    package var evidentRole: QueueRole {
        if hasConsumers { return .work }
        if QueueInfo(vhost: id.vhost, name: id.name).mqttClient != nil { return .session }
        if onlyDelays { return .delay }
        let getsFailures = !failingSources.isEmpty
        // If an application reads a queue that gets no failures, a name such as `error-reports` is a coincidence.
        if QueueRole(suggestedBy: id.name) == .deadLetters, getsFailures || !isReadByApplication { return .deadLetters }
        let isFedByPublishers = wasConsumed && wasPublishedTo
        return getsFailures && !isFedByPublishers ? .deadLetters : .work
    }

    /// The queues that send their failed messages here.
    package var failingSources: [Self] { deadLetterSources.filter { !$0.onlyDelays && $0.id != id } }

    /// Whether the queue has no consumer, and its messages are meant to expire and be dead-lettered.
    package var onlyDelays: Bool {
        guard rules.deadLetterExchange != nil, !hasConsumers else { return false }
        if QueueRole(suggestedBy: id.name) == .delay { return !hadConsumers }
        if wasConsumed { return false }
        let targets = deadLetterTargets
        let feedsErrorQueue = targets.contains {
            !$0.hasConsumers && QueueRole(suggestedBy: $0.id.name) == .deadLetters
        }
        if feedsErrorQueue { return false }
        // Without a TTL and a length limit, messages that leave undelivered must have their own expiration.
        let messagesExpire = hasLostUnreadMessages && !rules.limitsLength
        return rules.messageTTL != nil || messagesExpire || targets.contains(where: \.hasConsumers)
    }

    /// Whether the broker's counters include every delivery of the queue now.
    package var areDeliveriesCounted: Bool {
        let consumers = listedConsumers ?? []
        let areConsumersKnown = !hasConsumers || !consumers.isEmpty || isOnlyPolled
        return rules.type != .stream && areConsumersKnown && consumers.allSatisfy(\.isCounted)
    }
}

extension ConsumerInfo {
    /// Whether it is on a channel of AMQP 0-9-1. RabbitMQ counts no other deliveries.
    package var isCounted: Bool { channelDetails?.number != nil }
}
