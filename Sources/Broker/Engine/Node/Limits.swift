/// The limits of a node. Sizes are in bytes unless the name says otherwise.
enum Limits {
    /// Largest frame (RabbitMQ's `frame_max`).
    static let frameMax: UInt32 = 131_072
    /// The largest content header: it must fit into one frame, with the frame's own 8 bytes.
    static let headerBytes = Int(frameMax) - 8
    /// The largest frame allowed before `connection.tune` has negotiated a size (AMQP 0-9-1 §1.4.2.6, frame-min-size).
    static let frameMin: UInt32 = 4096
    /// Maximum number of channels per connection (RabbitMQ's `channel_max`).
    static let channelMax: UInt16 = 2047
    /// Seconds proposed between heartbeats (RabbitMQ's `heartbeat`).
    static let heartbeatSeconds: UInt16 = 60
    /// Seconds a client has to get from connecting to an open connection (RabbitMQ's `handshake_timeout`).
    static let handshakeSeconds: UInt64 = 10
    /// Longest short string of AMQP, such as a name or a routing key.
    static let shortStringBytes = 255
    /// Largest message (RabbitMQ's `max_message_size` in 3.x).
    static let messageBytes: UInt64 = 134_217_728
    /// The size of the chunks in which a large message body is stored and sent. Smaller bodies stay in one piece.
    static let chunkBytes = 262_144
    /// The most bytes sent to one connection per tick, so that other connections get their turn. This must exceed
    /// `quorumBytesPerTick` by more than one frame. Otherwise a single large delivery from a quorum queue could leave
    /// no room for classic queues.
    static let outboundBytesPerTick = 393_216
    /// Deliveries from other nodes, and from quorum queues, stop for the tick once a connection's outbound buffer holds
    /// this many bytes. They are written first, and would otherwise leave no room for local classic queues.
    static let relayedBytesPerTick = 163_840
    static let quorumBytesPerTick = 212_992
    /// The capacity of the outbound buffer that an idle connection keeps allocated.
    static let idleOutboundBytes = 65_536
    /// The most bytes of incoming frames that a connection buffers for channels that wait for an answer. At this limit
    /// it stops reading from its client.
    static let heldBackBytes = 1_048_576
    /// A connection reads again when the frames that it holds back have fallen below this.
    static let heldBackResumeBytes = heldBackBytes / 2
    /// A channel compacts its buffer of held-back frames when it has handled more than this.
    static let heldBackCompactionBytes = heldBackBytes / 16
    /// The most messages that one queue delivers before other queues have their turn.
    static let deliveriesPerTurn = 1024
    /// The most messages that all queues together deliver in one tick.
    static let deliveriesPerTick = 4096
    /// A tick runs one long task, plus one more for every this many tasks that are waiting. With 32 tasks waiting, it
    /// runs up to three.
    static let waitingTasksPerExtraTask = 16
    /// The most queue entries that a long task releases, requeues or lists in one step.
    static let sliceEntries = 2048
    /// The most messages, and roughly the most bytes, that are dead-lettered in one tick.
    static let deadLettersPerTick = 128
    static let deadLetterBytesPerTick = 1_048_576
    /// The pause before dead-lettering is retried when the target queue is full.
    static let deadLetterPauseNanoseconds: UInt64 = 1_000_000
    /// Maximum number of distinct keys in the `CC` and `BCC` of a message. They are all routed in the same tick.
    static let copyKeys = 256
    /// The maximum total size of the keys in a message's `BCC`. The keys must fit into one frame of a relay, together
    /// with up to `relayQueues` queue ids.
    static let blindCopyBytes = 32_768
    /// Undelivered direct replies may use at most the memory limit divided by this number.
    static let repliesPart = 8
    /// The most `connection.close` frames that are answered if a client keeps sending them after its first.
    static let repeatedCloses = 4096
    /// The longest pause before a quorum queue tries again to publish a dead letter that no target queue has accepted.
    static let keptDeadLetterMilliseconds: UInt64 = 1000
    /// How long the deletion of a queue waits for its last dead letters.
    static let deletionMilliseconds: UInt64 = 30_000
    /// How long a request for a queue waits while the queue drops messages that have expired or exceed its length
    /// limit. This does not apply to deleting the queue.
    static let catchUpMilliseconds: UInt64 = 1000
    /// A dead letter can be refused by its target queue, dead-lettered again, and so on. These limit how deeply that
    /// may nest in one call, and how many refused messages may wait for a later tick.
    static let deadLetterDepth = 8
    static let refusedDeadLetters = 65_536
    /// How long journal records that no client waits for are collected before they are written.
    static let flushMilliseconds: UInt64 = 10
    /// The minimum size, in segments, that the journal must exceed before it is compacted, except during a disk alarm.
    static let minJournalSegments = 4
    /// The journal is compacted when it is this many times as large as the data it must keep.
    static let journalFactor = 3
    /// During a disk alarm, the journal is compacted once its obsolete data exceeds both two segments and the size of
    /// the live messages divided by this number.
    static let shortDiskPart = 4
    /// The most records that compaction checks, and roughly the most bytes that it writes, in one step.
    static let rewrittenPerSlice = 512
    static let rewrittenBytesPerSlice = 262_144
    /// How many times compaction tries to empty one segment. An attempt may miss a message that moves meanwhile, which
    /// the next attempt then finds.
    static let rewritingAttempts = 3
    /// When more than this many bytes wait to be written to disk, the node stops reading from publishers.
    static let journalPendingBytes = 33_554_432
    /// When more than this many bytes wait to be written to disk, compaction pauses.
    static let rewritingPendingBytes = 8_388_608
    /// The most bytes of one snapshot that may wait to be written while the disk is busy.
    static let busySnapshotPendingBytes = rewritingPendingBytes / 8
    /// The memory limit is divided by this number to get the default eviction threshold. While messages use more memory
    /// than that, those that are also on disk are evicted from memory.
    static let warmPart = 8
    /// Messages are packed together when the gaps between them waste too much memory. By default, that is more than the
    /// memory limit divided by this number.
    static let idlePart = 16
    /// The most bytes, and the most messages, at the head of each queue that eviction leaves in memory.
    static let keptWarmBytes = 1_048_576
    static let keptWarm = 1024
    /// A transient message is written to disk to free memory only if it is in at most this many queues.
    static let spilledCopies: UInt32 = 4
    /// The most messages that are evicted from memory in one tick, and the most queues that are visited to find them.
    static let evictedPerTick = 1024
    static let evictingQueuesPerTick = 64
    /// Limits for reading evicted messages from disk in batches: the number of messages in the first batch, the most
    /// messages in any batch, and roughly the most bytes in a batch.
    static let fetchedFirst = 16
    static let maxColdReadMessages = 1024
    static let maxColdReadBytes = 1_048_576
    /// The estimated size of a stored message, not counting its body.
    static let fetchedOverhead = 160
    /// The most unacknowledged deliveries per channel, and the most channels, that a scan visits in one step.
    static let unackedPerSlice = 1024
    static let channelsPerSlice = 64
    /// When a connection has more stalled consumers than this, it removes the cancelled ones from its list.
    static let stalledConsumers = 64
    /// When a node has more timers than this, it drops those that are no longer needed.
    static let maxTimers = 4096
    /// The most consumers that are cancelled in one step of a long task.
    static let consumersPerSlice = 1024
    /// The most queues, connections or channels that a management listing describes in one step.
    static let listedPerSlice = 64
    /// The most settings and declarations from the control plane that the node starts to apply in one tick.
    static let changesPerSlice = 32
    /// The most queues whose counters are read in one step of a long task.
    static let countedPerSlice = 256
    /// The most pattern-matching steps that applying policies to queues may take at a time.
    static let policyStepsPerSlice = 65_536
    /// The steps that each queue counts for towards `policyStepsPerSlice`, in addition to its pattern matching.
    static let policyStepsPerQueue = 64
    /// The most pattern-matching steps that all policies of a vhost together may spend on one queue or exchange name.
    /// This is twice the limit for a single pattern.
    static let policyStepsPerName = 400_000
    /// How long the nodes wait for an import of definitions to end if they receive no updates about it.
    static let importMilliseconds: UInt64 = 10_000
    /// How often the importing node tells the others that an import is still running.
    static let importReminderMilliseconds = importMilliseconds / 4
    /// How often a queue checks whether it may enforce its limits again, while an import of definitions or a similar
    /// long operation holds them back.
    static let heldLimitsMilliseconds: UInt64 = 50
    /// In a list of queues, the most consumers that are described for each queue.
    static let consumersListed = 16
    /// How long a change of a cluster's metadata may wait to be applied (RabbitMQ: Khepri's default timeout).
    static let proposalMilliseconds: UInt64 = 30_000
    /// How long a metadata change may wait while no leader is known. On busy disks an election can take this long.
    static let leaderlessMilliseconds: UInt64 = 3_000
    /// How long the answer to a metadata change waits for the other running nodes to apply the change too.
    static let pendingAnswerMilliseconds: UInt64 = 3_000
    /// The delay before a change that has not been applied is sent to the leader again.
    static let proposalRetryMilliseconds: UInt64 = 300
    /// The delay before the deletion of an expired queue is retried (RabbitMQ: `quorum_tick_interval`).
    static let unusedRetryMilliseconds: UInt64 = 5_000
    /// The most times that one Raft group is flushed in one tick.
    static let flushesPerTick = 8
    /// The size of the pieces in which a snapshot is written to the journal or sent to another node.
    static let snapshotPieceBytes = 131_072
    /// The pause between writing two parts of a large snapshot.
    static let snapshotPauseNanoseconds: UInt64 = 1_000_000
    /// To free old journal segments, Raft groups write new snapshots and the node rewrites its topology. This happens
    /// only if the journal is this many times as large as the data to be written.
    static let snapshotGain = 4
    /// The delay before unconfirmed commands for a quorum queue are sent again.
    static let quorumRetryMilliseconds: UInt64 = 300
    /// `quorumRetryMilliseconds` is extended by one millisecond for every this many bytes of commands that were sent,
    /// because large commands take longer to reach the disks of a majority.
    static let quorumRetryBytes = 16_384
    /// The delay before commands for a quorum queue are sent again while its leader is not known.
    static let quorumLeaderlessMilliseconds: UInt64 = 20
    /// The most bytes of deliveries that a leader sends to another node in one batch. A single delivery may be larger.
    static let quorumDeliveredBytes = 4_194_304
    /// When the unconfirmed commands for one quorum queue exceed this size, the node stops reading from that queue's
    /// publishers.
    static let quorumQueueBacklogBytes = 16_777_216
    /// While the unconfirmed commands for all quorum queues together exceed `quorumBacklogBytes`, this lower limit per
    /// queue applies. It is not 0, so that a stuck queue does not block the publishers of the other queues.
    static let quorumQueueShareBytes = 1_048_576
    /// When the unconfirmed commands for all quorum queues together exceed this size, each queue is limited to
    /// `quorumQueueShareBytes`.
    static let quorumBacklogBytes = 134_217_728
    /// The most deliveries, and the most bytes, that may wait for room in the connection of one quorum queue consumer.
    /// Further messages stay in the queue.
    static let quorumPending = 1024
    static let quorumPendingBytes = 1_048_576
    /// The most deliveries that a quorum queue's leader sends again in one batch when a consumer may have missed some.
    static let quorumResumed = 1024
    /// The prefetch limit that a quorum queue applies to a consumer with automatic acknowledgement.
    static let quorumAutomaticAckWindow = 1024
    /// After a snapshot, a quorum queue keeps its newest log entries for members that lag: at most this many, with at
    /// most this many bytes.
    static let quorumEntriesKept: UInt64 = 256
    static let quorumKeptBytes = 1_048_576
    /// Flow-control window of a relay between two nodes, in each direction.
    static let relayWindowBytes = 1_048_576
    /// Maximum size of one frame of a relay.
    static let relayPieceBytes = 262_144
    /// When more than this many bytes wait to be sent over a relay, the node stops reading from the relay's client.
    static let relayWaitingBytes = 4_194_304
    /// When a relay has more channels than this, including closing ones, the node stops reading from the relay's
    /// client.
    static let relayChannels = 8_192
    /// The most relays that all other nodes together may open to one node.
    static let maxRelays = 32_768
    /// The most queues that one message on a relay may be addressed to.
    static let relayQueues = 8_192
    /// The most messages, and approximate bytes, of committed transactions that are sent in one batch to another node
    /// or a quorum queue. A single transaction may be larger.
    static let rolledForwardSteps = 1_024
    static let rolledForwardBytes = 1_048_576
    /// The delay before a transaction that could not be sent is retried.
    static let rollForwardRetryMilliseconds: UInt64 = 50
    /// The largest transaction for one quorum queue, which stores it as a single log entry.
    static let quorumTransactionBytes = 136_314_880
    /// The largest `OutboxManifest` of a transaction.
    static let manifestBytes = 67_108_864
    /// The most bytes that may have been sent to one mirror without being acknowledged.
    static let mirrorWindowBytes = 4_194_304
    /// The most frames written for one mirror in one tick.
    static let mirrorFramesPerTick = 16
    /// When more than this many bytes wait for one mirror, the node stops reading from publishers.
    static let mirrorBacklogBytes = 33_554_432
    /// The most messages that are read in one step when a queue's existing messages are copied to a new mirror.
    static let mirrorCopiedPerSlice = 512
    /// The most changes to mirrored queues that are proposed in one entry of the metadata log.
    static let mirrorChanges = 256
    /// How often the placement of mirrors is reviewed while some are missing or out of sync.
    static let mirrorReviewNanoseconds: UInt64 = 100_000_000
    /// The delay before a change of mirrors that has not been applied is proposed again.
    static let mirrorRetryNanoseconds: UInt64 = 1_000_000_000
    /// A synchronised mirror that has never answered is dropped after this many heartbeats of the leader's node (ten
    /// seconds).
    static let mirrorSilenceHeartbeats: UInt64 = 100
    /// How long a node must be down before its transient queues are deleted.
    static let nodeDownMilliseconds: UInt64 = 1_000
    /// The most requests, such as declarations, that a node carries out in one tick.
    static let requestsPerTick = 256
    /// Longest interval between checks for deliveries that are unacknowledged for too long (RabbitMQ's channel tick).
    static let deliveryAckCheckMilliseconds: UInt64 = 60_000
    /// How long a request of the control plane may wait for its answer. A quorum queue without a leader never answers.
    static let controlMilliseconds: UInt64 = 60_000
    /// The most messages that one management request may fetch from a queue.
    static let maxFetched = 10_000
    /// The most body bytes that the control plane may read at once. A single message may be larger.
    static let fetchedBodyBytes = 33_554_432
    /// The interval at which counters are sampled to compute message rates.
    static let samplingMilliseconds: UInt64 = 1000
    /// Interval between two checks of the memory in use and of the free disk space. The space that `diskFreeLimit`
    /// reserves must be enough for all writes between two checks.
    static let memoryCheckMilliseconds: UInt64 = 100
    /// The number of memory checks between two passes that evict unacknowledged messages from memory.
    static let evictionWindows: UInt64 = 10
    /// Above this percentage of the memory limit, publishers share the memory that is left.
    static let memoryTightPercent = 80
    /// When memory is tight, the remaining memory is divided by this number to get the bytes that one connection may
    /// publish before the next check.
    static let memoryShares = 64
    /// The bytes that a connection may always publish before the next check, however little memory is left.
    static let minPublishedBytes = 16_384
    /// The most queue entries that one connection's publishes may create between two checks. A small message that is
    /// routed to very many queues takes far more memory than its size suggests.
    static let publishedCopies = 1_000_000
    /// The percentage of the memory limit below which a memory alarm is cleared, so that publishers can continue.
    static let memoryResumePercent = 90
}
