/// One queue: an item of `/api/queues`, or `/api/queues/VHOST/NAME` with its consumers.
///
/// A queue has only its name and no statistics if it was declared moments ago, or if its node is down. `nil` means "not
/// provided" and is shown as "–", whereas 0 is a value that the broker has reported.
///
/// Its properties are those of ``QueueFields``. They take a kilobyte, so they are stored on the heap, where pages,
/// table rows and recordings share one copy.
@dynamicMemberLookup
@usableFromInline package struct QueueInfo: Hashable, Sendable, Codable {
    @usableFromInline var storage: Indirect<QueueFields>

    package init(_ fields: QueueFields) { storage = Indirect(wrappedValue: fields) }

    /// A queue of which only the identity is known.
    package init(vhost: String, name: String) { self.init(QueueFields(vhost: vhost, name: name)) }

    /// - Throws: Unless the JSON is an object with vhost and name.
    @usableFromInline package init(from decoder: any Decoder) throws { self.init(try QueueFields(from: decoder)) }

    /// Writes the fields that are provided, under RabbitMQ's names.
    @usableFromInline package func encode(to encoder: any Encoder) throws { try fields.encode(to: encoder) }

    package var id: QueueID { QueueID(vhost: self.vhost, name: self.name) }

    /// A copy of all fields.
    package var fields: QueueFields { storage.wrappedValue }

    /// Forwards to ``QueueFields``. It is inlined, so that `queue.name` is a single read from memory. The key path
    /// `\QueueInfo.name` is much slower (Swift 6.3), so use a closure for long lists.
    @inlinable package subscript<Value>(dynamicMember field: WritableKeyPath<QueueFields, Value>) -> Value {
        @inline(__always) get { storage.box.value[keyPath: field] }
        @inline(__always) set { storage.wrappedValue[keyPath: field] = newValue }
    }
}

/// All that a broker reports of a queue.
@usableFromInline package struct QueueFields: Hashable, Sendable, Codable {
    package var vhost: String
    package var name: String
    /// "classic", "quorum", "stream" or a plugin's type; `nil` where the broker does not say.
    package var type: QueueType?
    package var durable: Bool?
    /// Whether it is deleted with its last consumer.
    package var autoDelete: Bool?
    /// Whether it belongs to one connection.
    package var exclusive: Bool?
    /// The connection that an exclusive queue belongs to. RabbitMQ reports it only when a single queue is requested.
    package var owner: Owner?
    /// Whether a plugin owns it, so that the broker refuses to delete it (RabbitMQ 4).
    package var isProtected: Bool?
    package var arguments: [String: JSONValue]
    /// The name of the policy that applies to the queue.
    package var policy: String?
    /// The operator policy that applies to it, in addition to `policy`.
    package var operatorPolicy: String?
    /// The combined settings of both policies; empty without a policy, and `nil` where the broker does not say.
    package var effectivePolicyDefinition: [String: JSONValue]?
    /// The queue's home node, or the node of its leader if the queue is replicated.
    package var node: String?
    /// "running", "idle", "flow", "down", "minority", "stopped" …
    package var state: String?
    /// Why LavinMQ has paused the queue: "operator" or "store_error".
    package var pausedReason: String?

    /// Ready plus unacknowledged messages. A quorum queue also counts its delayed messages and pending dead letters.
    package var messages: Int?
    package var messagesReady: Int?
    package var messagesUnacknowledged: Int?
    /// The total size of the message bodies, in bytes.
    package var messageBytes: Int?
    /// The part of `messageBytes` that a restart keeps: persistent messages in a durable queue.
    package var messageBytesPersistent: Int?
    /// The size of the bodies of the ready messages, bytes.
    package var messageBytesReady: Int?
    /// The size of the bodies of the unacknowledged messages, bytes.
    package var messageBytesUnacknowledged: Int?
    /// How quickly `messages` changes.
    package var messagesDetails: RateDetails?
    /// How quickly `messagesReady` changes.
    package var messagesReadyDetails: RateDetails?
    /// How quickly `messagesUnacknowledged` changes.
    package var messagesUnacknowledgedDetails: RateDetails?
    /// The number of consumers.
    package var consumers: Int?
    /// Memory of the queue's process, bytes.
    package var memory: Int?
    /// The fraction of time in which the queue could deliver to its consumers immediately, 0 to 1.
    package var consumerUtilisation: Double?
    /// Its counters and rates; `nil` where statistics were not asked for or never came.
    package var messageStats: MessageStats?
    /// When the queue became idle, in the broker's own time format.
    package var idleSince: String?
    /// The timestamp that the publisher gave to the first message of a classic queue, in seconds since 1970.
    package var headMessageTimestamp: Int?

    /// The node of the leader (quorum queues and streams).
    package var leader: String?
    /// The nodes that hold a replica.
    package var members: [String]?
    /// The members that are up.
    package var online: [String]?
    /// The mirrors of a mirrored classic queue (3.x).
    package var mirrors: [String]?
    package var synchronisedMirrors: [String]?

    /// How many times a message in a quorum queue may be requeued before it is dropped or dead-lettered (RabbitMQ 4,
    /// Warren). A negative value means no limit.
    package var deliveryLimit: Int?
    /// Which requeued messages a quorum queue delays before it redelivers them. RabbitMQ 4.3 reports this as text, such
    /// as "disabled" or "all (min: 1000ms, max: 30000ms)".
    package var delayedRetry: String?
    /// Messages that wait for a delayed retry, or for the time that their publisher has set (RabbitMQ 4.4). They count in
    /// `messages`, but are neither ready nor unacknowledged.
    package var messagesDelayed: Int?
    /// When the first and the last delayed message become ready, milliseconds since 1970.
    package var nextDelayedAt, lastDelayedAt: Int?
    /// How many of the ready messages were delivered before and then requeued. They are delivered first.
    package var messagesReturned: Int?
    /// Dead letters that a quorum queue keeps until their target queues confirm them (`at-least-once`). They count in
    /// `messages`, but are neither ready nor unacknowledged.
    package var messagesDeadLettered: Int?
    /// The number of ready messages of each priority in a quorum queue. Requeued messages are not included.
    package var messagesByPriority: [String: Int]?

    /// The tag of the one consumer that gets deliveries, in a queue with `x-single-active-consumer`.
    package var singleActiveConsumerTag: String?
    /// Its consumers. The broker includes them only when a single queue is requested.
    package var consumerDetails: [ConsumerInfo]?

    /// The connection of an exclusive queue.
    package struct Owner: Hashable, Sendable, Codable {
        package var name: String

        package init(name: String) { self.name = name }
    }

    init(vhost: String, name: String) {
        self.vhost = vhost
        self.name = name
        arguments = [:]
    }

    enum CodingKeys: String, CodingKey {
        case vhost, name, type, durable, exclusive, arguments, policy, node, state, messages, consumers, memory
        case leader, members, online
        case autoDelete = "auto_delete"
        case owner = "owner_pid_details"
        case isProtected = "internal"
        case messagesReady = "messages_ready"
        case messagesUnacknowledged = "messages_unacknowledged"
        case messageBytes = "message_bytes"
        case messageBytesPersistent = "message_bytes_persistent"
        case messageBytesReady = "message_bytes_ready"
        case messageBytesUnacknowledged = "message_bytes_unacknowledged"
        case messagesDetails = "messages_details"
        case messagesReadyDetails = "messages_ready_details"
        case messagesUnacknowledgedDetails = "messages_unacknowledged_details"
        case consumerUtilisation = "consumer_utilisation"
        case effectivePolicyDefinition = "effective_policy_definition"
        case operatorPolicy = "operator_policy"
        case deliveryLimit = "delivery_limit"
        case delayedRetry = "delayed_retry"
        case messagesDelayed = "messages_delayed"
        case nextDelayedAt = "next_delayed_at"
        case lastDelayedAt = "last_delayed_at"
        case messagesReturned = "messages_ready_returned"
        case messagesDeadLettered = "messages_dlx"
        case messagesByPriority = "messages_by_priority"
        case messageStats = "message_stats"
        case idleSince = "idle_since"
        case pausedReason = "paused_reason"
        case headMessageTimestamp = "head_message_timestamp"
        case mirrors = "slave_nodes"
        case synchronisedMirrors = "synchronised_slave_nodes"
        case singleActiveConsumerTag = "single_active_consumer_tag"
        case consumerDetails = "consumer_details"
    }

    /// - Throws: Unless the JSON is an object with vhost and name.
    @usableFromInline package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        vhost = try container.decode(String.self, forKey: .vhost)
        name = try container.decode(String.self, forKey: .name)
        arguments = container.table(.arguments)
        type = (container.text(.type) ?? arguments["x-queue-type"]?.stringValue).map(QueueType.init(rawValue:))
        durable = container.lenient(.durable)
        autoDelete = container.lenient(.autoDelete)
        exclusive = container.lenient(.exclusive)
        owner = container.lenient(.owner)
        isProtected = container.lenient(.isProtected)
        policy = container.text(.policy)
        operatorPolicy = container.text(.operatorPolicy)
        effectivePolicyDefinition = container.lenient(.effectivePolicyDefinition)
        node = container.word(.node)
        state = container.text(.state)
        pausedReason = container.text(.pausedReason)
        messages = container.count(.messages)
        messagesReady = container.count(.messagesReady)
        messagesUnacknowledged = container.count(.messagesUnacknowledged)
        messageBytes = container.count(.messageBytes)
        messageBytesPersistent = container.count(.messageBytesPersistent)
        messageBytesReady = container.count(.messageBytesReady)
        messageBytesUnacknowledged = container.count(.messageBytesUnacknowledged)
        messagesDetails = container.lenient(.messagesDetails)
        messagesReadyDetails = container.lenient(.messagesReadyDetails)
        messagesUnacknowledgedDetails = container.lenient(.messagesUnacknowledgedDetails)
        consumers = container.count(.consumers)
        memory = container.count(.memory)
        // RabbitMQ reports 0 for a queue without consumers, which would wrongly suggest that they are always busy.
        consumerUtilisation = consumers == 0 ? nil : container.lenient(.consumerUtilisation)
        messageStats = container.lenient(.messageStats)
        idleSince = container.text(.idleSince)
        headMessageTimestamp = container.lenient(.headMessageTimestamp)
        deliveryLimit = container.count(.deliveryLimit)
        // A negative number means no limit, as in the queue's arguments.
        if deliveryLimit == nil, container.text(.deliveryLimit) == "unlimited" { deliveryLimit = -1 }
        delayedRetry = container.text(.delayedRetry)
        messagesDelayed = container.count(.messagesDelayed)
        nextDelayedAt = container.count(.nextDelayedAt)
        lastDelayedAt = container.count(.lastDelayedAt)
        messagesReturned = container.count(.messagesReturned)
        messagesDeadLettered = container.count(.messagesDeadLettered)
        messagesByPriority = container.lenient(.messagesByPriority)
        leader = container.word(.leader)
        members = container.lenient(.members)
        online = container.lenient(.online)
        mirrors = container.lenient(.mirrors)
        synchronisedMirrors = container.lenient(.synchronisedMirrors)
        singleActiveConsumerTag = container.text(.singleActiveConsumerTag)
        consumerDetails = container.lenient(.consumerDetails)
        consumerDetails = consumerDetails?.map { $0.corrected(activeTag: singleActiveConsumerTag) }
    }
}

extension QueueInfo {
    /// The number of messages that are neither ready nor unacked: a quorum queue's delayed messages and dead letters.
    /// It is computed from the total, ready and unacked counts, because every queue listing has those.
    package var heldBack: Int {
        guard self.type == .quorum || self.type == nil, let total = self.messages, let ready = self.messagesReady,
            let unacked = self.messagesUnacknowledged
        else { return 0 }
        let notReady = max(0, max(0, total) - max(0, ready))
        return max(0, notReady - max(0, unacked))
    }

    /// The word for its delayed messages: "scheduled" if the queue delays no retries, so that a client has set their time.
    package var delayAdjective: String { self.delayedRetry == "disabled" ? "scheduled" : "delayed" }

    /// Whether its state lets it serve clients. A queue without a state counts as serving.
    package var isServing: Bool {
        guard let state = self.state else { return true }
        return ["running", "idle", "flow", "syncing", "live"].contains(state)
    }
}

extension QueueID {
    private static let retryPrefix = "amq.retry-"

    /// Whether LavinMQ keeps messages in this queue until they are due: those of a delayed exchange, or the retries of a
    /// queue. No broker lets a client declare such a name.
    package var isInternalDelayQueue: Bool { name.hasPrefix("amq.delayed") || retriedQueue != nil }

    /// The queue in which LavinMQ would keep the retries of this one.
    package var internalRetryQueue: QueueID { QueueID(vhost: vhost, name: Self.retryPrefix + name) }

    /// The queue whose ``internalRetryQueue`` this is; nil for any other queue.
    package var retriedQueue: QueueID? {
        guard name.hasPrefix(Self.retryPrefix) else { return nil }
        return QueueID(vhost: vhost, name: String(name.dropFirst(Self.retryPrefix.count)))
    }
}
