/// Capabilities that follow from the product and its version, as observed on RabbitMQ 3.10.8, 4.0.5 and 4.3.6.
extension EndpointCapabilities {
    /// The product and its version for display: "RabbitMQ 4.3.6".
    package var productTitle: String { version.isEmpty ? product.name : "\(product.name) \(version)" }

    /// Whether the broker's version is `major.minor` or later. An unknown version counts as 0.0.
    package func isAtLeast(_ major: Int, _ minor: Int) -> Bool {
        let parts = version.split(separator: ".").prefix(2).map { Int($0) ?? 0 }
        let brokerMajor = parts.first ?? 0
        let brokerMinor = parts.count > 1 ? parts[1] : 0
        return (brokerMajor, brokerMinor) >= (major, minor)
    }

    /// Whether the broker is RabbitMQ 4.0 or later.
    package var isRabbitMQ4: Bool { product == .rabbitMQ && isAtLeast(4, 0) }

    /// Whether the members of a quorum queue can be listed, added and removed: RabbitMQ since 3.13.
    package var changesReplicas: Bool {
        switch product {
        case .warren: true
        case .rabbitMQ: isAtLeast(3, 13)
        case .lavinMQ, .other: false
        }
    }

    /// Whether the sessions and links of AMQP 1.0 clients can be listed: RabbitMQ since 4.1.
    package var listsSessions: Bool { product == .rabbitMQ && isAtLeast(4, 1) }

    /// Whether the broker can have shovels and federation links. RabbitMQ needs plugins for them.
    package var forwardsMessages: Bool { product == .rabbitMQ || product == .lavinMQ }

    /// The tag that a user needs to list shovels.
    package var shovelTag: EndpointUser.Tag { product == .lavinMQ ? .policymaker : .monitoring }

    /// Whether the leader of one quorum queue can be moved. RabbitMQ has no such call in its HTTP API.
    package var movesLeaders: Bool { product == .warren }

    /// Whether the leaders of all quorum queues can be spread over the nodes.
    package var spreadsLeaders: Bool { product == .warren || product == .rabbitMQ }

    /// Whether a policy can mirror classic queues (`ha-mode`): RabbitMQ until 3.13.
    package var mirrorsQueues: Bool {
        switch product {
        case .warren: true
        case .rabbitMQ: !isAtLeast(4, 0)
        case .lavinMQ, .other: false
        }
    }

    /// The values that a policy's `apply-to` accepts. RabbitMQ has a value for each queue type since 3.13.
    package var policyTargets: [String] {
        let generalTargets = ["queues", "exchanges", "all"]
        let queueTypeTargets = ["classic_queues", "quorum_queues"]
        if product == .warren { return generalTargets + queueTypeTargets }
        if product == .rabbitMQ, isAtLeast(3, 13) { return generalTargets + queueTypeTargets + ["streams"] }
        return generalTargets
    }

    /// The types of queues that can be declared, the usual one first.
    package var queueTypes: [QueueType] {
        switch product {
        case .warren: [.classic, .quorum]
        case .lavinMQ: [.classic, .stream]
        case .rabbitMQ, .other: [.classic, .quorum, .stream]
        }
    }
}
