internal import WarrenAMQP
internal import WarrenRaft

/// The mirrored queues that a node leads or mirrors, and the metadata changes that it requests when nodes go down or
/// come back.
final class Mirrors {
    /// A frame from a leader that refers to metadata which this node has not applied yet.
    private struct Waiting {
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
    /// The requested changes and when they were requested, so that they are not repeated at once.
    private var requestedAt: [MirrorChange: UInt64] = [:]
    /// For each other node, the time from which it counts as down unless it is connected.
    private var downFrom: [UInt32: UInt64]
    /// Other nodes that were stopped cleanly, with their incarnations.
    private var stopped: [QueueHome] = []
    private var sending: [MirrorLeader] = []
    private var acknowledging: [Mirror] = []
    private var waiting: [UInt64: [Waiting]] = [:]
    private var mayDispatchWaiting = false
    private var seenIndex: UInt64 = 0
    /// Whether a pass of `disownDeliveries` is under way, and whether another one must follow.
    private var isDisowning = false
    private var mustDisownAgain = false
    /// How many queues each node leads or mirrors, including mirrors that are about to be placed. Counted at most once
    /// per tick, when a queue needs another mirror.
    private var load: [UInt32: Int]?
    /// Whether the queues have been restored from the journal.
    private(set) var isRestored = false

    init(node: Node, member: ClusterMember) {
        self.node = node
        self.member = member
        // The incarnation in the upper half keeps session numbers unique across restarts.
        lastSession = member.configuration.incarnation << 32
        let graceEnd = node.now.nanoseconds + Limits.nodeDownMilliseconds * 1_000_000
        downFrom = Dictionary(uniqueKeysWithValues: member.configuration.peers.map { ($0, graceEnd) })
    }

    /// A session number that this node has never used, not even before a restart.
    func newSessionNumber() -> UInt64 {
        lastSession += 1
        return lastSession
    }

    // MARK: Nodes

    /// Whether a peer counts as down. Just after this node has started, peers get a grace period in which to connect.
    func isDown(_ peer: UInt32, at time: UInt64) -> Bool { !member.isUp(peer) && (downFrom[peer] ?? 0) <= time }

    /// The given node together with its current incarnation; nil if the node is not up.
    func upHome(_ node: UInt32) -> QueueHome? {
        node == member.configuration.node ? member.home : member.upHomes.first { $0.node == node }
    }

    /// A node was stopped cleanly and is about to go down.
    func stopping(_ home: QueueHome) { stopped.append(home) }

    func peerUp(_ peer: UInt32) {
        stopped.removeAll { $0.node == peer }
        for queue in mirroredQueues {
            queue.mirrorLeader?.peerUp(peer)
            if queue.home?.node == peer { queue.reattachConsumers() }
        }
        scheduleReview()
    }

    func peerDown(_ peer: UInt32) {
        downFrom[peer] = node.now.nanoseconds
        for id in waiting.keys.sorted() {
            let otherFrames = waiting[id, default: []].filter { $0.peer != peer }
            waiting[id] = otherFrames.isEmpty ? nil : otherFrames
        }
        for queue in mirroredQueues {
            queue.mirrorLeader?.peerDown(peer)
            queue.mirror?.peerDown(peer)
        }
        scheduleReview()
    }

    private var mirroredQueues: [Queue] {
        node.topology.queues.slots.compactMap { $0 }.filter { $0.mirroring != nil }
    }

    /// Called when the queues have been restored from the journal, and whenever this node can reach a majority again.
    func caughtUp() {
        if !isRestored {
            isRestored = true
            mayDispatchWaiting = true
            for queue in mirroredQueues { queue.beginMirroring() }
        }
        scheduleReview()
    }

    // MARK: Frames

    func receive(_ frame: ClusterFrame, from peer: UInt32) throws(ClusterFrame.Failure) {
        guard let header = MirrorHeader(frame.payload) else { throw .malformed }
        switch frame.kind {
        case .mirrorBegin, .mirrorOperations:
            // A frame must not overtake earlier frames for the same queue that are still waiting.
            let canDispatch = isRestored && waiting[frame.group] == nil && node.topology.index >= header.index
            guard canDispatch else {
                waiting[frame.group, default: []].append(
                    Waiting(peer: peer, kind: frame.kind, payload: Array(frame.payload)))
                return
            }
            try dispatch(frame.kind, frame.group, frame.payload, header, from: peer)
        case .mirrorRefused:
            guard let leader = node.queue(id: frame.group)?.mirrorLeader, header.epoch > leader.epoch else { return }
            leader.superseded()
        default:
            guard let leader = node.queue(id: frame.group)?.mirrorLeader, leader.epoch == header.epoch else { return }
            try leader.receive(frame, header, from: peer)
        }
    }

    /// Hands a leader's frame to the mirror.
    private func dispatch(
        _ kind: ClusterFrame.Kind, _ id: UInt64, _ payload: UnsafeRawBufferPointer, _ header: MirrorHeader,
        from peer: UInt32
    ) throws(ClusterFrame.Failure) {
        // The queue has been deleted meanwhile.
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
        for id in waiting.keys.sorted() {
            var frames = waiting.removeValue(forKey: id) ?? []
            while let frame = frames.first, dispatchIfReady(frame, toQueue: id) { frames.removeFirst() }
            if !frames.isEmpty { waiting[id] = frames }
        }
    }

    /// Hands a waiting frame to its mirror. Returns false if it refers to metadata that is not applied here yet.
    private func dispatchIfReady(_ frame: Waiting, toQueue id: UInt64) -> Bool {
        frame.payload.withUnsafeBytes { payload in
            // The header was validated on arrival, so only the index check can fail here.
            guard let header = MirrorHeader(payload), node.topology.index >= header.index else { return false }
            do throws(ClusterFrame.Failure) {
                try dispatch(frame.kind, id, payload, header, from: frame.peer)
            } catch {
                member.linkReset(frame.peer)
            }
            return true
        }
    }

    /// Makes the next tick retry the frames in `waiting`, because a mirror here may be able to accept them now.
    func retryWaitingFrames() { mayDispatchWaiting = true }

    func noteSending(_ leader: MirrorLeader) { sending.append(leader) }
    func noteAcknowledging(_ mirror: Mirror) { acknowledging.append(mirror) }

    /// Whether there is more to send in the next tick.
    var isBusy: Bool { !sending.isEmpty }

    /// Called at the end of a tick: sends acknowledgements and operations.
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
        let isStillBehind = mirroredQueues.contains {
            ($0.mirrorLeader?.backlog ?? 0) > Limits.mirrorBacklogBytes / 2
        }
        guard !isStillBehind else { return }
        node.isMirrorBehind = false
        node.store.resumeWriters()
        if !node.alarms.isRaised { node.resumeReading() }
    }

    /// This node is stopping: stops waiting for mirrors that have been sent everything.
    func nodeStops() { for queue in mirroredQueues { queue.mirrorLeader?.nodeStops() } }

    // MARK: Deliveries

    /// Permanently marks as stale the unacknowledged deliveries that this node made in an earlier term as a queue's
    /// leader. `QueueEntry.oddTerm` is not enough, because that single bit has the same value again two terms later.
    func disownDeliveries() {
        guard !isDisowning else { return mustDisownAgain = true }
        isDisowning = true
        node.visitUnacked(
            { _, entry, queue, _, _ in
                !entry.isRelayed && queue.isStale(entry) ? entry.disowned : nil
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

    func advance() {
        load = nil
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
        var isUnsettled = false
        let mayPromote = member.metadata.replica.isLeader
        for queue in node.topology.queues.slots {
            guard let queue, queue.mayBeMirrored else { continue }
            if let leader = queue.mirrorLeader {
                changes += leader.changesToRequest(at: time)
                if leader.isUnsettled { isUnsettled = true }
            } else if queue.isLocal {
                changes += initialChanges(for: queue)
            } else if let mirroring = queue.mirroring, mirroring.isMirrored, !member.isUp(mirroring.leader.node) {
                // Only the leader of the metadata promotes a mirror. This node keeps checking, because it may become
                // that leader.
                isUnsettled = true
                if mayPromote, let change = promotion(for: queue, mirroring, at: time) { changes.append(change) }
            }
        }
        request(changes, at: time)
        if isUnsettled || !changes.isEmpty { reviewAt = reviewAt ?? time + Limits.mirrorReviewNanoseconds }
    }

    /// The change that replaces a queue's failed leader; nil if it does not count as down yet or no mirror can take
    /// over.
    private func promotion(for queue: Queue, _ mirroring: QueueMirroring, at time: UInt64) -> MirrorChange? {
        guard isDown(mirroring.leader.node, at: time), let newLeader = successor(in: mirroring, of: queue),
            member.metadata.applied.hasStarted(newLeader)
        else { return nil }
        return MirrorChange(queue: queue.id, epoch: mirroring.epoch, kind: .promoted(newLeader))
    }

    /// Proposes the changes to the metadata log, except those that were proposed only recently.
    private func request(_ changes: [MirrorChange], at time: UInt64) {
        // Requests that are no longer wanted are forgotten.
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
        return placement(of: queue, mirroring).compactMap(upHome).map {
            MirrorChange(queue: queue.id, epoch: mirroring.epoch, kind: .added($0))
        }
    }

    /// The next leader of a queue whose leader is down: the oldest mirror in sync that is up, preferably one that has
    /// not restarted since it was in sync. If there is none and the policy allows it, a mirror that is not in sync.
    func successor(in mirroring: QueueMirroring, of queue: Queue) -> QueueHome? {
        let candidates = mirroring.inSync.compactMap { home in upHome(home.node).map { (recorded: home, current: $0) } }
        if let neverRestarted = candidates.first(where: { $0.recorded == $0.current }) { return neverRestarted.current }
        if let restarted = candidates.first { return restarted.current }
        let wasStoppedCleanly = stopped.contains(mirroring.leader)
        guard let policy = queue.mirrorPolicy else { return nil }
        let mayPromoteUnsynchronised =
            wasStoppedCleanly ? policy.promotesUnsynchronisedOnShutdown : policy.promotesUnsynchronised
        guard mayPromoteUnsynchronised else { return nil }
        return mirroring.unsynchronised.lazy.compactMap { self.upHome($0.node) }.first
    }

    /// If the policy names the nodes and the leader is not one of them, a mirror in sync on a named node becomes the
    /// leader (RabbitMQ, "Classic Queue Mirroring": "Nodes" policy and migrating leaders).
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
    /// mirrors to `load`, so that the queues placed in one tick do not all get the same nodes.
    private func chooseLeastLoaded(_ count: Int, from candidates: [UInt32]) -> ArraySlice<UInt32> {
        var queueCounts = load ?? countLoad()
        let nodesByLoad = candidates.sorted { (queueCounts[$0] ?? 0, $0) < (queueCounts[$1] ?? 0, $1) }
        let chosenNodes = nodesByLoad.prefix(count)
        for node in chosenNodes { queueCounts[node, default: 0] += 1 }
        load = queueCounts
        return chosenNodes
    }

    private func countLoad() -> [UInt32: Int] {
        var load: [UInt32: Int] = [:]
        for queue in node.topology.queues.slots {
            guard let queue else { continue }
            if let home = queue.home { load[home.node, default: 0] += 1 }
            for mirror in queue.mirroring?.mirrors ?? [] { load[mirror.node, default: 0] += 1 }
        }
        return load
    }
}
