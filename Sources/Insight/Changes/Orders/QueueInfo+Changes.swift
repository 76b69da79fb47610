import WarrenCluster
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMessagesModel

/// What must be known of a queue before it is changed. A refusal is nil if nothing stands in the way.
extension QueueInfo {
    /// Takes the message counts from a list without statistics. Such a list is more recent, because RabbitMQ's
    /// statistics are up to 10 s old.
    mutating func updateCounts(from listed: QueueInfo) {
        guard let ready = listed.messagesReady else { return }
        if let bytes = self.messageBytesReady, let count = self.messagesReady, count != ready {
            // Assume that the mean message size is unchanged. An empty queue has none.
            self.messageBytesReady = count > 0 ? (bytes / count) &* ready : nil
        }
        self.messages = listed.messages
        self.messagesReady = ready
        self.messagesUnacknowledged = listed.messagesUnacknowledged
    }

    /// Takes the ready messages and the consumers from a passive declaration, which is answered by the queue itself.
    mutating func updateCounts(from length: QueueLength) {
        let notReady = [heldBack, self.messagesUnacknowledged ?? 0].saturatedSum
        self.messages = [length.ready, notReady].saturatedSum
        self.messagesReady = length.ready
        self.consumers = length.consumers
    }

    package var exclusiveRefusal: String? {
        self.exclusive == true ? "the queue is exclusive to the connection that declared it" : nil
    }

    /// Why the broker would refuse to delete it; nil if it would not.
    package var deletionRefusal: String? {
        self.isProtected == true ? "the queue is protected: a plugin of the broker owns it" : nil
    }

    /// Checks both the queue's state and the list of nodes, because either may be out of date. A drained node counts
    /// as down, because it has stopped its members.
    package func majorityRefusal(among nodes: [NodeInfo]) -> String? {
        let downNodes = nodes.filter { $0.isListedAsDown || $0.beingDrained == true }.map(\.name)
        let members = Set(self.members ?? [])
        let isMinority = !members.isEmpty && !Quorum(of: members.count).isMet(by: members.subtracting(downNodes).count)
        guard isMinority || self.state == "minority" else { return nil }
        return "the queue is unavailable: most members are unreachable"
    }

    package func outageRefusal(among nodes: [NodeInfo]) -> String? {
        if let refusal = majorityRefusal(among: nodes) { return refusal }
        if isDown { return "the queue is \(self.state ?? "down")" }
        let node = nodes.first { $0.name == self.node }
        return node?.running == false ? "its node \(self.node ?? "") is down" : nil
    }

    package func purgeRefusal(among nodes: [NodeInfo]) -> String? {
        if let refusal = exclusiveRefusal ?? outageRefusal(among: nodes) { return refusal }
        return self.type == .stream ? "streams cannot be purged; they drop messages by age and size" : nil
    }
}
