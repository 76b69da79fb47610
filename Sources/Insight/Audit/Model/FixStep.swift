package import WarrenManagementModel

/// A step that the audit proposes, to fix a finding. No step deletes a message.
package enum FixStep: Hashable, Sendable {
    /// Declares a durable queue with these arguments.
    case declareQueue(QueueID, arguments: [String: JSONValue])
    /// Declares a durable fanout exchange.
    case declareFanout(ObjectID)
    case bind(BindingInfo)
    /// Sets a policy for a single queue or exchange. It displaces the policy that applied before, and so repeats that
    /// policy's settings. `seen` holds the vhost's policies at the time of the audit, to detect later changes.
    case setPolicy(PolicyInfo, seen: [PolicyInfo])
    /// Adds a member of a quorum queue on a node.
    case addMember(QueueID, node: String)
    /// Copies the messages of a mirrored queue to its mirrors.
    case synchronise(QueueID)
    /// Spreads the leaders of quorum queues over the nodes.
    case spreadLeaders

    /// What the step does, and what the user must know before applying it.
    package var sentence: String {
        switch self {
        case .declareQueue(let id, let arguments):
            let type = arguments["x-queue-type"].map { "\($0)" } ?? "classic"
            let opening = "Declares the \(type) queue \(id.name)."
            guard let bytes = arguments["x-max-length-bytes"]?.integerValue,
                let length = arguments["x-max-length"]?.integerValue
            else { return "\(opening) It grows until it is read." }
            return
                "\(opening) Messages wait there until you move them back. Beyond \((bytes / Auditor.megabyte).grouped) MB or \(length.counting("message")), they are lost."
        case .declareFanout(let id):
            return "Declares the fanout exchange \(id.name). A client that declares it with another type is refused."
        case .bind(let binding):
            let key = binding.routingKey.isEmpty ? "" : " with the key \(binding.routingKey)"
            return "Binds \(binding.destination) to \(binding.source)\(key)."
        case .setPolicy(let policy, _):
            let text = "Sets the policy \(policy.name) with the highest priority: \(policy.definition.pairs)."
            guard policy.definition["overflow"] == "reject-publish" else { return text }
            return text
                + " At a length limit the queue refuses messages. Publishers that ignore a nack lose them, and those that retry create duplicates in other queues."
        case .addMember(let id, let node): return "Adds a member to \(id.name) on \(node)."
        case .synchronise(let id): return "Copies \(id.name) to its mirrors. The queue is blocked meanwhile."
        case .spreadLeaders: return "Spreads the leaders over the nodes."
        }
    }

    /// The tag that a user needs to make this change.
    package var tag: EndpointUser.Tag {
        switch self {
        case .declareQueue, .declareFanout, .bind: .management
        case .setPolicy: .policymaker
        case .addMember, .synchronise, .spreadLeaders: .administrator
        }
    }

}
