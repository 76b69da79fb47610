import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

/// The traffic that the broker's samples miss, in each step of a `QueueFlow`. The broker keeps no history of it, so it is
/// noted as the diagnosis finds it.
struct UncountedFlows: Sendable {
    private var steps: [(index: Int, traffic: [QueueID: UncountedTraffic])] = []

    mutating func record(_ traffic: [QueueID: UncountedTraffic], at time: Milliseconds) {
        let index = QueueFlow.index(at: time)
        let oldest = QueueFlow.index(at: time - FlowWatch.retention)
        steps.removeAll { $0.index == index || $0.index < oldest }
        steps.append((index, traffic))
    }

    /// Adds the rates of AMQP 1.0 links to a sample, and marks what is still missing. A step that was not noted is taken
    /// to have the clients of the one before it, or else of the first, with unknown rates.
    func complete(_ sample: inout QueueFlow.Sample, of queue: QueueID, step index: Int) {
        guard let step = steps.last(where: { $0.index <= index }) ?? steps.first, let traffic = step.traffic[queue]
        else { return }
        let isCurrent = (0...1).contains(index - step.index)
        if case .measured(let rate) = traffic.incoming, isCurrent {
            // A sample without counted publishes has the growth of the queue instead, so a sum would be too high.
            sample.published = max(sample.published, rate)
        } else if traffic.incoming != nil {
            sample.missesPublishes = true
        }
        if case .measured(let rate) = traffic.outgoing, isCurrent {
            sample.delivered += rate
            sample.finished += rate
        } else if traffic.outgoing != nil {
            sample.missesDeliveries = true
        }
    }
}
