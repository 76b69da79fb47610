import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// A condition that a queue must meet for an action.
struct QueueCheck: Sendable {
    /// Why a queue does not meet it; nil if it does.
    let refusal: @Sendable (QueueInfo, any PanelContext) -> String?

    /// This check as a precondition on the marked queues, or on the selected queue if none are marked. It is enough
    /// that one marked queue passes, because the action skips the others.
    var asPrecondition: Precondition {
        Precondition { state in
            var queues: [QueueInfo] = []
            if state.actsOnMarks {
                queues = state.markedRows.compactMap(\.queue)
            } else if let selectedQueue = state.knownQueue {
                queues = [selectedQueue]
            }
            let reasons = queues.map { refusal($0, state) }
            let anyQueuePasses = reasons.contains(nil)
            guard !anyQueuePasses, let firstReason = reasons.first else { return nil }
            return firstReason
        }
    }

    static let notExclusive = QueueCheck { queue, _ in
        queue.exclusive == true ? "the queue is exclusive to the connection that declared it" : nil
    }

    /// The management API must be able to name the queue in a URL. The embedded broker needs no URLs.
    static let addressable = QueueCheck { queue, state in
        state.isEmbedded ? nil : queue.vhost.urlProblem ?? queue.name.urlProblem ?? queue.name.amqpProblem
    }

    static let notProtected = QueueCheck { queue, _ in queue.deletionRefusal }

    /// Requires that a majority of the queue's members is up. It checks both the queue's state and the list of nodes,
    /// because either may be out of date. A drained node counts as down, because it has stopped its members.
    static let hasMajority = QueueCheck { queue, state in
        let nodes = state.monitor.nodes.value ?? []
        let downNodes = nodes.filter { $0.running == false || $0.beingDrained == true }.map(\.name)
        let members = Set(queue.members ?? [])
        let isMinority = !members.isEmpty && members.subtracting(downNodes).count <= members.count / 2
        guard isMinority || queue.state == "minority" else { return nil }
        return "the queue is unavailable: most of its members are down"
    }

    static let reachable = QueueCheck { queue, state in
        if let refusal = hasMajority.refusal(queue, state) { return refusal }
        if queue.isDown { return "the queue is \(queue.state ?? "down")" }
        let node = state.monitor.nodes.value?.first { $0.name == queue.node }
        return node?.running == false ? "its node \(queue.node ?? "") is down" : nil
    }

    /// A check that refuses streams. `reason` tells the user why the action does not work on a stream.
    static func noStream(_ reason: String) -> QueueCheck { QueueCheck { queue, _ in queue.isStream ? reason : nil } }
}

extension QueueInfo {
    /// Why the broker would refuse to delete it; nil if it would not.
    package var deletionRefusal: String? {
        self.isProtected == true ? "the queue is protected: a plugin of the broker owns it" : nil
    }
}
