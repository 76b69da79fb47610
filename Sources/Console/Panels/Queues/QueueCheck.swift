import Management
import Monitor

/// A condition that a queue must meet for an action.
struct QueueCheck: Sendable {
    /// Why a queue does not meet it; nil if it does.
    let refusal: @Sendable (QueueInfo, ConsoleState) -> String?

    /// The condition for the marked queues, or else for the selected one. One marked queue that meets it is enough: the
    /// others are left out.
    var need: Need {
        Need { state in
            let queues = state.actsOnMarks ? state.markedRows.compactMap(\.queue) : state.knownQueue.map { [$0] } ?? []
            let reasons = queues.map { refusal($0, state) }
            return reasons.contains(nil) ? nil : reasons.first ?? nil
        }
    }

    static let notExclusive = QueueCheck { queue, _ in
        queue.exclusive == true ? "the queue is exclusive to the connection that declared it" : nil
    }

    /// For actions over the management API. The embedded broker is asked without URLs.
    static let addressable = QueueCheck { queue, state in
        state.isEmbedded ? nil : queue.vhost.urlProblem ?? queue.name.urlProblem ?? queue.name.amqpProblem
    }

    static let reachable = QueueCheck { queue, state in
        if queue.isDown {
            return queue.state == "minority"
                ? "the queue is unavailable: most of its members are down" : "the queue is \(queue.state ?? "down")"
        }
        let node = state.monitor.nodes.value?.first { $0.name == queue.node }
        return node?.running == false ? "its node \(queue.node ?? "") is down" : nil
    }

    /// `reason` tells why the action does not work on a stream.
    static func noStream(_ reason: String) -> QueueCheck { QueueCheck { queue, _ in queue.isStream ? reason : nil } }
}
