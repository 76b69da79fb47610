/// One channel: an item of `/api/channels`, or `/api/channels/NAME` with its consumers.
package struct ChannelInfo: Hashable, Sendable, Codable {
    /// The name has the form "HOST:PORT -> HOST:PORT (NUMBER)".
    package var name: String
    /// The channel's number within its connection.
    package var number: Int?
    /// The vhost of its connection.
    package var vhost: String?
    /// The user of its connection.
    package var user: String?
    package var node: String?
    /// "running", "idle", "flow", "closing" …
    package var state: String?
    /// Whether the channel is in confirm mode (`confirm.select`).
    package var confirm: Bool?
    package var transactional: Bool?
    package var consumerCount: Int?
    /// The prefetch of consumers that start from now on; 0 means without limit.
    package var prefetchCount: Int?
    /// The prefetch of all its consumers together; 0 means without limit.
    package var globalPrefetchCount: Int?
    package var messagesUnacknowledged: Int?
    package var messagesUnconfirmed: Int?
    /// Publishes of the open transaction.
    package var messagesUncommitted: Int?
    /// Acknowledgements of the open transaction.
    package var acksUncommitted: Int?
    /// When the channel became idle, in the broker's own time format.
    package var idleSince: String?
    package var messageStats: MessageStats?
    package var connectionDetails: ChannelDetails?
    /// Its consumers. The broker includes them only when a single channel is requested.
    package var consumerDetails: [ConsumerInfo]?

    /// A channel of which only the name is known.
    package init(name: String) { self.name = name }

    enum CodingKeys: String, CodingKey {
        case name, number, vhost, user, node, state, confirm, transactional
        case consumerCount = "consumer_count"
        case prefetchCount = "prefetch_count"
        case globalPrefetchCount = "global_prefetch_count"
        case messagesUnacknowledged = "messages_unacknowledged"
        case messagesUnconfirmed = "messages_unconfirmed"
        case messagesUncommitted = "messages_uncommitted"
        case acksUncommitted = "acks_uncommitted"
        case idleSince = "idle_since"
        case messageStats = "message_stats"
        case connectionDetails = "connection_details"
        case consumerDetails = "consumer_details"
    }

    /// - Throws: Unless the JSON is an object with the name.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        number = container.count(.number)
        vhost = container.text(.vhost)
        node = container.text(.node)
        state = container.text(.state)
        confirm = container.lenient(.confirm)
        transactional = container.lenient(.transactional)
        consumerCount = container.count(.consumerCount)
        prefetchCount = container.count(.prefetchCount)
        globalPrefetchCount = container.count(.globalPrefetchCount)
        messagesUnacknowledged = container.count(.messagesUnacknowledged)
        messagesUnconfirmed = container.count(.messagesUnconfirmed)
        messagesUncommitted = container.count(.messagesUncommitted)
        acksUncommitted = container.count(.acksUncommitted)
        idleSince = container.text(.idleSince)
        messageStats = container.lenient(.messageStats)
        connectionDetails = container.lenient(.connectionDetails)
        // A shovel or a federation link inside the broker has no peer host, and reports "none" as its user, which
        // `word` turns into nil. For other clients, "none" could be a real user, so `text` keeps it.
        user = connectionDetails?.peerHost == nil ? container.word(.user) : container.text(.user)
        consumerDetails = container.lenient(.consumerDetails)
    }
}

/// No broker counts nacks, so they are inferred from the publishes that are neither confirmed nor waiting for a confirm.
extension ChannelInfo {
    /// Whether the counters clearly show that the channel has had a nack since it was opened.
    package var hasHadRefusals: Bool {
        guard confirm == true, let publish = messageStats?.publish, let confirms = messageStats?.confirm,
            let waitingCount = messagesUnconfirmed
        else { return false }
        // In RabbitMQ 4.3.6 the publish counter can run ahead of the confirmed and waiting counts. So allow a
        // difference of one second's worth of publishes, and at least 1.
        return Double(publish.value) - Double(confirms.value) > Double(waitingCount) + max(1, publish.rate ?? 0)
    }

    /// An estimate of the publishes per second that get a nack; nil unless both the counters and the rates show some.
    package var refusedRate: Double? {
        guard hasHadRefusals, let publishRate = messageStats?.publish?.rate,
            let confirmRate = messageStats?.confirm?.rate
        else { return nil }
        // More than a tenth of the publishes must be unaccounted for.
        let unexplainedRate = publishRate - confirmRate - Double(messagesUnconfirmed ?? 0)
        return unexplainedRate > publishRate / 10 ? publishRate - confirmRate : nil
    }
}
