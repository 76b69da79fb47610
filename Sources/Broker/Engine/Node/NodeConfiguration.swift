package import WarrenAuth
package import WarrenJournal

/// The settings of a node.
package struct NodeConfiguration {
    /// Warren's version, for clients, management and `warren --version`. The changelog's first heading has it too.
    package static let version = "0.3.0"

    /// Name in the cluster, as in "warren1@localhost".
    package var name: String
    /// Who may log in, besides the users that the broker has stored.
    package var users: Users
    /// Memory above which publishers are not read any more, in bytes.
    package var memoryLimit: Int
    /// Memory that other parts of the process use for this node, in bytes; it counts against the limit.
    package var memoryElsewhere: @Sendable () -> Int = { 0 }
    /// Memory of messages above which those that are on disk leave memory, in bytes; nil for an eighth of the limit.
    package var warmBytes: Int?
    /// Free disk space below which publishers are no longer read, in bytes (RabbitMQ, `disk_free_limit`: 50 MB). It
    /// includes room for the journal's next segments, so that messages already accepted can still be written.
    package var diskFreeLimit = 50_000_000 + 2 * Journal.segmentBytes
    /// How many nodes keep their journals on the same disk. Each of them leaves the others their share of the free space.
    package var nodesOnDisk = 1
    /// How long a client may hold a delivery unacknowledged before its channel is closed, milliseconds; nil for ever
    /// (RabbitMQ, "Consumers": delivery acknowledgement timeout).
    package var deliveryAckTimeout: UInt64?
    /// Most connections at once; nil for no limit (RabbitMQ, `connection_max`).
    package var connectionLimit: Int?
    /// Where the journal's bytes go.
    package var storage: any Storage
    /// Nanoseconds from 1970 to the beginning of the node's clock, so that messages expire on time after a restart too.
    package var clockOffset: UInt64 = 0
    /// How much a segment of the journal holds before the next one is begun, bytes.
    package var segmentBytes = Journal.segmentBytes
    /// A quorum queue writes a snapshot when its log has more bytes than this, and than twice the queue's contents.
    package var quorumLogBytes = 8 << 20
    /// Bytes of memory that may lie unused between messages before these are packed together; nil for a sixteenth of the
    /// memory limit. Packing visits every message, so a small value suits only a node with few of them.
    package var maxIdleBytes: Int?
    /// Approximate bytes of one slice of a quorum queue's snapshot. One slice is written per tick; until the last one
    /// the queue applies no commands.
    package var snapshotSliceBytes = 1 << 19
    /// Most items that one slice of any long task handles, at least 1. The simulators set it so low that short tasks
    /// take several ticks too.
    var maxSlice = Int.max
    /// Number of this start of a single node, not 0. If the node's quorum queues know a later start, the node takes the
    /// next number after that.
    package var incarnation: UInt64 = 1
    /// The cluster that the node belongs to; nil for a single node.
    package var cluster: ClusterConfiguration?
    /// Called on the node's loop for every event that belongs in the log, with the node's name. It must return at once.
    package var report: @Sendable (BrokerEvent, _ node: String) -> Void = { _, _ in }
    /// Seed of the node's random numbers, as in names that the broker makes up. It must differ between nodes and
    /// between runs.
    package var seed: UInt64

    /// RabbitMQ's default user and acknowledgement timeout, one GiB of memory and no durability, unless set otherwise.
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
