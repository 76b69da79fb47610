internal import WarrenAMQP
internal import WarrenJournal
internal import WarrenManagementModel
internal import WarrenRaft

/// Starts this node's members of quorum queues, and chooses the members of new queues.
extension Node {
    /// Adds a declared quorum queue, and starts its member if this node has one. While the node is still starting,
    /// `joinQuorumQueues` starts the member later.
    func add(_ queue: QuorumQueue) {
        quorum.add(queue)
        let isStillStarting = storedGroups.isHeld
        if !isStillStarting { join(queue) }
    }

    /// Starts the node's members of quorum queues, once per start of the node. Call this only when the journal has been
    /// read and the metadata has caught up. Before that, a member could start for a queue that has since been deleted
    /// and whose log is partly gone.
    func joinQuorumQueues() {
        let hasJoinedAlready = !storedGroups.isHeld
        if hasJoinedAlready { return }
        // Skip the queues of a deleted vhost. They are deleted a few ticks after the vhost, and their logs may be
        // partly gone already.
        for queue in quorum.sorted {
            let host = queue.queue.virtualHost
            let hostStillExists = topology.virtualHosts[host.name] === host
            if hostStillExists { join(queue) }
        }
        // The remaining records belong to queues that were deleted.
        storedGroups = StoredGroups()
        let takesIncarnationFromClock = cluster == nil
        if takesIncarnationFromClock { raiseIncarnation() }
    }

    /// Raises this node's incarnation (the number of its current start) above every one in the logs of its quorum
    /// queues, which ignore commands from earlier incarnations. A single node needs this because it uses its start time
    /// as its incarnation, and the clock may have been set back.
    private func raiseIncarnation() {
        for member in quorum.sortedMembers { incarnation = max(incarnation, member.lastIncarnation(of: number) + 1) }
    }

    /// Starts this node's member of a queue from its records in the journal, if the node has or should have one.
    private func join(_ queue: QuorumQueue) {
        var stored = storedGroups.remove(QuorumMember.group(of: queue.queue.id))
        if storedGroups.isSalvaged {
            // Damaged parts of the journal were skipped. In a cluster this node may have lost votes or entries with
            // them, so it must not continue with what remains. A node outside a cluster has promised nothing to other
            // nodes, so it keeps what is left.
            guard cluster == nil else {
                return reportDataLoss(of: queue, reason: "what it had written down is damaged or gone")
            }
            stored.salvage(beginning: queue.settings.beginning)
        }
        startMember(of: queue, from: stored)
    }

    /// Starts this node's member of a queue from its `stored` journal records, or marks it as lost if it cannot
    /// continue from them. Does nothing if this node never had a member.
    private func startMember(of queue: QuorumQueue, from stored: StoredGroup) {
        // Only a node that was chosen when the queue was declared starts from the group's initial membership.
        let beginning = queue.settings.members.contains(number) ? queue.settings.beginning : .none
        let isFoundingMember = beginning != .none
        guard isFoundingMember || !stored.isEmpty else { return }
        guard !stored.isLost else {
            // The member was marked as lost before the restart, so there is no new loss to report.
            markMemberLost(of: queue)
            return
        }
        do throws(GroupUnreadable) {
            guard let memberID = stored.member(on: number) else {
                // The member has been removed from the group.
                markMemberLost(of: queue)
                return
            }
            // A member that was added later does not start from the initial membership, even on a founding node.
            let member = try addMember(
                of: queue, as: memberID, beginning: stored.isNewcomer ? .none : beginning, stored)
            // The member on the queue's home node starts an election at once, so that clients need not wait for an
            // election timeout.
            let homeNode = queue.queue.settings.home?.node ?? number
            if isFoundingMember, homeNode == number { member.campaignIfNew() }
        } catch {
            // In a cluster a new member can replace this one. A single node has no other copy of the queue.
            guard cluster == nil else { return reportDataLoss(of: queue, reason: error.reason) }
            failStore(forUnreadable: queue, reason: error.reason)
        }
    }

    /// Creates this node's member of a queue from its stored records, and registers it.
    ///
    /// - Parameter beginning: The group's initial membership, or `.none` for a member that joins a running group.
    /// - Throws: `GroupUnreadable` if the records cannot be read.
    private func addMember(
        of queue: QuorumQueue, as member: MemberID, beginning: Membership, _ stored: StoredGroup
    ) throws(GroupUnreadable) -> QuorumMember {
        // The first segment that the journal must keep for the group. A group without records needs no older segment.
        let firstSegment = stored.isEmpty ? store.journal.segment : store.topology.floor
        let member = try QuorumMember(
            queue: queue.queue.id, member: member, beginning: beginning, stored: stored,
            floor: firstSegment, limits: queue.settings.firstLimits, node: self)
        quorum.add(member)
        return member
    }

    /// Marks this node's member of the queue as lost, because it was removed or has lost its data. A new member may
    /// replace it. Returns false if that was not possible, in which case the store has been marked as failed.
    @discardableResult
    private func markMemberLost(of queue: QuorumQueue) -> Bool {
        do throws(GroupUnreadable) {
            // A lost member still needs a Raft replica, which journals the loss and reports it to the other members.
            // Create an empty member to get that replica, then remove the member so that the queue does not use it.
            let member = try addMember(of: queue, as: MemberID(node: number), beginning: .none, StoredGroup())
            quorum.removeMember(member.queue)
            member.replica.markLost()
            return true
        } catch {
            failStore(forUnreadable: queue, reason: error.reason)
            return false
        }
    }

    /// Marks this node's member of the queue as lost. If the node is one of the queue's initial members, also records
    /// the loss of its data on the timeline.
    private func reportDataLoss(of queue: QuorumQueue, reason: String) {
        let isMarked = markMemberLost(of: queue)
        guard isMarked, queue.settings.members.contains(number) else { return }
        cluster?.configuration.recorder?.note(
            ClusterTimeline.Event(
                at: now.milliseconds, kind: .dataLost, node: nodeName(number), vhost: queue.queue.virtualHost.name,
                queue: queue.queue.name, text: reason))
    }

    private func failStore(forUnreadable queue: QuorumQueue, reason: String) {
        store.fail(
            StorageError(
                "queue '\(queue.queue.name)' in vhost '\(queue.queue.virtualHost.name)': \(reason). "
                    + "Restore the directory from a copy"))
    }

    /// Starts a new, empty member of a queue on this node, with the identity that the leader has chosen. It replaces
    /// any earlier member here, whose records in the journal are ignored from now on.
    func begin(_ queue: QuorumQueue, as member: MemberID) {
        if let earlierReplica = replicas[QuorumMember.group(of: queue.queue.id)] { replicas.remove(earlierReplica) }
        quorum.removeMember(queue.queue.id)
        do throws(GroupUnreadable) {
            let newMember = try addMember(of: queue, as: member, beginning: .none, StoredGroup())
            newMember.replica.journalBeginning()
        } catch {
            failStore(forUnreadable: queue, reason: error.reason)
        }
    }

    /// Chooses the nodes for the members of a new queue: first the node that declares it, then nodes that are up, and
    /// among these the nodes with the fewest members.
    func quorumMembers(_ settings: QueueDefinition, in cluster: ClusterConfiguration) -> [UInt32] {
        let memberCounts = memberCountsByNode()
        /// Nodes with a lower rank are chosen first. The node's number breaks ties.
        func rank(_ node: UInt32) -> (Int, Int, Int, UInt32) {
            let declaringRank = node == cluster.node ? 0 : 1
            let upRank = replicas.upNodes.contains(node) ? 0 : 1
            return (declaringRank, upRank, memberCounts[node] ?? 0, node)
        }
        let rankedNodes = (1...UInt32(cluster.names.count)).sorted { rank($0) < rank($1) }
        let groupSize = max(1, QuorumSettings.groupSize(settings.arguments))
        return rankedNodes.prefix(groupSize).sorted()
    }

    /// For each node, the number of quorum queues that were declared with a member on it.
    private func memberCountsByNode() -> [UInt32: Int] {
        var memberCounts: [UInt32: Int] = [:]
        for host in topology.sortedVirtualHosts {
            // order-free: the members are only counted.
            for queue in host.queuesByName.values {
                for member in queue.settings.members { memberCounts[member, default: 0] += 1 }
            }
        }
        return memberCounts
    }
}

extension QuorumMember {
    /// The highest incarnation of the node `origin` in the queue's state or in any batch in its log; 0 if there is
    /// none.
    fileprivate func lastIncarnation(of origin: UInt32) -> UInt64 {
        var latestIncarnation = machine.origin(origin)?.incarnation ?? 0
        let group = replica.group
        // The log holds the entries after its base position, and may be empty.
        for previousIndex in group.basePosition.index..<group.lastPosition.index {
            guard let entry = group.entry(at: previousIndex + 1), entry.kind == .command else { continue }
            let header = entry.payload.bytes.withUnsafeBytes { QuorumBatchHeader($0) }
            guard let header, header.node == origin else { continue }
            latestIncarnation = max(latestIncarnation, header.incarnation)
        }
        return latestIncarnation
    }
}
