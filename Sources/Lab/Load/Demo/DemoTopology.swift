internal import NIOCore
internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient

/// Declares the demo's exchanges, queues and bindings.
struct DemoTopology: Sendable {
    let uris: [AMQPURI]
    let group: any EventLoopGroup

    /// Declares everything, each queue on its home node, and retries until that succeeds or the task is cancelled. An
    /// object that already exists with different settings is not retried. Returns the broker's error text for each such
    /// object.
    @discardableResult
    func declareAll() async -> [String] {
        var conflicts: [String] = []
        for flow in DemoFlow.all {
            guard let errorText = await conflict(declaring: flow) else { continue }
            // The user may have converted the queue to a quorum queue in an earlier run, which is not a conflict.
            var quorumFlow = flow
            quorumFlow.kind = .quorum
            let isQuorumQueue = await conflict(declaring: quorumFlow) == nil
            if !isQuorumQueue { conflicts.append(errorText) }
        }
        return conflicts
    }

    /// Declares a flow's objects, preferably through its home node. Returns the broker's error text if one of them
    /// exists with different settings, and otherwise nil. After any other failure, `once` tries again.
    private func conflict(declaring flow: DemoFlow) async -> String? {
        let conflict = Mutex<String?>(nil)
        let line = DemoLine(uris: uris, service: DemoService("shop-setup", node: flow.home), group: group)
        await line.once { channel in
            do {
                try await declare(flow, on: channel)
            } catch ClientError.refused(ReplyCode.preconditionFailed.rawValue, let text) {
                conflict.withLock { $0 = text }
            }
        }
        return conflict.withLock { $0 }
    }

    /// Declares the exchanges and a flow's queue with its bindings. The channel may be on any node.
    func declare(_ flow: DemoFlow, on channel: ClientChannel) async throws {
        for (name, type) in DemoFlow.exchanges {
            try await channel.call(ExchangeDeclare(exchange: name, type: type, durable: true))
        }
        let arguments = Self.queueArguments(of: flow)
        try await channel.call(QueueDeclare(queue: flow.queue, durable: true, arguments: arguments))
        for (exchange, key, queue) in DemoFlow.bindings where queue == flow.queue {
            try await channel.call(QueueBind(queue: queue, exchange: exchange, routingKey: key))
        }
    }

    private static func queueArguments(of flow: DemoFlow) -> FieldTable {
        var arguments = FieldTable()
        if flow.kind == .quorum { arguments["x-queue-type"] = .string("quorum") }
        arguments["x-max-length"] = .int32(flow.maxLength)
        if !flow.dropsOldest { arguments["x-overflow"] = .string("reject-publish") }
        if let exchange = flow.deadLetterExchange {
            arguments["x-dead-letter-exchange"] = .string(exchange)
            arguments["x-delivery-limit"] = .int32(DemoFlaw.deliveryLimit)
        }
        return arguments
    }
}
