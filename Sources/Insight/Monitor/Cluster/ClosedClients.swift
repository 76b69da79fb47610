package import WarrenManagementModel

/// What happens when the connections to one node are closed, as they are when the node stops.
package struct ClosedClients: Sendable {
    /// The auto-delete queues that lose their last consumer. They may be on any node.
    package let deletedQueues: [QueueID]
    /// The queues that are known to have a consumer on another node. The fate of any other auto-delete queue is
    /// unknown.
    package let consumedElsewhere: Set<QueueID>
    /// The other effects, as text. They are no reason to keep the node running.
    package let notes: [String]

    package init(deletedQueues: [QueueID] = [], consumedElsewhere: Set<QueueID> = [], notes: [String] = []) {
        self.deletedQueues = deletedQueues
        self.consumedElsewhere = consumedElsewhere
        self.notes = notes
    }
}

extension QueueInfo {
    /// Whether a client of another node could make this queue lose messages, merely by disconnecting: those that it holds,
    /// or those that keep arriving.
    package var mayLoseMessagesWithConsumer: Bool {
        guard self.autoDelete == true, self.exclusive != true, self.consumers != 0 else { return false }
        let rates = [self.messageStats?.publish?.rate, self.messageStats?.deliverGet?.rate]
        return self.messages != 0 || rates.contains { $0 ?? 0 > 0 }
    }
}
