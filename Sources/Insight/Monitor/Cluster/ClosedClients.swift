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
    /// Whether a client of another node could delete this queue with its messages, merely by disconnecting.
    package var mayLoseMessagesWithConsumer: Bool {
        self.autoDelete == true && self.exclusive != true && self.messages != 0 && self.consumers != 0
    }
}
