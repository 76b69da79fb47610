internal import WarrenAMQP
internal import WarrenRaft

/// The mirrored queues that a node leads or mirrors, and the metadata changes that it requests when nodes go down or
/// come back.
final class Mirrors {
    /// A frame from a leader that refers to metadata which this node has not applied yet.
    private struct WaitingFrame {
        let peer: UInt32
        let kind: ClusterFrame.Kind
        let payload: [UInt8]
    }

    /// Unowned: the node outlives everything it owns.
    unowned(unsafe) let node: Node
    unowned(unsafe) let member: ClusterMember
    private var lastSession: UInt64
    /// When to review the mirrors of all queues; nil while no review is needed.
    private var reviewAt: UInt64?
    /// When each change was last proposed to the metadata, so that it is not proposed again too soon.
    private var requestedAt: [MirrorChange: UInt64] = [:]
    /// For each other node, the time after which a missing connection means that the node is down.
    private var graceEnds: [UInt32: UInt64]
    /// Other nodes that were stopped cleanly, with their incarnations.
    private var cleanlyStopped: [QueueHome] = []
    /// The leaders and the mirrors that have something to send at the end of this tick.
    private var sending: [MirrorLeader] = []
    private var acknowledging: [Mirror] = []
    /// The frames that cannot be handled yet, by queue id, in the order of arrival.
    private var waitingFrames: [UInt64: [WaitingFrame]] = [:]
    private var mayDispatchWaiting = false
    /// The metadata index at which `waitingFrames` was last retried.
    private var seenIndex: UInt64 = 0
    /// Whether a pass of `disownDeliveries` is under way, and whether another one must follow.
    private var isDisowning = false
    private var mustDisownAgain = false
    /// How many queues each node leads or mirrors, including mirrors that are about to be placed. Counted at most once
    /// per tick, when a queue needs another mirror.
    private var cachedQueueCounts: [UInt32: Int]?
    /// Whether the queues have been restored from the journal.
    private(set) var isRestored = false

    init(node: Node, member: ClusterMember) {
        self.node = node
        self.member = member
        // The incarnation in the upper half keeps session numbers unique across restarts.
        lastSession = member.configuration.incarnation << 32
        // Give the other nodes time to connect before they count as down.
        let graceEnd = node.now.nanoseconds + Limits.nodeDownMilliseconds * 1_000_000
        graceEnds = Dictionary(uniqueKeysWithValues: member.configuration.peers.map { ($0, graceEnd) })
    }

    /// A session number that this node has never used, not even before a restart.
    func newSessionNumber() -> UInt64 {
        lastSession += 1
        return lastSession
    }

    // MARK: Nodes

    /// Whether a peer counts as down. Just after this node has started, peers get a grace period in which to connect.
    func isDown(_ peer: UInt32, at time: UInt64) -> Bool {
        guard !member.isUp(peer) else { return false }
        let graceEnd = graceEnds[peer] ?? 0
        return graceEnd <= time
    }

    /// The given node together with its current incarnation; nil if the node is not up.
    func upHome(_ node: UInt32) -> QueueHome? {
        let isThisNode = node == member.configuration.node
        return isThisNode ? member.home : member.upHomes.first { $0.node == node }
    }

    /// Called when another node announces a clean stop. `successor` then applies `ha-promote-on-shutdown` instead of
    /// `ha-promote-on-failure` to its queues.
    func stopping(_ home: QueueHome) { cleanlyStopped.append(home) }

    /// Called when `peer` has connected. Starts the sessions with the mirrors on `peer`, and reattaches this node's
    /// consumers to the queues that `peer` leads.
    func peerUp(_ peer: UInt32) {
        cleanlyStopped.removeAll { $0.node == peer }
        for queue in mirroredQueues {
            queue.mirrorLeader?.peerUp(peer)
            if queue.home?.node == peer { queue.reattachConsumers() }
        }
        scheduleReview()
    }

    /// Called when a node has gone down. Discards its waiting frames, and ends all sessions with it. The review that
    /// follows replaces it as a mirror or a leader.
    func peerDown(_ peer: UInt32) {
        // The peer counts as down at once.
        graceEnds[peer] = node.now.nanoseconds
        for id in waitingFrames.keys.sorted() {
            let otherFrames = waitingFrames[id, default: []].filter { $0.peer != peer }
            waitingFrames[id] = otherFrames.isEmpty ? nil : otherFrames
        }
        for queue in mirroredQueues {
            queue.mirrorLeader?.peerDown(peer)
            queue.mirror?.peerDown(peer)
        }
        scheduleReview()
    }

    private var mirroredQueues: [Queue] {
        node.topology.queues.slots.compactMap { $0 }.filter { queue in queue.mirroring != nil }
    }

    /// Called whenever this node starts serving with up-to-date metadata. The first time, its queues have just been
    /// restored from the journal, so it starts to lead or mirror them. It always schedules a review of the mirrors.
    func caughtUp() {
        if !isRestored {
            isRestored = true
            mayDispatchWaiting = true
            for queue in mirroredQueues { queue.beginMirroring() }
        }
        scheduleReview()
    }

    // MARK: Frames

    /// Passes a mirroring frame to this node's mirror or leader of the queue, whose id is `frame.group`. A leader's
    /// frame waits until this node has restored its queues and applied the metadata that the frame refers to.
    func receive(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        guard let header = MirrorHeader(frame.payload) else { throw .malformed }
        switch frame.kind {
        case .mirrorBegin, .mirrorOperations:
            // A frame must not overtake earlier frames for the same queue that are still waiting.
            let canDispatch = isRestored && waitingFrames[frame.group] == nil && node.topology.index >= header.index
            guard canDispatch else {
                waitingFrames[frame.group, default: []].append(
                    WaitingFrame(peer: peer, kind: frame.kind, payload: Array(frame.payload)))
                return
            }
            try dispatch(frame.kind, frame.group, frame.payload, header, from: peer)
        case .mirrorRefused:
            // A mirror knows a later epoch, so another leader has taken over.
            guard let leader = node.queue(id: frame.group)?.mirrorLeader, header.epoch > leader.epoch else { return }
            leader.superseded()
        default:
            // All other frames are replies from a mirror. Ignore those that were meant for a leader of another epoch.
            guard let leader = node.queue(id: frame.group)?.mirrorLeader, leader.epoch == header.epoch else { return }
            try leader.receive(frame, header, from: peer)
        }
    }

    /// Hands a leader's frame to this node's mirror of the queue with this `id`. If the frame is from an earlier epoch,
    /// tells the sender instead that it is no longer the leader.
    private func dispatch(
        _ kind: ClusterFrame.Kind, _ id: UInt64, _ payload: UnsafeRawBufferPointer, _ header: MirrorHeader,
        from peer: UInt32
    ) throws(ClusterFrame.Failure) {
        // Ignore the frame if the queue has been deleted meanwhile.
        guard let queue = node.queue(id: id), let mirroring = queue.mirroring else { return }
        guard header.epoch >= mirroring.epoch else {
            member.write(.mirrorRefused, id, to: peer) {
                MirrorHeader(epoch: mirroring.epoch, session: header.session, index: mirroring.index).encode(into: &$0)
            }
            return
        }
        // Accept frames only from the leader that this node's metadata names for the epoch.
        guard header.epoch == mirroring.epoch, mirroring.leader.node == peer, let mirror = queue.mirror else {
            return
        }
        try mirror.receive(kind, header, payload.dropFirst(MirrorHeader.byteCount), from: peer)
    }

    /// Hands the waiting frames to their mirrors, stopping at frames that refer to metadata not yet applied here.
    private func dispatchWaiting() {
        mayDispatchWaiting = false
        for id in waitingFrames.keys.sorted() {
            var frames = waitingFrames.removeValue(forKey: id) ?? []
            while let frame = frames.first, dispatchIfReady(frame, toQueue: id) { frames.removeFirst() }
            if !frames.isEmpty { waitingFrames[id] = frames }
        }
    }

    /// Hands a waiting frame to its mirror. Returns false if it refers to metadata that is not applied here yet.
    private func dispatchIfReady(_ frame: WaitingFrame, toQueue id: UInt64) -> Bool {
        frame.payload.withUnsafeBytes { payload in
            // The header was validated on arrival, so the guard fails only if this node's metadata is behind.
            guard let header = MirrorHeader(payload), node.topology.index >= header.index else { return false }
            do throws(ClusterFrame.Failure) {
                try dispatch(frame.kind, id, payload, header, from: frame.peer)
            } catch {
                // The frame is malformed. Its receive call has long returned, so reset the link here.
                member.linkReset(frame.peer)
            }
            return true
        }
    }

    /// Makes the next tick retry the frames in `waitingFrames`, because a mirror here may be able to accept them now.
    func retryWaitingFrames() { mayDispatchWaiting = true }

    func noteSending(_ leader: MirrorLeader) { sending.append(leader) }
    func noteAcknowledging(_ mirror: Mirror) { acknowledging.append(mirror) }

    /// Whether there is more to send in the next tick.
    var isBusy: Bool { !sending.isEmpty }

    /// Called at the end of a tick. Sends the pending acknowledgements and operations. Then pauses this node's
    /// publishers if a mirror has too large a backlog, or resumes them once the mirrors have caught up.
    func send() {
        let mirrors = acknowledging
        acknowledging.removeAll(keepingCapacity: true)
        for mirror in mirrors { mirror.sendAcknowledgement() }
        let leaders = sending
        sending.removeAll(keepingCapacity: true)
        for leader in leaders { leader.send() }
        if node.isMirrorBehind {
            resumePublishersIfCaughtUp()
        } else {
            node.isMirrorBehind = leaders.contains { $0.backlog > Limits.mirrorBacklogBytes }
        }
    }

    /// Resumes the publishers that a mirror's backlog has paused, once all backlogs are down to half of the limit.
    private func resumePublishersIfCaughtUp() {
        let isStillBehind = mirroredQueues.contains { queue in
            let backlog = queue.mirrorLeader?.backlog ?? 0
            return backlog > Limits.mirrorBacklogBytes / 2
        }
        guard !isStillBehind else { return }
        node.isMirrorBehind = false
        node.store.resumeWriters()
        if !node.alarms.isRaised { node.resumeReading() }
    }

    /// Called when this node is stopping. Its leaders stop waiting for acknowledgements of what they have already sent.
    func nodeStops() { for queue in mirroredQueues { queue.mirrorLeader?.nodeStops() } }

    // MARK: Deliveries

    /// Puts a permanent mark on stale deliveries: the unacknowledged ones from a queue that this node has stopped
    /// leading since it made them. Without the mark, only their `QueueEntry.oddTerm` bit shows that they are stale.
    /// That bit alternates with each term, so they would look current again two terms later.
    func disownDeliveries() {
        // A pass over all deliveries takes several ticks. One that is under way may have passed the newly stale
        // deliveries, so request another.
        guard !isDisowning else {
            mustDisownAgain = true
            return
        }
        isDisowning = true
        node.visitUnacked(
            { _, entry, queue, _, _ in
                let isOwnStaleDelivery = !entry.isRelayed && queue.isStale(entry)
                return isOwnStaleDelivery ? entry.disowned : nil
            },
            finished: { [self] _ in
                isDisowning = false
                guard mustDisownAgain else { return }
                mustDisownAgain = false
                disownDeliveries()
            })
    }

    // MARK: Placement

    /// Schedules a check, in the next tick, of whether any queue needs different mirrors or a new leader.
    func scheduleReview() { reviewAt = 0 }

    /// The time at which the node must run a tick to review the mirrors, even if no event occurs; nil if there is no
    /// such time.
    var nextDeadline: UInt64? { member.isServing ? reviewAt : nil }

    /// Called in every tick. Retries the waiting frames if they may be acceptable now, and reviews the queues' mirrors
    /// and leaders if a review is due.
    func advance() {
        // The cached numbers of queues per node are valid for only one tick.
        cachedQueueCounts = nil
        let hasNewMetadata = seenIndex != node.topology.index
        if isRestored, mayDispatchWaiting || hasNewMetadata {
            seenIndex = node.topology.index
            dispatchWaiting()
        }
        guard member.isServing, let due = reviewAt, due <= node.now.nanoseconds else { return }
        reviewAt = nil
        reviewQueues(at: node.now.nanoseconds)
    }

    /// Requests the changes of leaders and mirrors that the queues need, and schedules another review if necessary.
    private func reviewQueues(at time: UInt64) {
        var changes: [MirrorChange] = []
        var needsAnotherReview = false
        let mayPromote = member.metadata.replica.isLeader
        for queue in node.topology.queues.slots {
            guard let queue, queue.mayBeMirrored else { continue }
            if let leader = queue.mirrorLeader {
                changes += leader.changesToRequest(at: time)
                if leader.needsLaterReview { needsAnotherReview = true }
            } else if queue.isLocal {
                changes += initialChanges(for: queue)
            } else if let mirroring = queue.mirroring, mirroring.isMirrored, !member.isUp(mirroring.leader.node) {
                // Only the leader of the metadata promotes a mirror. This node keeps checking, because it may become
                // that leader.
                needsAnotherReview = true
                if mayPromote, let change = promotion(for: queue, mirroring, at: time) { changes.append(change) }
            }
        }
        request(changes, at: time)
        // Check again after requesting changes too, because a proposal may be lost.
        let mustCheckAgain = needsAnotherReview || !changes.isEmpty
        if mustCheckAgain, reviewAt == nil { reviewAt = time + Limits.mirrorReviewNanoseconds }
    }

    /// The change that promotes a mirror after a queue's leader has failed. Nil if the leader does not count as down
    /// yet, or if no mirror can take over. Also nil until the metadata has recorded the latest start of the mirror's
    /// node, because only then is it known whether that node still has its data.
    private func promotion(for queue: Queue, _ mirroring: QueueMirroring, at time: UInt64) -> MirrorChange? {
        guard isDown(mirroring.leader.node, at: time), let newLeader = successor(in: mirroring, of: queue),
            member.metadata.applied.hasStarted(newLeader)
        else { return nil }
        return MirrorChange(queue: queue.id, epoch: mirroring.epoch, kind: .promoted(newLeader))
    }

    /// Proposes the changes to the metadata log, except those that were proposed only recently.
    private func request(_ changes: [MirrorChange], at time: UInt64) {
        // Rebuild `requestedAt` from the current changes, so that those that are no longer wanted are forgotten.
        var requestTimes: [MirrorChange: UInt64] = [:]
        var dueChanges: [MirrorChange] = []
        for change in changes {
            if let lastRequestTime = requestedAt[change], lastRequestTime + Limits.mirrorRetryNanoseconds > time {
                requestTimes[change] = lastRequestTime
            } else {
                requestTimes[change] = time
                dueChanges.append(change)
            }
        }
        requestedAt = requestTimes
        proposeInBatches(dueChanges)
    }

    private func proposeInBatches(_ changes: [MirrorChange]) {
        for start in stride(from: 0, to: changes.count, by: Limits.mirrorChanges) {
            let end = min(changes.count, start + Limits.mirrorChanges)
            member.metadata.propose(mirrors: Array(changes[start..<end]))
        }
    }

    /// The changes that give a queue its first mirrors, if its policy wants any.
    private func initialChanges(for queue: Queue) -> [MirrorChange] {
        guard queue.mirrorPolicy != nil, let mirroring = queue.mirroring ?? queue.initialMirroring else { return [] }
        let newMirrors = placement(of: queue, mirroring).compactMap(upHome)
        return newMirrors.map { MirrorChange(queue: queue.id, epoch: mirroring.epoch, kind: .added($0)) }
    }

    /// The next leader of a queue whose leader is down: the oldest mirror in sync that is up, preferably one that has
    /// not restarted since it was in sync. If there is none and the policy allows it, a mirror that is not in sync.
    func successor(in mirroring: QueueMirroring, of queue: Queue) -> QueueHome? {
        // A mirror has restarted if its current incarnation differs from the one that the metadata has recorded.
        var candidates: [(recorded: QueueHome, current: QueueHome)] = []
        for recorded in mirroring.inSync {
            if let current = upHome(recorded.node) { candidates.append((recorded, current)) }
        }
        if let neverRestarted = candidates.first(where: { $0.recorded == $0.current }) { return neverRestarted.current }
        if let restarted = candidates.first { return restarted.current }
        let wasStoppedCleanly = cleanlyStopped.contains(mirroring.leader)
        guard let policy = queue.mirrorPolicy else { return nil }
        let mayPromoteUnsynchronised =
            wasStoppedCleanly ? policy.promotesUnsynchronisedOnShutdown : policy.promotesUnsynchronised
        guard mayPromoteUnsynchronised else { return nil }
        return mirroring.unsynchronised.lazy.compactMap { self.upHome($0.node) }.first
    }

    /// The mirror that should take over because the policy lists nodes by name and the leader is not among them
    /// (RabbitMQ, "Classic Queue Mirroring": "Nodes" policy and migrating leaders). It is the oldest mirror in sync on
    /// a listed node. Nil if no change is needed, or if that mirror is not available yet.
    func preferredLeader(insteadOf leader: UInt32, of queue: Queue, _ mirroring: QueueMirroring) -> QueueHome? {
        guard case .nodes(let names)? = queue.mirrorPolicy?.mode else { return nil }
        func isNamed(_ number: UInt32) -> Bool { names.contains(node.nodeName(number)) }
        guard !isNamed(leader), let mirror = mirroring.inSync.first(where: { isNamed($0.node) }) else { return nil }
        guard let newLeader = upHome(mirror.node), member.metadata.applied.hasStarted(newLeader) else { return nil }
        return newLeader
    }

    /// The nodes that should mirror a queue by its policy. Existing mirrors are kept where the policy allows it.
    func placement(of queue: Queue, _ mirroring: QueueMirroring) -> [UInt32] {
        guard let policy = queue.mirrorPolicy else { return [] }
        return placement(policy, leader: mirroring.leader.node, currentMirrors: mirroring.mirrors.map(\.node))
    }

    /// Chooses the initial mirrors of a new queue according to its policy, leaving out nodes that are down.
    func initialMirrors(for settings: QueueDefinition, named name: String, in host: String) -> [QueueHome] {
        guard !settings.isQuorum, settings.exclusiveOwner == nil, let home = settings.home,
            let policy = node.mirrorPolicy(ofQueue: name, in: host)
        else { return [] }
        return placement(policy, leader: home.node, currentMirrors: []).compactMap(upHome)
    }

    /// The nodes that should hold the mirrors of a queue with this policy and leader.
    private func placement(_ policy: MirrorPolicy, leader: UInt32, currentMirrors: [UInt32]) -> [UInt32] {
        // Nodes are numbered from 1, in the order of their names.
        let names = member.configuration.names
        let otherNodes = (1...UInt32(names.count)).filter { $0 != leader }
        switch policy.mode {
        case .all: return otherNodes
        case .nodes(let listedNames): return otherNodes.filter { listedNames.contains(names[Int($0) - 1]) }
        case .exactly(let nodeCount):
            // The policy's count includes the leader.
            let mirrorCount = max(0, nodeCount - 1)
            let keptMirrors = Array(currentMirrors.prefix(mirrorCount))
            let missingCount = mirrorCount - keptMirrors.count
            guard missingCount > 0 else { return keptMirrors }
            let candidates = otherNodes.filter { !currentMirrors.contains($0) && member.isUp($0) }
            return keptMirrors + chooseLeastLoaded(missingCount, from: candidates)
        }
    }

    /// Chooses up to `count` nodes that hold the fewest queues, preferring lower node numbers in a tie. Adds the new
    /// mirrors to `cachedQueueCounts`, so that the queues placed in one tick do not all get the same nodes.
    private func chooseLeastLoaded(_ count: Int, from candidates: [UInt32]) -> ArraySlice<UInt32> {
        var queueCounts = cachedQueueCounts ?? countQueuesByNode()
        let nodesByLoad = candidates.sorted { left, right in
            (queueCounts[left] ?? 0, left) < (queueCounts[right] ?? 0, right)
        }
        let chosenNodes = nodesByLoad.prefix(count)
        for node in chosenNodes { queueCounts[node, default: 0] += 1 }
        cachedQueueCounts = queueCounts
        return chosenNodes
    }

    /// Counts how many queues each node leads or mirrors, by node number.
    private func countQueuesByNode() -> [UInt32: Int] {
        var load: [UInt32: Int] = [:]
        for queue in node.topology.queues.slots {
            guard let queue else { continue }
            if let home = queue.home { load[home.node, default: 0] += 1 }
            for mirror in queue.mirroring?.mirrors ?? [] { load[mirror.node, default: 0] += 1 }
        }
        return load
    }
}
