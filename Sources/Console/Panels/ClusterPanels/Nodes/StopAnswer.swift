import WarrenBasics
import WarrenChanges
import WarrenCluster
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenMonitor

/// The answer to "may I stop this node now?".
package struct StopAnswer: Sendable {
    /// "yes", "wait", "no", "unknown", or how many queues would be unavailable.
    package let word: String
    package let reason: String
    package let role: ThemeRole

    package var text: String { "\(word): \(reason)" }

    /// Sums up the most serious objections to stopping `node`. Returns nil if the node is already unavailable, or is
    /// the only node.
    init?(_ node: String, _ monitor: MonitorState) {
        guard monitor.cluster.nodes.count > 1, monitor.cluster[node]?.isAway == false else { return nil }
        let check = StopCheck(of: node, monitor, clients: monitor[ClosedClients.byNode].map { $0[node] })
        // The objections are sorted with the most serious answer first.
        guard let answer = check.objections.first?.answer else {
            word = "yes"
            reason = (["no queue would stop"] + check.notes).joined(separator: "; ")
            role = .good
            return
        }
        word = answer == .unavailable ? "\(Figures.count(check.unavailableQueues.count)) unavailable" : answer.rawValue
        reason = check.objections.filter { $0.answer == answer }.map(\.reason).joined(separator: "; ")
        role = answer == .no ? .critical : .warning
    }
}
