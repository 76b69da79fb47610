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
            readBlastRadius: { endpoint, _ throws(EndpointError) in .purging(try await endpoint.purgeableQueue(id)) },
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
        order.permissions = [(id.name, .purge)]
        return order
    }
}

extension Inspecting {
    /// Reads a queue with the most recent counts that the API has.
    /// - Throws: `notBegun` if the queue cannot be purged.
    func purgeableQueue(_ id: QueueID) async throws(EndpointError) -> QueueInfo {
        var queue = try await queue(vhost: id.vhost, name: id.name)
        if let reason = queue.purgeRefusal(among: try await visibleNodes()) {
            throw .notBegun("the purge", reason: reason)
        }
        if try await capabilities().has(.delayedStatistics) {
            queue.updateCounts(from: try await listedQueue(id, withStatistics: false))
        }
        return queue
    }
}

extension BlastRadius {
    /// What a purge destroys: the ready messages, and possibly delayed messages and dead letters.
    package static func purging(_ queue: QueueInfo) -> BlastRadius {
        // The counts come from the broker, so let an overflow wrap rather than trap.
        BlastRadius(lostMessages: queue.messagesReady.map { $0 &+ queue.heldBack }) { age in
            let ready = queue.messagesReady.map { "\($0.grouped) ready will be deleted (\(age))." }
            var sentences = [
                ready ?? "All ready messages will be deleted; the broker has not reported their number yet."
            ]
            sentences += Self.sentences(heldBack: queue.heldBack, isPurge: true)
            if queue.messagesUnacknowledged != 0 {
                let unacked = queue.messagesUnacknowledged.map { "\($0.grouped) unacked" } ?? "Any unacked messages"
                sentences.append("\(unacked) stay with their consumers and may be requeued.")
            }
            return sentences
        }
    }

}
