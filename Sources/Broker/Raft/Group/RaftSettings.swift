/// Times and limits of a group. Times are in nanoseconds.
public struct RaftSettings: Sendable {
    /// How long an election may take before the next one begins, and how long a leader keeps leading while a majority
    /// is down. Each wait for an election is a random time between once and twice this value. It must be many times
    /// longer than it takes to deliver a message and sync the disk (Raft §5.6).
    public var electionTimeout: UInt64 = 150_000_000
    /// The upper limit of the election timeout, which doubles with each failed election. It doubles because on a busy
    /// machine a single disk sync can take longer than `electionTimeout`.
    public var maxElectionTimeout: UInt64 = 2_400_000_000
    /// How long a follower waits before an election when its leader's node is known to be down. The actual wait is
    /// random, between once and twice this value, and doubles with each failed election. It can be much shorter than
    /// `electionTimeout`, because it only gives the other followers time to notice the failure too.
    /// `RaftGroup.campaign(now:into:)` also retries after this time.
    public var failoverDelay: UInt64 = 10_000_000
    /// How long a leader waits for an answer before it asks again.
    public var retryInterval: UInt64 = 50_000_000
    /// How long a leader may delay sending a new commit index, in the hope that the next entries will carry it. It must
    /// be less than `retryInterval`. With 0 the index is sent at once, which costs an extra message and reply per
    /// commit.
    public var commitUpdateDelay: UInt64 = 0
    /// The maximum number of appends in flight to one follower.
    public var maxInflightAppends = 64
    /// The maximum number of bytes in flight to one follower; one append may go beyond it.
    public var maxInflightBytes = 4 << 20
    /// The maximum number of bytes in one append; a single entry may be larger.
    public var maxAppendBytes = 256 << 10
    /// The maximum number of entries in one append.
    public var maxAppendEntries = 1024
    /// The maximum number of uncommitted bytes that a leader accepts; the last entry may go beyond it.
    public var maxUncommittedBytes = 64 << 20
    /// The maximum number of reads that wait for a majority to confirm the leader.
    public var maxPendingReads = 1 << 16
    /// The maximum number of entries that one flush gives out to be applied, so that catching up does not block the
    /// owner's event loop.
    public var maxApplyEntries = 1024
    /// While a snapshot is being sent to a follower, the leader keeps the entries that follow it, even if a newer
    /// snapshot covers them. This is the maximum number of such entries.
    public var maxTransferEntries: UInt64 = 1 << 16
    /// How long a leader keeps old entries for a follower that makes no progress, when the owner wants to free their
    /// memory. The time is long because a sync on a busy disk can take seconds.
    public var maxStandstill: UInt64 = 10_000_000_000
    /// The maximum number of entries that a learner may be behind the leader when it is made a voter (thesis §4.2.1).
    public var maxPromotionLag: UInt64 = 64

    /// Whether the values are consistent: for example, a leader retries before it would step down, and no limit is 0.
    var isSensible: Bool {
        let areRetriesInTime = 0 < retryInterval && retryInterval < electionTimeout && commitUpdateDelay < retryInterval
        let areTimeoutsOrdered = failoverDelay <= electionTimeout && electionTimeout <= maxElectionTimeout
        // Timeouts are doubled and added to the current time.
        let isSafeFromOverflow = maxElectionTimeout < 1 << 60
        let allowsAppends = maxInflightAppends > 0 && maxInflightBytes > 0 && maxAppendBytes > 0 && maxAppendEntries > 0
        let allowsWork = maxUncommittedBytes > 0 && maxPendingReads > 0 && maxApplyEntries > 0
        return areRetriesInTime && areTimeoutsOrdered && isSafeFromOverflow && allowsAppends && allowsWork
    }

    /// Creates the default settings, which suit nodes on one machine or on a local network.
    public init() {}
}
