internal import WarrenAMQP
internal import WarrenManagementModel

/// Applies changes of mirrored queues from the metadata.
extension Node {
    /// Applies a change of a queue's leader or mirrors from the metadata log entry at `index`. Ignores a change that is
    /// no longer possible, or that was requested in another epoch, under a different leader.
    func apply(_ change: MirrorChange, at index: UInt64) {
        guard let queue = queue(id: change.queue), queue.mayBeMirrored,
            var mirroring = queue.mirroring ?? queue.initialMirroring, mirroring.epoch == change.epoch
        else { return }
        let mayLoseMessages = queue.mirrorPolicy?.mayLoseMessages == true
        let isApplied = mirroring.apply(change.kind, at: index, mayLoseMessages: mayLoseMessages)
        if isApplied { queue.mirroringChanged(to: mirroring) }
    }

    /// Called when the metadata records that a node has restarted. The node stops being a mirror of the queues whose
    /// messages it has lost, and a mirror may take over the queues that it led. Must be called before the node's
    /// transient queues are deleted.
    ///
    /// - Parameter up: The other nodes that were up at the time of the restart.
    func mirrorsStarted(on restartedNode: QueueHome, up: [QueueHome], hasLostData: Bool, at index: UInt64) {
        for queue in queuesByAge {
            guard let mirroring = queue.mirroring,
                let newMirroring = mirroring.afterStart(
                    of: restartedNode, isDurable: queue.isDurable, hasLostData: hasLostData, up: up, at: index)
            else { continue }
            queue.mirroringChanged(to: newMirroring)
        }
        // The mirrors on the restarted node can be promoted from now on, so check whether any queue needs a new leader.
        cluster?.mirrors.scheduleReview()
    }

    /// Called when the metadata records that the node `home` is down. Promotes a mirror of each transient queue that it
    /// led, because the queue would otherwise be deleted. A queue led by a later incarnation of the node is left alone.
    func mirrorsEnded(on home: QueueHome, at index: UInt64) {
        for queue in queuesByAge where !queue.isDurable {
            guard let mirroring = queue.mirroring, mirroring.leader.node == home.node,
                mirroring.leader.incarnation <= home.incarnation,
                let newMirroring = mirroring.promotingOldestMirror(at: index)
            else { continue }
            queue.mirroringChanged(to: newMirroring)
        }
    }

    /// Sets up the mirrors of a newly declared queue, if it is to have any.
    func beginMirrors(of queue: Queue) {
        guard let cluster, queue.mayBeMirrored else { return }
        // The mirrors chosen with the declaration are in sync from the start, because the queue is still empty.
        if let home = queue.settings.home, !queue.settings.mirrors.isEmpty {
            let declarationIndex = queue.id
            queue.mirroringChanged(
                to: QueueMirroring(leader: home, index: declarationIndex, inSync: queue.settings.mirrors))
        }
        if queue.mirrorPolicy != nil { cluster.mirrors.scheduleReview() }
    }

    /// The leaders and mirrors of all mirrored queues, by queue id.
    var allMirrorings: [(queue: UInt64, mirroring: QueueMirroring)] {
        queuesByAge.compactMap { queue in queue.mirroring.map { (queue.id, $0) } }
    }

    private var queuesByAge: [Queue] {
        topology.queues.slots.compactMap { $0 }.sorted { $0.id < $1.id }
    }

    /// Records on the failover timeline that this node has become a queue's leader. `requeued` is the number of
    /// messages that clients of the old leader may have held unacknowledged.
    func recordPromotion(of queue: Queue, wasInSync: Bool, requeued: Int) {
        guard let recorder, isServing else { return }
        let lossWarning = wasInSync ? "" : "it was not in sync: messages may be lost; "
        recorder.note(
            ClusterTimeline.Event(
                at: now.milliseconds, kind: .promoted, node: configuration.name, vhost: queue.virtualHost.name,
                queue: queue.name, term: Int(clamping: queue.mirroring?.epoch ?? 0),
                text: "\(lossWarning)\(requeued) unacked requeued"))
    }

    /// Records on the timeline which mirrors of a queue led by this node were lost, and which are in sync again.
    func recordMirrors(of queue: Queue, _ old: QueueMirroring, _ new: QueueMirroring) {
        guard let recorder, let cluster, isServing else { return }
        func note(_ kind: ClusterTimeline.Event.Kind, _ home: QueueHome) {
            recorder.note(
                ClusterTimeline.Event(
                    at: now.milliseconds, kind: kind, node: nodeName(home.node), vhost: queue.virtualHost.name,
                    queue: queue.name, term: Int(clamping: new.epoch)))
        }
        // Record a removed mirror as lost only if its node is down. Otherwise a policy may simply have removed it.
        for home in old.inSync where !new.isMirror(home.node) && !cluster.isUp(home.node) { note(.mirrorLost, home) }
        for home in new.inSync where !old.isInSync(home.node) { note(.caughtUp, home) }
    }

    // MARK: Waiting

    /// The `MirrorLeader` of each of these queues whose confirms must wait for its mirrors.
    func mirrorsAwaited(_ queues: [Queue]) -> [MirrorLeader] {
        queues.compactMap { queue in
            guard let leader = queue.mirrorLeader, leader.mustWait else { return nil }
            return leader
        }
    }
}
