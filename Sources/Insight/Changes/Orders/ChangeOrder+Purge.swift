import WarrenBasics
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor

extension ChangeOrder {
    /// Removes a queue's ready messages. Only AMQP returns their number, so it is used if it certainly leads to the
    /// same broker.
    package static func purgeQueue(_ id: QueueID) -> ChangeOrder {
        var order = ChangeOrder(
            words: Words(verb: "purge", inProgress: "Purging", queue: id.name),
            target: id, operations: [.purgeQueue(id)], kind: .purge,
            readBlastRadius: QueueRemoval(purging: id).readOne,
            perform: { clients throws(EndpointError) in
                let endpoint = clients.endpoint
                if let purger = clients.mover as? any QueuePurging, let count = try await purger.purge(id, at: endpoint)
                {
                    return .removed(count)
                }
                // If this fails, the result says that the count is unknown.
                let estimate = try? await endpoint.listedQueue(id, withStatistics: false).messagesReady
                if Task.isCancelled { throw .notBegun("the purge", reason: "it was stopped") }
                let count = try await endpoint.purgeQueue(vhost: id.vhost, name: id.name)
                return count.map(OrderResult.removed) ?? .purgedAbout(estimate)
            }, evidence: .emptyQueue(id))
        order.actsAtOnce = true
        order.permissions = [(id.name, .purge)]
        return order
    }
}
