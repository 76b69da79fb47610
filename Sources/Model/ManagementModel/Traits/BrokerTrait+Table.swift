/// How brokers differ. A product that a row does not name lacks the trait. Each row says where it is known from.
///
/// `differences.py` and `differences_amqp.py` are in Tests/EndToEnd/Integration/behaviours. The README.md there has
/// their results on each release, which the tests check against real brokers.
extension BrokerTrait {
    // MARK: What a queue does with a message

    /// The behaviour of its queues was measured, or read in its source code. A newer release gets the traits of the
    /// newest one, but a move there keeps a safety copy.
    /// - Source: measured on RabbitMQ 3.10, 3.13, 4.0, 4.2, 4.3 and 4.4.2, and read in LavinMQ 2.9's source code
    package static let measuredQueues = BrokerTrait(
        rabbitMQ: .since(3, 10).before(4, 5), lavinMQ: .since(2, 0).before(2, 10), warren: .all)

    /// It has quorum queues. LavinMQ accepts the type, but creates a classic queue.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let quorumQueues = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// A transaction is atomic across queues and crashes.
    /// - Source: Tests/Broker/EngineTests/Store/DurableTransactionTests.swift
    package static let atomicTransactions = BrokerTrait(warren: .all)

    /// Its documentation says that transactions are not atomic.
    /// - Source: RabbitMQ, "Broker Semantics"
    package static let disclaimsAtomicTransactions = BrokerTrait(rabbitMQ: .all)

    /// A declaration is on the disk when it is answered, so a crash may follow at once.
    /// - Source: Tests/Broker/EngineTests/Store/DurabilityTests.swift
    package static let syncsDeclarations = BrokerTrait(warren: .all)

    /// It has streams.
    /// - Source: RabbitMQ, "Streams"; LavinMQ 2.9's source code; for Warren, `QueueArguments.checkType`
    package static let streams = BrokerTrait(rabbitMQ: .all, lavinMQ: .all, other: .all)

    /// A policy can mirror classic queues (`ha-mode`).
    /// - Source: `mirroring_policy` in differences.py, and Tests/Broker/EngineTests/Mirroring
    package static let mirroredQueues = BrokerTrait(rabbitMQ: .before(4, 0), warren: .all)

    /// By default, even a mirror that lacks messages can become the leader.
    /// - Source: RabbitMQ, "Classic Queue Mirroring"
    package static let promotesUnsynchronisedMirrors = BrokerTrait(rabbitMQ: .all, other: .all)

    /// A classic queue can have a delivery limit too.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let classicDeliveryLimit = BrokerTrait(lavinMQ: .all)

    /// A quorum queue that sets no delivery limit has one of 20.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let defaultDeliveryLimit = BrokerTrait(rabbitMQ: .since(4, 0))

    /// Its quorum queues have the default delivery limit, or will get it with an upgrade.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let defaultDeliveryLimitNowOrLater = BrokerTrait(rabbitMQ: .all)

    /// A negative delivery limit acts like 0, so a message is dropped at its first return.
    /// - Source: measured on RabbitMQ 3.13.7
    package static let negativeLimitIsZero = BrokerTrait(rabbitMQ: .before(4, 0))

    /// A delivery limit of -1 is known to mean no limit.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let negativeLimitIsUnlimited = BrokerTrait(rabbitMQ: .since(4, 0), warren: .all)

    /// It sometimes does not count the last deliveries and acks of a channel that closes.
    /// - Source: observed on RabbitMQ; no test or finding reproduces it
    package static let missesAcksOfClosedChannels = BrokerTrait(rabbitMQ: .all)

    /// A `basic.nack` does not count towards the delivery limit.
    /// - Source: `counted_nack` in differences_amqp.py
    package static let uncountedRequeues = BrokerTrait(rabbitMQ: .since(4, 3))

    /// A dead letter keeps its delivery count.
    /// - Source: docs/findings/dead-letter-arrives-over-limit.sh
    package static let deadLettersKeepDeliveryCount = BrokerTrait(rabbitMQ: .since(4, 3))

    /// With at-least-once dead-lettering, a message that would go round a cycle stays in its queue.
    /// - Source: RabbitMQ's `rabbit_fifo_dlx_worker`
    package static let keepsCyclingDeadLetters = BrokerTrait(rabbitMQ: .all)

    /// It ignores an `x-death` header that a publisher sends.
    /// - Source: RabbitMQ 4.0's release notes
    package static let ignoresPublishedDeaths = BrokerTrait(rabbitMQ: .since(4, 0))

    /// A quorum queue can delay a message that was put back.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let delayedRetry = BrokerTrait(rabbitMQ: .since(4, 3))

    /// A publisher can schedule a message in any quorum queue, with the header `x-opt-delivery-time`.
    /// - Source: the recorded answers of a development build of RabbitMQ 4.4
    package static let scheduledMessages = BrokerTrait(rabbitMQ: .since(4, 4))

    /// A purge also deletes the delayed messages and the dead letters that a quorum queue keeps.
    /// - Source: docs/findings/purge-deletes-kept-dead-letters.sh, and measured on RabbitMQ 4.3.6
    package static let purgesHeldMessages = BrokerTrait(rabbitMQ: .since(4, 3))

    /// Delayed messages count towards a length limit, and the queue drops ready ones in their place.
    /// - Source: docs/findings/delayed-messages-push-out-ready-ones.sh
    package static let limitCountsDelayed = BrokerTrait(rabbitMQ: .since(4, 3))

    /// A `drop-head` limit drops delayed messages too, once no ready ones are left.
    /// - Source: measured on RabbitMQ 4.4.2
    package static let limitDropsDelayed = BrokerTrait(rabbitMQ: .since(4, 4))

    /// It closes a connection that has 32 MiB of unsent replies to `basic.get`.
    /// - Source: measured on RabbitMQ 4.4.2
    package static let limitsPendingGets = BrokerTrait(rabbitMQ: .since(4, 4))

    /// A channel holds back acks and requeues while its quorum queue is slow to commit, and discards them if it is closed.
    /// - Source: docs/findings/close-discards-nacks.sh
    package static let holdsBackSettlements = BrokerTrait(rabbitMQ: .all)

    /// When a node is silent for three seconds, the others requeue what its clients hold, and ignore their later acks.
    /// - Source: Tests/Broker/EngineTests/Quorum/QuorumOriginTests.swift and
    ///   Tests/Broker/RaftTests/PeerMonitorTests.swift
    package static let requeuesForSilentNode = BrokerTrait(warren: .all)

    /// Every quorum queue delivers by priority.
    /// - Source: RabbitMQ, "Quorum Queues"
    package static let quorumPriorities = BrokerTrait(rabbitMQ: .since(4, 0))

    /// A higher priority in a quorum queue always comes first, also when the queue drops its head.
    /// - Source: measured on RabbitMQ 4.3.6
    package static let strictQuorumPriorities = BrokerTrait(rabbitMQ: .since(4, 3))

    /// A policy's `overflow` wins over the argument in every queue, not only in a quorum queue.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let policyOverridesOverflow = BrokerTrait(lavinMQ: .all)

    /// A policy's `expires` wins over a quorum queue's argument, even if it is larger.
    /// - Source: RabbitMQ 3.13's `rabbit_quorum_queue`
    package static let policyOverridesExpiry = BrokerTrait(rabbitMQ: .before(4, 0))

    /// It refuses a message with more than 64 keys in `CC`, or in `BCC`.
    /// - Source: the source code of RabbitMQ 4.3.8 and 4.4.1
    package static let limitsExtraKeys = BrokerTrait(rabbitMQ: .since(4, 3, 8).andSince(4, 4, 1))

    /// A queue with `x-delayed-retry-min` keeps its retries in `amq.retry-NAME`, which a purge empties too.
    /// - Source: LavinMQ, "Automatic Retries"
    package static let internalRetryQueues = BrokerTrait(lavinMQ: .since(2, 11))

    /// A policy's retention wins over a stream's argument, whether it is larger or smaller.
    /// - Source: docs/findings/policy-lifts-stream-retention.sh
    package static let policyOverridesRetention = BrokerTrait(rabbitMQ: .all)

    /// A message gets its expiry when it enters a queue, so a new TTL does not apply to the backlog.
    /// - Source: docs/findings/new-ttl-spares-backlog.sh
    package static let expiryIsSetOnArrival = BrokerTrait(rabbitMQ: .all, warren: .all)

    /// When at-least-once dead-lettering ends for any reason, the dead letters that wait are deleted.
    /// - Source: docs/findings/unrelated-policy-deletes-dead-letters.sh
    package static let dropsWaitingDeadLetters = BrokerTrait(rabbitMQ: .all, other: .all)

    /// A commit succeeds although a full quorum queue has refused its messages.
    /// - Source: docs/findings/commit-succeeds-on-full-quorum-queue.sh
    package static let commitHidesRefusals = BrokerTrait(rabbitMQ: .all, other: .all)

    /// A classic queue obeys `reject-publish-dlx`. LavinMQ accepts it, and drops its oldest messages.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let rejectPublishDLX = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// A classic queue applies a new limit before a new overflow mode.
    /// - Source: docs/findings/policy-drops-before-it-refuses.sh
    package static let dropsBeforeRefusing = BrokerTrait(rabbitMQ: .all)

    /// The byte limit of a quorum queue counts the properties too.
    /// - Source: docs/findings/quorum-queue-counts-headers.sh
    package static let byteLimitCountsProperties = BrokerTrait(rabbitMQ: .since(4, 3))

    /// A byte limit counts the properties, the exchange and the routing key too.
    /// - Source: LavinMQ 2.9's source code
    package static let byteLimitCountsEnvelope = BrokerTrait(lavinMQ: .all, other: .all)

    /// A classic queue ignores the timeout that the API shows for its consumers.
    /// - Source: docs/findings/classic-queue-ignores-listed-timeout.sh
    package static let classicIgnoresConsumerTimeout = BrokerTrait(rabbitMQ: .since(4, 3))

    /// An auto-delete queue is deleted before it gets its last consumer's messages back.
    /// - Source: RabbitMQ's `rabbit_amqqueue_process`
    package static let autoDeletesBeforeRequeue = BrokerTrait(rabbitMQ: .all)

    /// A stream can be purged.
    /// - Source: LavinMQ 2.9's source code; for RabbitMQ, `stream_purge` in differences.py
    package static let purgesStreams = BrokerTrait(lavinMQ: .all)

    /// A new binding also affects the exchanges that route to its exchange.
    /// - Source: LavinMQ 2.9's source code
    package static let bindingsAffectUpstreamExchanges = BrokerTrait(lavinMQ: .all)

    /// Its queues may hold AMQP 1.0 and MQTT messages, which lose fields when read over AMQP 0-9-1.
    /// - Source: RabbitMQ, "Inter-Protocol Property Conversions"
    package static let convertsOtherProtocols = BrokerTrait(rabbitMQ: .all)

    // MARK: Settings

    /// A user's routing keys can be restricted.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let topicPermissions = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// Changing or clearing a permission or a topic permission closes the user's connections to that vhost.
    /// - Source: measured on RabbitMQ 4.4.2, and read in the source code of 4.3.9
    package static let permissionsCloseConnections = BrokerTrait(rabbitMQ: .since(4, 3, 9).andSince(4, 4, 2))

    /// The connections and channels of a user can be limited.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let userLimits = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// A vhost can have a default queue type. RabbitMQ 3.10 accepts the field and ignores it.
    /// - Source: `default_type` in differences.py
    package static let defaultQueueType = BrokerTrait(rabbitMQ: .since(3, 11), warren: .all)

    /// Every vhost has a default queue type, even if none is reported.
    /// - Source: RabbitMQ, "Virtual Hosts"
    package static let alwaysHasDefaultQueueType = BrokerTrait(rabbitMQ: .since(4, 0))

    /// It adds the default type to a declaration, which then conflicts with an existing classic queue.
    /// - Source: measured on RabbitMQ 3.13.7
    package static let defaultTypeBreaksRedeclaring = BrokerTrait(rabbitMQ: .all)

    /// A vhost can be protected from deletion over the management API.
    /// - Source: observed on RabbitMQ 4.2.5 and 4.3.6; 4.0.5 lacks the path
    package static let deletionProtection = BrokerTrait(rabbitMQ: .since(4, 1))

    /// The description and the tags of a vhost can be changed. LavinMQ answers 204 and keeps the old ones.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let editableVhosts = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// Permissions call the default exchange `amq.default`.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let namesDefaultExchange = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// A policy's `apply-to` can name a queue type.
    /// - Source: RabbitMQ 3.12.0's release notes
    package static let policiesByQueueType = BrokerTrait(rabbitMQ: .since(3, 12), warren: .all)

    /// It follows ``PolicyTable/rabbitMQ4``.
    /// - Source: observed on RabbitMQ 3.10, 4.0 and 4.3
    package static let revisedPolicyTable = BrokerTrait(rabbitMQ: .since(4, 0))

    /// It refuses a policy with `ha-mode`.
    /// - Source: `mirroring_policy` in differences.py
    package static let rejectsMirroringPolicies = BrokerTrait(rabbitMQ: .since(4, 0))

    /// It has no plugins, so it refuses other queue types and other components of parameters.
    /// - Source: `QueueArguments.checkType` and `ManagementAPI.findParameters`
    package static let fixedFeatures = BrokerTrait(warren: .all)

    /// It hashes all passwords with MD5, and its definitions do not say so.
    /// - Source: RabbitMQ, "Credentials and Passwords"
    package static let onlyMD5Passwords = BrokerTrait(rabbitMQ: .since(1, 0).before(3, 6))

    /// `rabbitmqctl` and `rabbitmq-queues` manage it.
    /// - Source: RabbitMQ, "Command Line Tools"
    package static let rabbitMQTools = BrokerTrait(rabbitMQ: .all)

    // MARK: Shovels and federation

    /// It can have shovels and federation links.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let forwarders = BrokerTrait(rabbitMQ: .all, lavinMQ: .all)

    /// A shovel or a link can be restarted on request, which may delete its backlog.
    /// - Source: Tests/EndToEnd/ConsoleEndToEndTests/PluginPanelsTests.swift shows the restart
    package static let restartableForwarders = BrokerTrait(rabbitMQ: .all)

    /// Only an administrator may start a shovel whose URI has no password.
    /// - Source: the release notes of RabbitMQ 4.3.8 and 4.4.1
    package static let shovelsNeedPasswords = BrokerTrait(rabbitMQ: .since(4, 3, 8).andSince(4, 4, 1))

    /// Listing shovels and links requires the `monitoring` tag. LavinMQ requires `policymaker` for shovels, and no tag
    /// for links.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let monitoringSeesForwarders = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    // MARK: Clusters

    /// Each node is a process that answers for itself, and has its own release, feature flags and memory.
    /// - Source: RabbitMQ, "Clustering Guide"
    package static let independentNodes = BrokerTrait(rabbitMQ: .all)

    /// One node serves all queues, and is the only one listed. Its followers have no names, and a lost one is left out.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let singleLeader = BrokerTrait(lavinMQ: .all)

    /// It keeps its definitions in Mnesia, so both sides of a partition go on. RabbitMQ 4.0 to 4.2 may or may not.
    /// - Source: RabbitMQ, "Clustering and Network Partitions"
    package static let mnesia = BrokerTrait(rabbitMQ: .before(4, 0))

    /// A cluster keeps its definitions in a Raft log, so changing them takes a majority.
    /// - Source: RabbitMQ, "Metadata Store"
    package static let raftMetadata = BrokerTrait(rabbitMQ: .since(4, 3), warren: .all)

    /// Even a single node does, so a transient exchange survives its restart.
    /// - Source: docs/findings/transient-exchange-survives-restart.sh
    package static let raftMetadataOnSingleNode = BrokerTrait(rabbitMQ: .since(4, 3))

    /// It may keep its definitions in Khepri, where a restart loses the selectors of JMS topic exchanges.
    /// - Source: docs/findings/jms-selector-lost-on-restart.sh
    package static let mayLoseSelectors = BrokerTrait(rabbitMQ: .since(4, 0))

    /// A node in a minority serves no clients.
    /// - Source: Tests/Broker/EngineTests/Cluster/MinorityTests.swift
    package static let minorityServesNothing = BrokerTrait(warren: .all)

    /// The members of a quorum queue can be listed, added and removed.
    /// - Source: `members` in differences.py, and Tests/Broker/AMQPServerTests/Cluster/QueueElsewhereTests.swift
    package static let memberChanges = BrokerTrait(rabbitMQ: .since(3, 13), warren: .all)

    /// It reports the members of a queue promptly, even while one of them is silent.
    /// - Source: measured on RabbitMQ 4.2.5 and 4.3.6
    package static let promptMemberStatus = BrokerTrait(rabbitMQ: .since(4, 3))

    /// A quorum queue keeps the deliveries of a consumer whose node is gone until `consumer-disconnected-timeout`.
    /// - Source: measured on RabbitMQ 4.2.5 and 4.3.6
    package static let awaitsDisconnectedConsumers = BrokerTrait(rabbitMQ: .since(4, 3))

    /// Its metrics count messages by queue and by exchange, and not only by channel.
    /// - Source: measured on RabbitMQ 3.13.7, 4.0.5 and 4.3.6
    package static let metricsByQueue = BrokerTrait(rabbitMQ: .since(4, 0))

    /// Each node counts the messages that it has received, and those that its queues have dropped (``NodeCounters``).
    /// - Source: measured on RabbitMQ 3.10.8, 3.13.7 and 4.3.6
    package static let nodeCounters = BrokerTrait(rabbitMQ: .since(3, 10), warren: .all)

    /// The sums in its metrics include the channels that have closed, and count a transaction only at its commit.
    /// - Source: `lostPublishes` in Tests/Broker/ManagementServerTests/MetricsTests.swift shows the closed channels
    package static let metricsKeepClosedChannels = BrokerTrait(warren: .all)

    /// It builds a whole list for each of its pages, so that a page costs it nearly as much as all of them.
    /// - Source: measured on RabbitMQ 4.3.6 with 5,000 channels
    package static let buildsWholeLists = BrokerTrait(rabbitMQ: .all)

    /// It logs a line for each request for the members of a queue.
    /// - Source: observed on RabbitMQ 4.3.6
    package static let logsMemberStatus = BrokerTrait(rabbitMQ: .all)

    /// The leader of one quorum queue can be moved.
    /// - Source: `one_leader` in differences.py, and Tests/Broker/AMQPServerTests/Cluster/QueueElsewhereTests.swift
    package static let movesLeaders = BrokerTrait(warren: .all)

    /// The leaders of all quorum queues can be spread over the nodes.
    /// - Source: `all_leaders` in differences.py
    package static let spreadsLeaders = BrokerTrait(rabbitMQ: .all, warren: .all)

    /// Spreading the leaders also moves mirrored queues, by dropping their mirrors.
    /// - Source: RabbitMQ's `rabbit_mirror_queue_misc`
    package static let spreadingDropsMirrors = BrokerTrait(rabbitMQ: .before(4, 0))

    // MARK: Statistics

    /// In a list with statistics, even the depth of a queue is some seconds old.
    /// - Source: `figures` in differences.py
    package static let delayedStatistics = BrokerTrait(rabbitMQ: .all)

    /// All its figures are current.
    /// - Source: `EmbeddedEndpoint`, which asks the nodes for each listing
    package static let liveStatistics = BrokerTrait(warren: .all)

    /// It answers the requests of ``Surveying``, such as for the past counters of one object.
    /// - Source: RabbitMQ's HTTP API reference
    package static let keptCounters = BrokerTrait(rabbitMQ: .all)

    /// It leaves out the counter of an event that has never happened.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and on LavinMQ 2.9.1
    package static let omitsZeroCounters = BrokerTrait(rabbitMQ: .all)

    /// It counts the publishes and the unroutable messages of each vhost. LavinMQ's count of the latter stays 0.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let vhostCounters = BrokerTrait(rabbitMQ: .all)

    /// Its counters omit AMQP 1.0, MQTT and stream clients, and local shovels.
    /// - Source: measured on RabbitMQ 4.3.6
    package static let countsOnlyAMQP091 = BrokerTrait(rabbitMQ: .all)

    /// Its counters omit STOMP clients too, and their connections are listed without a vhost.
    /// - Source: the recorded answers of a development build of RabbitMQ 4.4
    package static let omitsSTOMP = BrokerTrait(rabbitMQ: .since(4, 4))

    /// A dead letter does not count as a publish to the queue that it reaches.
    /// - Source: measured on RabbitMQ 3.13.7 and 4.3.6
    package static let omitsArrivingDeadLetters = BrokerTrait(rabbitMQ: .all)

    /// It counts the unroutable messages of each exchange.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let exchangesCountUnroutable = BrokerTrait(lavinMQ: .all)

    /// It counts direct replies as unroutable.
    /// - Source: docs/findings/direct-replies-count-as-dropped.sh
    package static let countsRepliesAsDropped = BrokerTrait(rabbitMQ: .before(4, 2))

    /// It counts the messages of a delayed exchange as unroutable.
    /// - Source: the plugin's `rabbit_exchange_type_delayed_message`
    package static let countsDelayedAsDropped = BrokerTrait(rabbitMQ: .all)

    /// It counts frames of acks and nacks instead of confirmed publishes, and no unconfirmed ones.
    /// - Source: LavinMQ 2.9's source code
    package static let countsConfirmFrames = BrokerTrait(lavinMQ: .all)

    /// It reports how much of a queue's contents is persistent.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let countsPersistentBytes = BrokerTrait(rabbitMQ: .all, warren: .all, other: .all)

    /// Its list misses connections that are younger than some seconds.
    /// - Source: `new_connection` in differences.py
    package static let listsConnectionsLate = BrokerTrait(rabbitMQ: .all)

    /// It lists the sessions and links of AMQP 1.0 clients.
    /// - Source: RabbitMQ's HTTP API reference
    package static let sessions = BrokerTrait(rabbitMQ: .since(4, 1))

    /// With a plugin, it lists the clients of the stream protocol.
    /// - Source: RabbitMQ, "Stream Plugin"
    package static let streamClients = BrokerTrait(rabbitMQ: .all)

    /// A health check tells every user of the alarms.
    /// - Source: RabbitMQ's HTTP API reference
    package static let alarmCheck = BrokerTrait(rabbitMQ: .all, warren: .all)

    /// It reports no alarms. While its disk is low, it closes each publishing channel with 406, and lists every
    /// connection in the state `flow`.
    /// - Source: LavinMQ 2.9.1's recorded answers
    package static let lowDiskRefusesPublishes = BrokerTrait(lavinMQ: .all)

    // MARK: Requests

    /// A monitoring user sees every vhost, but its queues only with a permission there.
    /// - Source: `queues_for_monitoring` in differences.py, and Tests/EndToEnd/Integration/test_check.py
    package static let listsClosedVhosts = BrokerTrait(rabbitMQ: .all, warren: .all)

    /// It lists the deprecated features that are in use.
    /// - Source: RabbitMQ, "Deprecated Features"
    package static let listsDeprecatedFeatures = BrokerTrait(rabbitMQ: .since(3, 13))

    /// It lists queues with `disable_stats` and `enable_queue_totals`.
    /// - Source: `classic_totals` and `quorum_totals` in differences.py
    package static let queuesWithoutStatistics = BrokerTrait(rabbitMQ: .since(3, 10))

    /// It reports the current counts of one queue without listing the others.
    /// - Source: observed on RabbitMQ 3.10.8 and 4.3.6, and read in the source code of 3.13.7
    package static let countsSingleQueues = BrokerTrait(rabbitMQ: .since(3, 13))

    /// It cuts a list that is requested without `page` after 10,000 entries, and does not say so.
    /// - Source: LavinMQ's `HTTP::Controller`
    package static let cutsUnpagedLists = BrokerTrait(lavinMQ: .all)

    /// The management API supplies the counts of nodes that serve no metrics.
    /// - Source: Tests/Client/ManagementClientTests/CensusTests.swift
    package static let countsQueuesOverAPI = BrokerTrait(rabbitMQ: .all)

    /// It can list all queues in one reply, with only some `columns`.
    /// - Source: Sources/Broker/ManagementServer/Columns.swift
    package static let cheapColumns = BrokerTrait(warren: .all)

    /// Its queues can be sorted by type, which finds the streams.
    /// - Source: `sort` in RabbitMQ's HTTP API reference; `sorted_totals` in differences.py shows an exception
    package static let sortsQueuesByType = BrokerTrait(rabbitMQ: .all)

    /// By default, its name filter ignores the case of ASCII letters only.
    /// - Source: RabbitMQ's `rabbit_mgmt_util:match_value`
    package static let asciiOnlyFilter = BrokerTrait(rabbitMQ: .all)

    /// Its name filter matches regular expressions against bytes.
    /// - Source: `NameExpression` and `Pattern`
    package static let filtersBytes = BrokerTrait(warren: .all)

    /// Getting messages with `ack_requeue_true` deletes them, and `ack_requeue_false` is called `get`.
    /// - Source: LavinMQ 2.9's source code
    package static let ackRequeueDeletes = BrokerTrait(lavinMQ: .all)

    /// Its management port serves the Prometheus metrics too.
    /// - Source: LavinMQ 2.9's source code
    package static let metricsOnManagementPort = BrokerTrait(lavinMQ: .all)

    /// It does not escape the names in the labels of its metrics.
    /// - Source: Tests/Client/ManagementClientTests/CensusTests.swift
    package static let unescapedMetricLabels = BrokerTrait(rabbitMQ: .since(3, 10).before(3, 11))

    /// It may have the requests under `/api/warren`.
    /// - Source: Sources/Broker/ManagementServer/Routes.swift
    package static let warrenAPI = BrokerTrait(warren: .all)
}
