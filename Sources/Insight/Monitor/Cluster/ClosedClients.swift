package import WarrenManagementModel

/// What happens when the connections to one node are closed, as they are when the node stops.
package struct ClosedClients: Sendable {
    /// The auto-delete queues that lose their last consumer. They may be on any node.
    package let deletedQueues: [QueueID]
    /// The names of the auto-delete queues whose consumers cannot be traced to a node.
    package let undecidedQueues: Set<String>
    /// The other effects, as text. They are no reason to keep the node running.
    package let notes: [String]

    package init(deletedQueues: [QueueID] = [], undecidedQueues: Set<String> = [], notes: [String] = []) {
        self.deletedQueues = deletedQueues
        self.undecidedQueues = undecidedQueues
        self.notes = notes
    }
}

extension QueueInfo {
    /// Whether a client of another node could delete this queue with its messages, merely by disconnecting.
    package var mayLoseMessagesWithConsumer: Bool {
        self.autoDelete == true && self.exclusive != true && self.messages != 0 && self.consumers != 0
    }
}
