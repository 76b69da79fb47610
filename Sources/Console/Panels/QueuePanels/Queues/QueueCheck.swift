import WarrenBasics
import WarrenChanges
import WarrenDiagnosis
import WarrenManagementModel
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

    static let notExclusive = QueueCheck { queue, _ in queue.exclusiveRefusal }

    /// The management API must be able to name the queue in a URL. The embedded broker needs no URLs.
    static let addressable = QueueCheck { queue, state in
        state.isEmbedded ? nil : queue.vhost.urlProblem ?? queue.name.urlProblem ?? queue.name.amqpProblem
    }

    static let notProtected = QueueCheck { queue, _ in queue.deletionRefusal }

    static let hasMajority = QueueCheck { queue, state in queue.majorityRefusal(among: state.monitor.nodes.value ?? [])
    }
    static let reachable = QueueCheck { queue, state in queue.outageRefusal(among: state.monitor.nodes.value ?? []) }
    static let purgeable = QueueCheck { queue, state in queue.purgeRefusal(among: state.monitor.nodes.value ?? []) }

    /// A check that refuses streams. `reason` tells the user why the action does not work on a stream.
    static func noStream(_ reason: String) -> QueueCheck { QueueCheck { queue, _ in queue.isStream ? reason : nil } }
}

extension PanelContext {
    /// The marked queues that pass all checks, and a sentence about the others.
    func markedQueues(passing checks: [QueueCheck]) -> (queues: [QueueInfo], omission: String?) {
        var queues: [QueueInfo] = []
        var omitted: [String] = []
        for queue in markedRows.compactMap(\.queue) {
            if let reason = checks.lazy.compactMap({ $0.refusal(queue, self) }).first {
                omitted.append("\(queue.name) (\(reason))")
            } else {
                queues.append(queue)
            }
        }
        return (queues, omitted.isEmpty ? nil : "Left out: \(Figures.some(omitted, limit: 2)).")
    }
}
