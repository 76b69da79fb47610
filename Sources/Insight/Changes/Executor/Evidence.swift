import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenTopology

/// The broker state that proves that a change was carried out. It is checked if the broker did not respond to the
/// change.
package enum Evidence: Sendable {
    case queue(QueueID, exists: Bool)
    case emptyQueue(QueueID)
    case member(of: QueueID, node: String, exists: Bool)
    case exchange(ObjectID, exists: Bool)
    case binding(BindingInfo)
    case policy(PolicyInfo)
    case setting(Setting)
    case user(String)
    case vhost(String)
    /// The object no longer exists: ``ChangeOrder/readBlastRadius`` fails with "not found".
    case targetIsGone
}

extension ChangeOrder {
    /// Whether the broker's state shows that the change was made. Nil if the state is inconclusive or the broker does
    /// not answer, in which case the console asks again.
    package func isDone(at endpoint: any Inspecting) async -> Bool? {
        do throws(EndpointError) {
            return try await readEvidence(at: endpoint)
        } catch {
            // "Not found" proves a change that removes its target. Any other error is inconclusive.
            guard case .notFound = error, case .targetIsGone? = evidence else { return nil }
            return true
        }
    }

    /// Reads the state that ``evidence`` describes. Returns true if it shows the change, false if it does not, and nil
    /// if it is inconclusive, as it is while a queue is down.
    private func readEvidence(at endpoint: any Inspecting) async throws(EndpointError) -> Bool? {
        switch evidence {
        case nil: return nil
        case .queue(let id, let exists):
            let queue = try await endpoint.reader.existingQueue(id, with: .statistics)
            if queue?.isDown == true { return nil }
            let isFound = queue != nil
            return isFound == exists
        case .emptyQueue(let id):
            // A queue with messages is inconclusive, because they may have arrived after the purge.
            let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
            let isKnownEmpty = !queue.isDown && queue.messagesReady == 0
            return isKnownEmpty ? true : nil
        case .member(let id, let node, let exists):
            let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
            guard !queue.isDown, let members = queue.members else { return nil }
            return members.contains(node) == exists
        case .exchange(let id, let exists):
            let isFound = try await endpoint.reader.exchange(id) != nil
            return isFound == exists
        case .binding(let binding):
            return try await endpoint.reader.bindings(binding.destinationScope).contains {
                $0.source.exact == binding.source.exact && $0.routingKey.exact == binding.routingKey.exact
                    && $0.arguments == binding.arguments
            }
        case .policy(let policy): return try await endpoint.reader.policies(in: policy.vhost).contains(policy)
        case .setting(let setting):
            let id = setting.id
            return try await endpoint.configuring.settings([id.kind], vhost: id.vhost, name: id.name).contains(setting)
        case .user(let name): return try await !endpoint.configuring.settings([.user], vhost: nil, name: name).isEmpty
        case .vhost(let name): return try await endpoint.reader.vhosts().contains { $0.name.exact == name.exact }
        case .targetIsGone:
            // This throws `notFound` if the object is gone, which `isDone(at:)` treats as success.
            _ = try await readBlastRadius(PlanSource(endpoint), .empty)
            return false
        }
    }
}
