internal import WarrenManagementModel
internal import WarrenRaft

/// Describes quorum queues in the terms of RabbitMQ's HTTP API.
extension Node {
    /// How much this node knows about the messages of a queue: the node that hosts or leads the queue knows everything.
    func knowledge(of queue: Queue) -> QueueKnowledge {
        guard queue.settings.isQuorum else { return queue.isLocal ? .leader(term: 0) : .nothing }
        guard let replica = quorum.member(queue.id)?.replica else { return .nothing }
        return replica.isLeader ? .leader(term: replica.group.term) : .follower(term: replica.group.term)
    }

    /// The numbers of the nodes that have a member of a quorum queue. If this node has no member, they come from the
    /// queue's settings instead of its Raft group.
    func quorumHolders(of queue: Queue) -> [UInt32] {
        guard let group = quorum.member(queue.id)?.replica.group else { return queue.settings.members }
        // A lost member and its replacement are on the same node, which counts once.
        return Set((group.membership.voters + group.membership.learners).map(\.node)).sorted()
    }

    private func isOnline(_ node: UInt32) -> Bool { node == number || replicas.upNodes.contains(node) }

    /// The figures of a quorum queue according to this node's member. They are left empty if this node has no member.
    func quorumFigures(of queue: Queue) -> QueueInfo {
        var info = QueueInfo(vhost: queue.virtualHost.name, name: queue.name)
        info.type = .quorum
        guard let member = quorum.member(queue.id) else { return info }
        info.leader = member.leader.map(nodeName)
        info.node = info.leader
        info.state = member.leader == nil ? "minority" : "running"
        info.messagesReady = member.machine.readyCount
        info.messagesUnacknowledged = member.machine.unackedCount
        let keptDeadLetterCount = member.machine.keptCount
        info.messages = member.machine.readyCount + member.machine.unackedCount + keptDeadLetterCount
        info.messagesReturned = member.machine.returned.count
        info.messagesDeadLettered = keptDeadLetterCount
        info.deliveryLimit = member.machine.limits.deliveryLimit.map { Int($0) }
        info.messageBytes = member.machine.readyBytes + member.machine.unackedBytes
        info.messageBytesPersistent = info.messageBytes
        info.messageBytesReady = member.machine.readyBytes
        info.messageBytesUnacknowledged = member.machine.unackedBytes
        info.consumers = member.machine.consumerCount
        info.memory = member.machine.residentBytes
        info.messageStats = queue.samples.stats(member.counters, withPublisher: false)
        return info
    }

    /// Adds a quorum queue's members, and its consumers if this node has a member.
    func describeMembersAndConsumers(of queue: Queue, in info: inout QueueInfo) {
        let holders = quorumHolders(of: queue)
        info.members = holders.map(nodeName)
        info.online = holders.filter(isOnline).map(nodeName)
        info.consumerDetails = quorum.member(queue.id)?.machine.consumers(limit: Limits.consumersListed).map {
            consumer in
            var details = ConsumerInfo(consumerTag: consumer.tag)
            details.queue = ObjectID(vhost: queue.virtualHost.name, name: queue.name)
            details.prefetchCount = consumer.isAutomaticAck ? 0 : Int(consumer.prefetch)
            details.ackRequired = !consumer.isAutomaticAck
            details.exclusive = consumer.isExclusive
            details.describeActivity(consumer.isActive, of: queue)
            return details
        }
    }

    /// Describes a quorum queue's leader and members for the failover timeline.
    func quorumTimeline(of queue: Queue, _ id: QueueID) -> ClusterTimeline.Queue {
        let holders = quorumHolders(of: queue)
        return ClusterTimeline.Queue(
            vhost: id.vhost, name: id.name, type: .quorum,
            leader: quorum.member(queue.id)?.leader.map(nodeName), members: holders.map(nodeName),
            online: holders.filter(isOnline).map(nodeName))
    }

    /// The Raft status of this node's member of a quorum queue; nil if this node has no member.
    func replicaStatus(of queue: Queue) -> ReplicaStatus? {
        guard let group = quorum.member(queue.id)?.replica.group else { return nil }
        var status = ReplicaStatus(node: configuration.name)
        status.state =
            switch group.role {
            case .leader: "leader"
            case .follower: "follower"
            case .preCandidate: "pre_vote"
            case .candidate: "candidate"
            }
        status.membership = group.isVoter ? "voter" : "promotable"
        status.term = Int(clamping: group.term)
        status.lastLogIndex = Int(clamping: group.lastPosition.index)
        status.lastWritten = Int(clamping: group.durableIndex)
        status.commitIndex = Int(clamping: group.commitIndex)
        status.lastApplied = Int(clamping: group.appliedIndex)
        status.snapshotIndex = Int(clamping: group.snapshot.position.index)
        return status
    }
}

extension QuorumMember {
    /// The quorum queue's totals, converted to the counters that all queue types share.
    var counters: MessageCounters {
        let totals = machine.totals
        var counters = MessageCounters()
        counters.publish = totals.enqueued &+ totals.refused
        counters.deliver = totals.delivered
        counters.deliverNoAck = totals.deliveredNoAck
        counters.get = totals.got
        counters.getNoAck = totals.gotNoAck
        counters.getEmpty = totals.gotEmpty
        counters.ack = totals.acked
        counters.redeliver = totals.redelivered
        return counters
    }
}
