/// The quorum queues as one node sees them: a `QuorumQueue` for each queue, and a `QuorumMember` for each queue whose
/// Raft group includes this node.
final class QuorumQueues {
    private var queues: [UInt64: QuorumQueue] = [:]
    /// This node's Raft group members, by queue id. Adding or removing one increases `activity`.
    private var members: [UInt64: QuorumMember] = [:] { didSet { activity &+= 1 } }
    /// The queues that have commands to send at the next `flush`, in the order in which they became busy.
    private var busy: [QuorumQueue] = []
    /// For each channel, its consumer ids and their queues, so that the consumers can be ended when the channel closes.
    private var consumers: [ChannelReference: [UInt64: QuorumQueue]] = [:]
    private var lastConsumer: UInt64 = 0
    /// A change counter that tells `residentBytes` when to measure again. It grows with every entry that a member
    /// applies, with every snapshot, and when a member is added or removed.
    var activity: UInt64 = 0
    /// Bytes of commands that no leader has applied yet.
    private var backlog = 0
    private var measured: (activity: UInt64, bytes: Int) = (.max, 0)

    var isEmpty: Bool { queues.isEmpty }
    func queue(_ id: UInt64) -> QuorumQueue? { queues[id] }
    func member(_ id: UInt64) -> QuorumMember? { members[id] }

    /// All queues, sorted by id.
    var sorted: [QuorumQueue] { queues.values.sorted { $0.queue.id < $1.queue.id } }
    /// This node's Raft group members, sorted by the ids of their queues.
    var sortedMembers: [QuorumMember] { members.values.sorted { $0.queue < $1.queue } }

    /// Whether the combined backlog of all queues is so large that each queue is limited to a smaller backlog.
    @inline(__always)
    var isBackedUp: Bool { backlog > Limits.quorumBacklogBytes }
    /// Whether any queue has commands to send to its leader.
    var isBusy: Bool { !busy.isEmpty }

    func add(_ queue: QuorumQueue) { queues[queue.queue.id] = queue }
    func add(_ member: QuorumMember) { members[member.queue] = member }

    /// Forgets a deleted queue, together with its member and its consumers.
    func remove(_ id: UInt64) {
        members[id] = nil
        guard let queue = queues.removeValue(forKey: id) else { return }
        // order-free: each subscription is forgotten independently.
        for subscription in queue.subscriptions.values { forget(subscription.id, of: subscription.owner) }
    }

    /// Forgets this node's member after it has left the queue's Raft group. The queue itself stays usable.
    func removeMember(_ id: UInt64) { members[id] = nil }

    /// The bytes of memory used by the members on this node and by commands on their way to leaders. The members are
    /// measured again only when `activity` has changed, because there may be very many and most are idle.
    var residentBytes: Int {
        if measured.activity != activity {
            // order-free: the sizes are only added up.
            measured = (activity, members.values.reduce(0) { $0 + $1.residentBytes })
        }
        return measured.bytes + backlog
    }

    /// Wakes all members, so that those with long logs write a snapshot and free the log's memory.
    func memoryIsShort() { for member in sortedMembers { member.replica.wake() } }

    func backlogChanged(by bytes: Int) { backlog += bytes }

    /// Schedules a queue to send its commands at the next `flush`.
    func noteBusy(_ queue: QuorumQueue) { busy.append(queue) }

    /// Lets each queue that was passed to `noteBusy` send its commands to its leader.
    func flush() {
        guard !busy.isEmpty else { return }
        let busyQueues = busy
        busy.removeAll(keepingCapacity: true)
        for queue in busyQueues { queue.flush() }
    }

    // MARK: Consumers

    /// A consumer id that this node has not used since it started.
    func newConsumerID() -> UInt64 {
        lastConsumer += 1
        return lastConsumer
    }

    /// Tracks a channel's consumer of a queue, so that `channelEnded` can end it.
    func note(_ consumer: UInt64, of channel: ChannelReference, _ queue: QuorumQueue) {
        consumers[channel, default: [:]][consumer] = queue
    }

    /// Stops tracking a consumer that has ended while its channel stays open.
    func forget(_ consumer: UInt64, of owner: Origin) {
        if case .channel(let channel) = owner { consumers[channel]?[consumer] = nil }
    }

    /// Called when a channel has closed. Ends its consumers in all quorum queues.
    func channelEnded(_ channel: ChannelReference) {
        guard !consumers.isEmpty, let queuesByConsumer = consumers.removeValue(forKey: channel) else { return }
        for (id, queue) in queuesByConsumer.sorted(by: { $0.key < $1.key }) { queue.end(id) }
    }

    // MARK: Other nodes

    func peerUp(_ peer: UInt32) {
        for member in sortedMembers { member.peerUp(peer) }
        for queue in sorted { queue.peerUp(peer) }
    }

    func peerDown(_ peer: UInt32) {
        for queue in sorted { queue.peerDown(peer) }
    }
}
