/// How brokers differ. A product that a row does not name lacks the trait. Each row says where it is known from.
extension Trait {
    // MARK: What a queue does with a message

    /// The behaviour of its queues was measured, or read in its source code. A newer release gets the traits of the
    /// newest one, but a move there keeps a safety copy.
    /// - Source: docs/console/broker-differences.md
    package static let measuredQueues = Trait(
        rabbitMQ: .since(3, 10).before(4, 4), lavinMQ: .since(2, 0).before(2, 10), warren: .all)

    /// It has quorum queues. LavinMQ accepts the type, but creates a classic queue.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let quorumQueues = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// It has streams.
    /// - Source: docs/broker/clients.md
    package static let streams = Trait(rabbitMQ: .all, lavinMQ: .all, other: .all)

    /// A policy can mirror classic queues (`ha-mode`).
    /// - Source: docs/console/broker-differences.md
    package static let mirroredQueues = Trait(rabbitMQ: .before(4, 0), warren: .all)

    /// By default, even a mirror that lacks messages can become the leader.
    /// - Source: RabbitMQ, "Classic Queue Mirroring"
    package static let promotesUnsynchronisedMirrors = Trait(rabbitMQ: .all, other: .all)

    /// A classic queue can have a delivery limit too.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let classicDeliveryLimit = Trait(lavinMQ: .all)

    /// A quorum queue that sets no delivery limit has one of 20.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let defaultDeliveryLimit = Trait(rabbitMQ: .since(4, 0))

    /// Its quorum queues have the default delivery limit, or will get it with an upgrade.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let defaultDeliveryLimitNowOrLater = Trait(rabbitMQ: .all)

    /// A negative delivery limit acts like 0, so a message is dropped at its first return.
    /// - Source: measured on RabbitMQ 3.13.7
    package static let negativeLimitIsZero = Trait(rabbitMQ: .before(4, 0))

    /// A delivery limit of -1 is known to mean no limit.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let negativeLimitIsUnlimited = Trait(rabbitMQ: .since(4, 0), warren: .all)

    /// A `basic.nack` does not count towards the delivery limit.
    /// - Source: docs/console/broker-differences.md
    package static let uncountedRequeues = Trait(rabbitMQ: .since(4, 3))

    /// A dead letter keeps its delivery count.
    /// - Source: findings/dead-letter-arrives-over-limit.sh
    package static let deadLettersKeepDeliveryCount = Trait(rabbitMQ: .since(4, 3))

    /// With at-least-once dead-lettering, a message that would go round a cycle stays in its queue.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let keepsCyclingDeadLetters = Trait(rabbitMQ: .all)

    /// It ignores an `x-death` header that a publisher sends.
    /// - Source: docs/console/broker-differences.md
    package static let ignoresPublishedDeaths = Trait(rabbitMQ: .since(4, 0))

    /// A quorum queue can delay a message that was put back.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let delayedRetry = Trait(rabbitMQ: .since(4, 3))

    /// Every quorum queue delivers by priority.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let quorumPriorities = Trait(rabbitMQ: .since(4, 0))

    /// A higher priority in a quorum queue always comes first, also when the queue drops its head.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let strictQuorumPriorities = Trait(rabbitMQ: .since(4, 3))

    /// A policy's `overflow` wins over the argument in every queue, not only in a quorum queue.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let policyOverridesOverflow = Trait(lavinMQ: .all)

    /// A classic queue obeys `reject-publish-dlx`. LavinMQ accepts it, and drops its oldest messages.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let rejectPublishDLX = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// A classic queue applies a new limit before a new overflow mode.
    /// - Source: findings/policy-drops-before-it-refuses.sh
    package static let dropsBeforeRefusing = Trait(rabbitMQ: .all)

    /// The byte limit of a quorum queue counts the properties too.
    /// - Source: findings/quorum-queue-counts-headers.sh
    package static let byteLimitCountsProperties = Trait(rabbitMQ: .since(4, 3))

    /// A byte limit counts the properties, the exchange and the routing key too.
    /// - Source: LavinMQ 2.9's source code
    package static let byteLimitCountsEnvelope = Trait(lavinMQ: .all, other: .all)

    /// A classic queue ignores the timeout that the API shows for its consumers.
    /// - Source: findings/classic-queue-ignores-listed-timeout.sh
    package static let classicIgnoresConsumerTimeout = Trait(rabbitMQ: .since(4, 3))

    /// An auto-delete queue is deleted before it gets its last consumer's messages back.
    /// - Source: measured on RabbitMQ
    package static let autoDeletesBeforeRequeue = Trait(rabbitMQ: .all)

    /// A stream can be purged.
    /// - Source: docs/console/broker-differences.md
    package static let purgesStreams = Trait(lavinMQ: .all)

    /// A new binding also affects the exchanges that route to its exchange.
    /// - Source: LavinMQ 2.9's source code
    package static let bindingsAffectUpstreamExchanges = Trait(lavinMQ: .all)

    /// Its queues may hold AMQP 1.0 and MQTT messages, which lose fields when read over AMQP 0-9-1.
    /// - Source: RabbitMQ, "Inter-Protocol Property Conversions"
    package static let convertsOtherProtocols = Trait(rabbitMQ: .all)

    // MARK: Settings

    /// A user's routing keys can be restricted.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let topicPermissions = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// The connections and channels of a user can be limited.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let userLimits = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// A vhost can have a default queue type. RabbitMQ 3.10 accepts the field and ignores it.
    /// - Source: docs/console/broker-differences.md
    package static let defaultQueueType = Trait(rabbitMQ: .since(3, 11), warren: .all)

    /// Every vhost has a default queue type, even if none is reported.
    /// - Source: RabbitMQ, "Virtual Hosts"
    package static let alwaysHasDefaultQueueType = Trait(rabbitMQ: .since(4, 0))

    /// It adds the default type to a declaration, which then conflicts with an existing classic queue.
    /// - Source: RabbitMQ, "Virtual Hosts"
    package static let defaultTypeBreaksRedeclaring = Trait(rabbitMQ: .all)

    /// The description and the tags of a vhost can be changed. LavinMQ answers 204 and keeps the old ones.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let editableVhosts = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// Permissions call the default exchange `amq.default`.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let namesDefaultExchange = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// A policy's `apply-to` can name a queue type.
    /// - Source: RabbitMQ, "Policies"
    package static let policiesByQueueType = Trait(rabbitMQ: .since(3, 13), warren: .all)

    /// It follows ``PolicyTable/rabbitMQ4``.
    /// - Source: findings/policy-skips-type-of-queue.sh
    package static let revisedPolicyTable = Trait(rabbitMQ: .since(4, 0))

    /// It refuses a policy with `ha-mode`.
    /// - Source: docs/console/broker-differences.md
    package static let rejectsMirroringPolicies = Trait(rabbitMQ: .since(4, 0))

    /// It has no plugins, so it refuses other queue types and other components of parameters.
    /// - Source: docs/broker/clients.md
    package static let fixedFeatures = Trait(warren: .all)

    /// It hashes all passwords with MD5, and its definitions do not say so.
    /// - Source: RabbitMQ, "Credentials and Passwords"
    package static let onlyMD5Passwords = Trait(rabbitMQ: .since(1, 0).before(3, 6))

    /// `rabbitmqctl` and `rabbitmq-queues` manage it.
    /// - Source: RabbitMQ, "Command Line Tools"
    package static let rabbitMQTools = Trait(rabbitMQ: .all)

    // MARK: Shovels and federation

    /// It can have shovels and federation links.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let forwarders = Trait(rabbitMQ: .all, lavinMQ: .all)

    /// A shovel or a link can be restarted on request, which deletes a temporary queue of its own.
    /// - Source: RabbitMQ's HTTP API reference
    package static let restartableForwarders = Trait(rabbitMQ: .all)

    /// Listing shovels and links requires the `monitoring` tag. LavinMQ requires `policymaker` for shovels, and no tag
    /// for links.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let monitoringSeesForwarders = Trait(rabbitMQ: .all)

    // MARK: Clusters

    /// Each node is a process that answers for itself, and has its own release, feature flags and memory.
    /// - Source: RabbitMQ, "Clustering Guide"
    package static let independentNodes = Trait(rabbitMQ: .all)

    /// One node serves all queues, and is the only one listed. Its followers have no names, and a lost one is left out.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let singleLeader = Trait(lavinMQ: .all)

    /// It keeps its definitions in Mnesia, so both sides of a partition go on. RabbitMQ 4.0 to 4.2 may or may not.
    /// - Source: RabbitMQ, "Clustering and Network Partitions"
    package static let mnesia = Trait(rabbitMQ: .before(4, 0))

    /// A cluster keeps its definitions in a Raft log, so changing them takes a majority.
    /// - Source: RabbitMQ, "Metadata Store"
    package static let raftMetadata = Trait(rabbitMQ: .since(4, 3), warren: .all)

    /// Even a single node does, so a transient exchange survives its restart.
    /// - Source: findings/transient-exchange-survives-restart.sh
    package static let raftMetadataOnSingleNode = Trait(rabbitMQ: .since(4, 3))

    /// A node in a minority serves no requests at all.
    /// - Source: docs/broker/clusters.md
    package static let minorityServesNothing = Trait(warren: .all)

    /// The members of a quorum queue can be listed, added and removed.
    /// - Source: docs/console/broker-differences.md
    package static let memberChanges = Trait(rabbitMQ: .since(3, 13), warren: .all)

    /// It reports the members of a queue promptly, even while one of them is silent.
    /// - Source: measured on RabbitMQ
    package static let promptMemberStatus = Trait(rabbitMQ: .since(4, 3))

    /// It logs a line for each request for the members of a queue.
    /// - Source: measured on RabbitMQ
    package static let logsMemberStatus = Trait(rabbitMQ: .all)

    /// The leader of one quorum queue can be moved.
    /// - Source: docs/console/broker-differences.md
    package static let movesLeaders = Trait(warren: .all)

    /// The leaders of all quorum queues can be spread over the nodes.
    /// - Source: docs/console/broker-differences.md
    package static let spreadsLeaders = Trait(rabbitMQ: .all, warren: .all)

    /// Spreading the leaders also moves mirrored queues, by dropping their mirrors.
    /// - Source: RabbitMQ's `rabbit_mirror_queue_misc`
    package static let spreadingDropsMirrors = Trait(rabbitMQ: .before(4, 0))

    // MARK: Statistics

    /// Even the depth of a queue is as old as the last collection of statistics.
    /// - Source: docs/console/broker-differences.md
    package static let delayedStatistics = Trait(rabbitMQ: .all)

    /// All its figures are current.
    /// - Source: docs/broker/api.md
    package static let liveStatistics = Trait(warren: .all)

    /// It answers the requests of ``Surveying``, such as for the past counters of one object.
    /// - Source: RabbitMQ's HTTP API reference
    package static let keptCounters = Trait(rabbitMQ: .all)

    /// It leaves out the counter of an event that has never happened.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let omitsZeroCounters = Trait(rabbitMQ: .all)

    /// It counts the publishes and the unroutable messages of each vhost. LavinMQ's count of the latter stays 0.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let vhostCounters = Trait(rabbitMQ: .all)

    /// Its counters omit AMQP 1.0, MQTT and stream clients, and local shovels.
    /// - Source: measured on RabbitMQ 4.3.6
    package static let countsOnlyAMQP091 = Trait(rabbitMQ: .all)

    /// It counts the unroutable messages of each exchange.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let exchangesCountUnroutable = Trait(lavinMQ: .all)

    /// It counts direct replies as unroutable.
    /// - Source: findings/direct-replies-count-as-dropped.sh
    package static let countsRepliesAsDropped = Trait(rabbitMQ: .before(4, 2))

    /// It counts the messages of a delayed exchange as unroutable.
    /// - Source: the README of rabbitmq-delayed-message-exchange
    package static let countsDelayedAsDropped = Trait(rabbitMQ: .all)

    /// It counts frames of acks and nacks instead of confirmed publishes, and no unconfirmed ones.
    /// - Source: LavinMQ 2.9's source code
    package static let countsConfirmFrames = Trait(lavinMQ: .all)

    /// It reports how much of a queue's contents is persistent.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let countsPersistentBytes = Trait(rabbitMQ: .all, warren: .all, other: .all)

    /// Its list misses connections that are younger than some seconds.
    /// - Source: docs/console/broker-differences.md
    package static let listsConnectionsLate = Trait(rabbitMQ: .all)

    /// It lists the sessions and links of AMQP 1.0 clients.
    /// - Source: RabbitMQ's HTTP API reference
    package static let sessions = Trait(rabbitMQ: .since(4, 1))

    /// With a plugin, it lists the clients of the stream protocol.
    /// - Source: RabbitMQ, "Stream Plugin"
    package static let streamClients = Trait(rabbitMQ: .all)

    /// A health check tells every user of the alarms.
    /// - Source: RabbitMQ's HTTP API reference
    package static let alarmCheck = Trait(rabbitMQ: .all, warren: .all)

    /// It reports no alarms. While its disk is low, it closes each publishing channel with 406, and lists every
    /// connection in the state `flow`.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let lowDiskRefusesPublishes = Trait(lavinMQ: .all)

    // MARK: Requests

    /// A monitoring user sees every vhost, but its queues only with a permission there.
    /// - Source: docs/console/broker-differences.md
    package static let listsClosedVhosts = Trait(rabbitMQ: .all, warren: .all)

    /// It lists queues with `disable_stats` and `enable_queue_totals`.
    /// - Source: docs/console/broker-differences.md
    package static let queuesWithoutStatistics = Trait(rabbitMQ: .since(3, 10))

    /// Without Prometheus, the management API can count all queues cheaply enough.
    /// - Source: docs/console/costs.md
    package static let countsQueuesOverAPI = Trait(rabbitMQ: .all)

    /// A whole list with few `columns` is its cheapest answer.
    /// - Source: docs/console/costs.md
    package static let cheapColumns = Trait(warren: .all)

    /// Its queues can be sorted by type, which finds the streams.
    /// - Source: RabbitMQ's HTTP API reference
    package static let sortsQueuesByType = Trait(rabbitMQ: .all)

    /// By default, its name filter ignores the case of ASCII letters only.
    /// - Source: measured on RabbitMQ
    package static let asciiOnlyFilter = Trait(rabbitMQ: .all)

    /// Its name filter matches regular expressions against bytes.
    /// - Source: docs/broker/api.md
    package static let filtersBytes = Trait(warren: .all)

    /// Getting messages with `ack_requeue_true` deletes them, and `ack_requeue_false` is called `get`.
    /// - Source: LavinMQ 2.9's source code
    package static let ackRequeueDeletes = Trait(lavinMQ: .all)

    /// Its management port serves the Prometheus metrics too.
    /// - Source: LavinMQ 2.9's source code
    package static let metricsOnManagementPort = Trait(lavinMQ: .all)

    /// It does not escape the names in the labels of its metrics.
    /// - Source: measured on RabbitMQ 3.10.8
    package static let unescapedMetricLabels = Trait(rabbitMQ: .since(3, 10).before(3, 11))

    /// It may have the requests under `/api/warren`.
    /// - Source: docs/broker/api.md
    package static let warrenAPI = Trait(warren: .all)
}
