import WarrenManagementModel
import WarrenTopology

/// The rules about the failure of a node.
extension Auditor {
    /// The smallest group that survives the loss of one member.
    private static let safeMembers = 3

    /// The findings about a durable queue's copies: that it is down now, or what the failure of a node would cost.
    func replicaFindings(for queue: AuditedQueue) -> [Finding] {
        guard queue.isDurable else { return [] }
        let memberCount = queue.info.members?.count ?? 0
        let onlineCount = queue.info.online?.count ?? memberCount
        let hasLostMajority = memberCount > 0 && !Quorum(of: memberCount).isMet(by: onlineCount)
        let isReportedDown = ["down", "crashed", "stopped", "minority"].contains(queue.info.state)
        if hasLostMajority || isReportedDown { return [queueDownFinding(queue)] }
        return queue.kind == .classic ? mirrorFindings(for: queue) : [membershipFinding(for: queue)].compactMap { $0 }
    }

    private func queueDownFinding(_ queue: AuditedQueue) -> Finding {
        let offlineMembers = queue.info.members?.filter { queue.info.online?.contains($0) == false }
        // A classic queue has no members, so its home node is named instead.
        let nodesToStart = offlineMembers?.joined(separator: ", ") ?? queue.info.node ?? ""
        return finding(
            .queueDown, .critical, queue,
            loss: queue.kind == .classic
                ? "The queue is down: what is published to it now is lost, unless the publisher sends it again."
                : "The queue has no majority and confirms nothing: publishers that do not wait for confirms lose messages.",
            remedy: nodesToStart.isEmpty ? "Look at the logs of its nodes." : "Start \(nodesToStart).")
    }

    /// A finding if a quorum queue or stream has only one member, or would lose its majority with one more failure.
    private func membershipFinding(for queue: AuditedQueue) -> Finding? {
        guard let memberCount = memberCount(of: queue), memberCount > 0 else { return nil }
        let members = queue.info.members ?? []
        let offlineMembers = members.filter { queue.info.online?.contains($0) == false }
        // If members are down, the remedy is to start them, not to add more.
        let additions = offlineMembers.isEmpty ? addingMembers(to: queue, memberCount: memberCount) : []
        let addCommand = queue.kind == .quorum ? "rabbitmq-queues add_member" : "rabbitmq-streams add_replica"
        let growthAdvice = "Give it three members on three nodes (\(addCommand))."
        if memberCount == 1 {
            // On a single node, a queue cannot have more than one member.
            guard nodes.count != 1 else { return nil }
            return finding(
                .oneMember, .warning, queue,
                loss: "Its only member is on \(members.first ?? "one node"): its messages are lost if that disk fails.",
                remedy: growthAdvice, changes: additions)
        }
        let onlineCount = memberCount - offlineMembers.count
        let hasSpareMember = Quorum(of: memberCount).spare(among: onlineCount) > 0
        guard !hasSpareMember else { return nil }
        return finding(
            .majorityAtRisk, .warning, queue,
            loss:
                "\(onlineCount) of \(memberCount) members are up: if one more node fails, the queue stops and confirms nothing.",
            remedy: offlineMembers.isEmpty ? growthAdvice : "Start \(offlineMembers.joined(separator: ", ")).",
            changes: additions)
    }

    /// The number of members that the broker reports or, for a file, that the queue's arguments ask for.
    private func memberCount(of queue: AuditedQueue) -> Int? {
        if let members = queue.info.members { return members.count }
        guard !snapshot.isLive else { return nil }
        return ["x-quorum-initial-group-size", "x-initial-cluster-size"].lazy
            .compactMap { queue.info.arguments[$0]?.integerValue }.first
    }

    /// The steps that grow a quorum queue to a safe number of members; empty if too few nodes are running for that.
    private func addingMembers(to queue: AuditedQueue, memberCount: Int) -> [FixStep] {
        guard queue.kind == .quorum, snapshot.broker.has(.memberChanges) else { return [] }
        let members = queue.info.members ?? []
        let candidateNodes = snapshot.nodes.filter { $0.running == true && !members.contains($0.name) }
        let membersToAdd = max(0, Self.safeMembers - memberCount)
        guard candidateNodes.count >= membersToAdd else { return [] }
        return candidateNodes.prefix(membersToAdd).map { FixStep.addMember(queue.id, node: $0.name) }
    }

    /// The findings about a classic queue: that it has only one copy, or that its mirrors cannot be relied on.
    private func mirrorFindings(for queue: AuditedQueue) -> [Finding] {
        // The mirroring policies of a definitions file always count, because the file may be imported into a release
        // that supports mirrored queues.
        let mayMirror = snapshot.broker.has(.mirroredQueues) || !snapshot.isLive
        let hasMirroringPolicy = queue.policy["ha-mode"] != nil && mayMirror
        var findings = [singleCopyFinding(for: queue)]
        if hasMirroringPolicy {
            findings += [mirroredQueueFinding(for: queue), manualSyncFinding(for: queue), outOfSyncFinding(for: queue)]
        }
        return findings.compactMap { $0 }
    }

    private func singleCopyFinding(for queue: AuditedQueue) -> Finding? {
        let mirrors = queue.info.mirrors ?? []
        // A single node has no place for a second copy, and an auto-delete queue cannot become a quorum queue.
        guard mirrors.isEmpty, nodes.count > 1, queue.info.autoDelete != true else { return nil }
        return finding(
            .singleCopy, .warning, queue,
            loss:
                "Its messages are only on \(queue.info.node ?? "one node"): they are lost with that disk, and "
                + "the queue accepts none while that node is down.",
            remedy: replicationAdvice(for: queue))
    }

    private func replicationAdvice(for queue: AuditedQueue) -> String {
        guard let obstacle = conversionObstacle(of: queue) else {
            return (hasTwoNodes ? "Add a third node, and then convert" : "Convert")
                + " it to a quorum queue (warren messages convert)."
        }
        if queue.info.mqttClient != nil {
            return "Set mqtt.durable_queue_type = quorum in rabbitmq.conf before the sessions are created anew."
        }
        // The sharding plugin gives its queues such names.
        if queue.name.hasPrefix("sharding: ") {
            return "Shards are always classic queues. Bind quorum queues of your own to the exchange instead."
        }
        return "It cannot be converted, because \(obstacle). Move its clients to a new quorum queue."
    }

    /// Why the queue or one of its bindings prevents a conversion to a quorum queue; nil if nothing does.
    func conversionObstacle(of queue: AuditedQueue) -> String? {
        queue.info.obstacleToConversion
            ?? routing.bindingsToQueue[queue.id]?.lazy.compactMap {
                $0.obstacleToConversion(exchangeType: routing.exchanges[$0.sourceID]?.type)
            }.first
    }

    private func mirroredQueueFinding(for queue: AuditedQueue) -> Finding {
        finding(
            .mirroredQueue, .note, queue,
            loss: "After an upgrade to RabbitMQ 4 the queue has no mirrors: one disk failure loses its messages.",
            remedy: "Convert it to a quorum queue before the upgrade (warren messages convert).")
    }

    private func promotesUnsynchronisedMirror(of queue: AuditedQueue) -> Bool {
        let defaultPromotion = snapshot.broker.has(.promotesUnsynchronisedMirrors) ? "always" : "when-synced"
        return (queue.policy["ha-promote-on-failure"]?.stringValue ?? defaultPromotion) == "always"
    }

    /// A finding if new mirrors are not synchronised automatically, although such a mirror may become the leader.
    private func manualSyncFinding(for queue: AuditedQueue) -> Finding? {
        let mayHaveMirrors = nodes.count != 1
        guard promotesUnsynchronisedMirror(of: queue), queue.policy["ha-sync-mode"] != "automatic", mayHaveMirrors
        else { return nil }
        return finding(
            .mirrorManualSync, .warning, queue,
            loss:
                "A restarted node comes back with an empty mirror: if the leader fails then, the older messages "
                + "are lost.",
            remedy: "Set ha-sync-mode to automatic, or ha-promote-on-failure to when-synced.",
            changes: addingPolicySettings(["ha-sync-mode": "automatic"], to: queue))
    }

    private func outOfSyncFinding(for queue: AuditedQueue) -> Finding? {
        guard let mirrors = queue.info.mirrors, let synchronisedMirrors = queue.info.synchronisedMirrors else {
            return nil
        }
        let unsynchronisedMirrors = mirrors.filter { !synchronisedMirrors.contains($0) }
        guard !unsynchronisedMirrors.isEmpty else { return nil }
        let promotesUnsynchronised = promotesUnsynchronisedMirror(of: queue)
        let hasNoneInSync = unsynchronisedMirrors.count == mirrors.count
        let outcome =
            if !hasNoneInSync {
                "they are lost if the in-sync nodes fail"
            } else if promotesUnsynchronised {
                "they are lost if the leader fails"
            } else {
                "the queue is down if the leader fails"
            }
        return finding(
            .mirrorOutOfSync, hasNoneInSync && promotesUnsynchronised ? .critical : .warning, queue,
            loss: "Older messages are missing on \(unsynchronisedMirrors.joined(separator: ", ")): \(outcome).",
            remedy: "Synchronise the mirrors (rabbitmqctl sync_queue).", changes: [.synchronise(queue.id)])
    }

    /// Whether the cluster depends on majorities and has exactly two nodes. It is false if the nodes cannot be listed.
    private var hasTwoNodes: Bool { snapshot.nodes.count == 2 && snapshot.broker.has(.quorumQueues) }

    /// A finding if the cluster has two nodes, because a majority then requires both.
    var clusterSizeFindings: [Finding] {
        guard hasTwoNodes else { return [] }
        let names = nodes.sorted()
        let steps = [Path.Step(.node, names[0], isWeak: true), Path.Step(.node, names[1], isWeak: true)]
        return [
            Finding(
                rule: .twoNodes, severity: .warning, path: Path(steps),
                subject: Finding.Subject(kind: .node, id: ObjectID(vhost: "", name: names[0])),
                loss: "A majority of two nodes is both, so neither may stop: a quorum queue or stream with two members "
                    + "confirms nothing while one is down.",
                remedy: "Add a third node.")
        ]
    }

    /// A finding if there are at least three quorum queues, and one node leads all of them.
    var leaderFindings: [Finding] {
        let replicatedQueues = queues.filter { $0.kind == .quorum && ($0.info.online?.count ?? 0) >= Self.safeMembers }
        guard replicatedQueues.count >= Self.safeMembers, let node = replicatedQueues[0].info.leader,
            replicatedQueues.allSatisfy({ $0.info.leader == node })
        else { return [] }
        let queueCount = replicatedQueues.count.counting("quorum queue")
        return [
            Finding(
                rule: .leadersOnOneNode, severity: .note,
                path: Path([Path.Step(.node, node, isWeak: true), Path.Step(.end, queueCount, via: "leads")]),
                subject: Finding.Subject(kind: .node, id: ObjectID(vhost: "", name: node)),
                loss: "If \(node) fails, all \(queueCount) pause at once; unconfirmed messages may be lost.",
                remedy: "Spread the leaders (rabbitmq-queues rebalance quorum).",
                changes: snapshot.broker.has(.spreadsLeaders) ? [.spreadLeaders] : [])
        ]
    }
}
