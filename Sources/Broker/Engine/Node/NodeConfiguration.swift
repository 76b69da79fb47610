package import WarrenAuth
package import WarrenJournal

package struct NodeConfiguration {
    /// Warren's version, for clients, management and `warren --version`. The changelog's first heading has it too.
    package static let version = "0.7.0"

    /// Name in the cluster, as in "warren1@localhost".
    package var name: String
    /// Who may log in, besides the users that the broker has stored.
    package var users: Users
    /// The memory usage, in bytes, above which the node stops reading from publishers.
    package var memoryLimit: Int
    /// Memory that other parts of the process use for this node, in bytes; it counts against the limit.
    package var memoryElsewhere: @Sendable () -> Int = { 0 }
    /// When messages use more than this many bytes of memory, those that are also on disk are evicted from memory. Nil
    /// means an eighth of the memory limit.
    package var warmBytes: Int?
    /// Free disk space below which publishers are no longer read, in bytes (RabbitMQ, `disk_free_limit`: 50 MB). It
    /// includes room for the journal's next segments, so that messages already accepted can still be written.
    package var diskFreeLimit = 50_000_000 + 2 * Journal.segmentBytes
    /// How many nodes keep their journals on the same disk, and so must share its free space.
    package var nodesOnDisk = 1
    /// How long a client may hold a delivery unacknowledged before its channel is closed, in milliseconds, or nil for
    /// no timeout (RabbitMQ, "Consumers": delivery acknowledgement timeout).
    package var deliveryAckTimeout: UInt64?
    /// The maximum number of open connections, or nil for no limit (RabbitMQ, `connection_max`).
    package var connectionLimit: Int?
    package var storage: any Storage
    /// The time at which the node's clock read zero, in nanoseconds since 1970. It converts expiry times to wall-clock
    /// time, so that messages also expire on time after a restart.
    package var clockOffset: UInt64 = 0
    /// The size in bytes at which the journal starts a new segment.
    package var segmentBytes = Journal.segmentBytes
    /// A quorum queue writes a snapshot when its log exceeds both this many bytes and twice the size of the queue's
    /// contents.
    package var quorumLogBytes = 8 << 20
    /// How many bytes of memory may lie unused between messages before the node defragments it; nil for a sixteenth of
    /// the memory limit. Defragmenting visits every message, so a small value suits only a node with few messages.
    package var maxIdleBytes: Int?
    /// Roughly how many bytes of a quorum queue's snapshot are written per tick. The queue applies no commands until
    /// the whole snapshot is written.
    package var snapshotSliceBytes = 1 << 19
    /// The maximum number of items that any long task handles in one step, at least 1. The simulators set it so low
    /// that even short tasks take several ticks.
    var maxSlice = Int.max
    /// Distinguishes this start of a standalone node from its earlier starts; never 0. It is raised at startup if the
    /// logs of the quorum queues contain a number that is at least as high.
    package var incarnation: UInt64 = 1
    /// The cluster that the node belongs to; nil for a single node.
    package var cluster: ClusterConfiguration?
    /// Called on the node's loop for every event that belongs in the log, with the node's name. It must return at once.
    package var report: @Sendable (BrokerEvent, _ node: String) -> Void = { _, _ in }
    /// Called like ``report`` whenever a client is refused.
    package var refused: @Sendable (RefusedRequest) -> Void = { _ in }
    /// Seed of the node's random numbers, as in names that the broker makes up. It must differ between nodes and
    /// between runs.
    package var seed: UInt64

    /// Creates a configuration. By default it has RabbitMQ's default user and acknowledgement timeout (30 minutes), a
    /// memory limit of 1 GiB, and no durability. `memoryLimit` is in bytes and `deliveryAckTimeout` in milliseconds.
    package init(
        name: String = "warren1@localhost", users: Users = Users(),
        memoryLimit: Int = 1 << 30, deliveryAckTimeout: UInt64? = 1_800_000, connectionLimit: Int? = nil,
        storage: any Storage = VolatileStorage(), seed: UInt64
    ) {
        self.name = name
        self.users = users
        self.memoryLimit = memoryLimit
        self.deliveryAckTimeout = deliveryAckTimeout
        self.connectionLimit = connectionLimit
        self.storage = storage
        self.seed = seed
    }
}
