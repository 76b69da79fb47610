package import WarrenManagementModel

extension ConversionPlan {
    /// What a conversion must remember once the original queue is deleted. It is kept in an argument of the temporary
    /// queue, so that any process can finish the work. Brokers ignore arguments that do not begin with `x-`.
    package struct Record: Sendable, Codable {
        static let conversionArgument = "warren-conversion"
        /// A rebuild has an argument of its own, because release 0.6 would finish it as a conversion to a quorum queue.
        static let rebuildArgument = "warren-rebuild"

        /// The durability and the arguments that the original queue was declared with.
        package var durable: Bool
        package var arguments: [String: JSONValue]
        /// The policy that gives the quorum queue the settings of the classic one; nil if it needs none.
        package var policy: PolicyInfo?
        /// The delivery limit that the quorum queue is declared with; nil if it has none, or gets it from its policy.
        var deliveryLimit: Int?
        /// Nil for a conversion to a quorum queue.
        package var rebuild: Rebuild?

        var argument: String { rebuild == nil ? Self.conversionArgument : Self.rebuildArgument }
        package var originalType: QueueType { rebuild?.type ?? .classic }
        package var policyChange: PolicyChange? { rebuild?.policyChange ?? policy.map { PolicyChange(setting: $0) } }

        /// The settings with which a rollback declares the original queue again.
        package var original: QueueSettings { QueueSettings(durable: durable, arguments: arguments) }
        /// The settings with which the new queue is declared.
        package var target: QueueSettings {
            if let rebuild { return QueueSettings(durable: durable, arguments: rebuild.newArguments) }
            var settings = QueueSettings(type: .quorum, arguments: forQuorumQueue(arguments, prefix: "x-"))
            if let deliveryLimit { settings.arguments["x-delivery-limit"] = .integer(deliveryLimit) }
            return settings
        }

        /// Whether a queue is what the conversion is meant to make.
        package func isTarget(_ queue: QueueInfo) -> Bool { rebuild?.isResult(queue) ?? (queue.type == .quorum) }
    }
}
