import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The plan of a conversion that changes a queue's arguments instead of its type.
extension ConversionPlan {
    /// - Throws: `notBegun` with the reason if the queue cannot be rebuilt.
    mutating func plan(
        _ rebuild: Rebuild, of queue: QueueInfo, in topology: VhostTopology, policies: [PolicyInfo],
        on broker: EndpointCapabilities
    ) throws(EndpointError) {
        guard queue.arguments == rebuild.oldArguments, (queue.type ?? .classic) == rebuild.type else {
            throw .conversion("another client has declared it again with other arguments")
        }
        record = Record(durable: queue.durable != false, arguments: queue.arguments, rebuild: rebuild)
        // The temporary queue must be as safe as the queue. A classic one keeps the order of messages that have a
        // priority, and exists on every broker.
        let isReplicated = rebuild.type == .quorum || queue.effectivePolicyDefinition?["ha-mode"] != nil
        let temporaryType: QueueType = isReplicated ? .quorum : .classic
        let before = PolicyIndex(policies, on: broker)
        let after = PolicyIndex(rebuild.policyChange?.applied(to: policies) ?? policies, on: broker)
        let obstacle =
            queue.obstacleToRebuild ?? obstacleToMove(in: topology, on: broker)
            ?? obstacleToTemporaryQueue(of: temporaryType, before) ?? obstacleToTemporaryQueue(of: temporaryType, after)
        if let obstacle { throw .conversion(obstacle) }

        var newQueue = queue
        newQueue.arguments = rebuild.newArguments
        newQueue.effectivePolicyDefinition = after.choice(for: newQueue).definition
        capacity = QueueBehaviour(newQueue, on: broker).capacity
        expiresOnArrival = QueueRules(newQueue, on: broker.traits).messageTTL == 0
        planWayBack(of: queue, in: topology)
        try planTemporaryQueue(of: temporaryType, keepingDeadLetterSettingsOf: QueueRules(queue, on: broker.traits))

        let headline = "Applications that declare \(queue.name) with the old arguments will be refused."
        harms.append(
            Harm(.refusedDeclarations, to: [queue.name], "\(headline) \(declarationAdvice)", headline: headline))
        warnOfMomentWithoutQueue(queue, in: topology)
        details = [summary(of: queue)] + sentencesAboutMessages
        if rebuild.type == .quorum {
            details.append("The broker chooses its members and its leader again.")
        }
    }

    /// Refuses a rebuild for what only the counts or the vhost can show.
    func requireRebuildIsPossible(of counted: QueueInfo, rules: QueueRules?, at endpoint: any Inspecting)
        async throws(EndpointError)
    {
        // The counts of any busy quorum queue can disagree for a moment.
        let canHoldBack = rules?.wantsAtLeastOnce == true || rules?["delayed-retry-type"] != nil
        if canHoldBack, counted.heldBack > 0 {
            let messages = counted.heldBack.counting("message")
            throw .conversion("it holds \(messages) for a later retry or as dead letters, which cannot be moved")
        }
        guard record.original.type == nil else { return }
        let vhost = try await endpoint.reader.vhosts().first { $0.name.exact == counted.vhost.exact }
        if let type = vhost?.defaultQueueType, [QueueType.quorum, .stream].contains(QueueType(rawValue: type)) {
            throw .conversion("it was declared without a type, and the default type of its vhost is now \(type)")
        }
    }
}
