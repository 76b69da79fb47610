package import ManagementModel
import Policy

/// The effect on messages of reading them and putting them back, as measured on RabbitMQ 3.10, 4.0 and 4.3 and on
/// Warren, and as read in the source of LavinMQ 2.9.
package struct RequeueEffect: Sendable {
    /// The limit that RabbitMQ 4 gives every quorum queue.
    private static let usualLimit = 20

    /// Whole sentences.
    package let warning: String
    /// Whether one more delivery could drop a message. How often it was delivered shows only once it is delivered again.
    package let mayDrop: Bool

    /// For a queue as it was last read, at an endpoint.
    init(_ queue: QueueInfo?, _ capabilities: EndpointCapabilities?) {
        let isQuorum = queue?.type == "quorum" && capabilities?.product != .lavinMQ
        let isFree = capabilities?.product == .rabbitMQ && capabilities?.isAtLeast(4, 3) == true
        let limit = queue.flatMap { Self.deliveryLimit(of: $0, capabilities) }
        let marked =
            isQuorum
            ? "Those put back are marked redelivered, and their order may change."
            : "Those put back are marked redelivered, and keep their place."
        guard let limit, isQuorum || capabilities?.product == .lavinMQ else {
            (warning, mayDrop) = (marked, false)
            return
        }
        let end =
            "after \(Figures.exact(limit)) a message is \(queue?.deadLetterExchange == nil ? "dropped" : "dead-lettered")"
        let cause =
            isFree ? "Only a lost connection counts as a failed delivery" : "Each return counts as a failed delivery"
        (warning, mayDrop) = ("\(marked) \(cause): \(end).", !isFree || limit < Self.usualLimit)
    }

    /// For a queue as it is now. The statistics lag, so the policies are read too.
    package static func read(_ id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> RequeueEffect {
        var queue = try await endpoint.listedQueue(id, withStatistics: false)
        let broker = try await endpoint.capabilities()
        if queue.effectivePolicyDefinition == nil {
            let policies = try await endpoint.allPolicies(vhost: id.vhost)
            queue.effectivePolicyDefinition = PolicyIndex(policies, on: broker).strictestDefinition(of: queue)
        }
        return RequeueEffect(queue, broker)
    }

    /// The queue's delivery limit; nil if it has none.
    static func deliveryLimit(of queue: QueueInfo, _ endpoint: EndpointCapabilities?) -> Int? {
        // With statistics, RabbitMQ 4 reports the limit. A negative number means no limit.
        let configured = QueueRules(queue).deliveryLimit(on: queue.deliveryLimit == nil ? endpoint : nil)
        return [queue.deliveryLimit, configured].compactMap { $0 }.filter { $0 >= 0 }.min()
    }
}
