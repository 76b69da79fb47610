internal import WarrenManagementModel

/// What a node has counted since it started, and when the next sample for the rates is due.
struct NodeStatistics {
    private static let samplesAfterLastEvent = 2

    /// Messages of all channels, relays included.
    var messages = MessageCounters()
    /// The part of `messages` that was relayed for clients of other nodes. Those nodes report it, so `ownMessages`
    /// leaves it out.
    private var relayed = MessageCounters()
    var classicDrops = DropCounts()
    /// The drops of the quorum queues that this node led at the time.
    var quorumDrops = DropCounts()
    private(set) var samples = CounterSamples(MessageCounters())

    private var isSampling = false
    private var sampledActivity: UInt64 = 0
    private var quietSamples = 0

    // Totals for Prometheus. They are not updated per message: channels and vhosts add their counts when they end.
    private var connectionsOpened = 0
    private var channelsOpened = 0
    private var queuesDeclared = 0
    private var queuesCreated = 0
    private var queuesDeleted = 0
    private var publishedWithConfirm: UInt64 = 0
    private var routed: UInt64 = 0
    private var refusedPublishes = 0

    mutating func connectionOpened() { connectionsOpened += 1 }
    mutating func channelOpened() { channelsOpened += 1 }
    /// Adds the publishes of a channel that has ended, so that the node's total does not fall.
    mutating func channelEnded(publishedWithConfirm count: UInt64) { publishedWithConfirm &+= count }
    /// Counts a publish that has closed its channel before it reached an exchange.
    mutating func publishRefused() { refusedPublishes += 1 }
    mutating func queueDeclared() { queuesDeclared += 1 }
    mutating func queueCreated() { queuesCreated += 1 }
    mutating func queueDeleted() { queuesDeleted += 1 }
    /// Adds the messages that a deleted vhost had routed, so that the node's total does not fall.
    mutating func virtualHostDeleted(routed count: UInt64) { routed &+= count }

    /// Resets the counts of messages and queues, so that they do not include what a recovery has restored.
    mutating func forgetRecovery() {
        messages = MessageCounters()
        queuesDeclared = 0
        queuesCreated = 0
        queuesDeleted = 0
        publishedWithConfirm = 0
        routed = 0
    }

    /// Excludes messages from `ownMessages`, because they belong to a client of another node.
    mutating func exclude(_ counters: MessageCounters) { relayed = relayed.plus(counters) }

    /// The message counts without those of other nodes' clients that were passed to `exclude`.
    var ownMessages: MessageCounters { messages.minus(relayed) }

    /// Fills in the totals since the node started. `publishedWithConfirm` and `routed` are the counts of the channels
    /// and exchanges that still exist. They are added to the counts of those that have ended.
    func addTotals(to figures: inout NodeFigures, publishedWithConfirm: UInt64, routed: UInt64) {
        figures.connectionsOpened = connectionsOpened
        figures.channelsOpened = channelsOpened
        figures.queuesDeclared = queuesDeclared
        figures.queuesCreated = queuesCreated
        figures.queuesDeleted = queuesDeleted
        figures.publishedWithConfirm = Int(clamping: self.publishedWithConfirm &+ publishedWithConfirm)
        figures.routed = Int(clamping: self.routed &+ routed)
        figures.refusedPublishes = refusedPublishes
        figures.classicDrops = classicDrops.byCause
        figures.quorumDrops = quorumDrops.byCause
    }

    // MARK: Samples

    /// Begins to sample if the node was idle and `activity`, a checksum of its counters, has changed since the last
    /// sample. Returns whether the caller must set the sampling timer.
    mutating func beginSampling(activity: UInt64) -> Bool {
        guard !isSampling, activity != sampledActivity else { return false }
        isSampling = true
        return true
    }

    /// Records a sample, and returns whether another must follow. Two more samples are taken after the last event, to
    /// bring the rates down to 0.
    mutating func sample(_ counters: MessageCounters, activity: UInt64, at now: Instant) -> Bool {
        samples.record(counters, at: now)
        quietSamples = activity == sampledActivity ? quietSamples + 1 : 0
        sampledActivity = activity
        isSampling = quietSamples < Self.samplesAfterLastEvent
        if !isSampling { quietSamples = 0 }
        return isSampling
    }
}
