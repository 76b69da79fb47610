/// What follows from the broker's traits.
extension EndpointCapabilities {
    package func has(_ trait: BrokerTrait) -> Bool { traits.has(trait) }

    /// The traits of one node, whose release differs from the broker's during an upgrade; nil if it is not known.
    package func traits(of node: NodeInfo) -> BrokerTraits? {
        guard has(.independentNodes) else { return traits }
        return node.version.map { BrokerTraits(product, version: $0) }
    }

    /// The tag that a user needs to list shovels.
    package var shovelTag: EndpointUser.Tag { has(.monitoringSeesForwarders) ? .monitoring : .policymaker }

    /// The name that the default exchange has in permission checks.
    package var defaultExchangeInPermissions: String { has(.namesDefaultExchange) ? "amq.default" : "" }

    /// The values that a policy's `apply-to` accepts.
    package var policyTargets: [String] {
        let generalTargets = ["queues", "exchanges", "all"]
        guard has(.policiesByQueueType) else { return generalTargets }
        return generalTargets + queueTypes.map { $0 == .stream ? "streams" : "\($0)_queues" }
    }

    /// The types of queues that can be declared, the usual one first.
    package var queueTypes: [QueueType] {
        var types: [QueueType] = [.classic]
        if has(.quorumQueues) { types.append(.quorum) }
        if has(.streams) { types.append(.stream) }
        return types
    }
}

extension BrokerDefinitions {
    /// The traits of the RabbitMQ that has exported these definitions.
    package var exporter: BrokerTraits { BrokerTraits(.rabbitMQ, version: rabbitVersion ?? "") }
}
