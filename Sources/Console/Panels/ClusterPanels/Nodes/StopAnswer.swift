/// The answer to "may I stop this node now?".
package struct StopAnswer: Sendable {
    /// "yes", "wait", "no", "unknown", or how many queues would be unavailable.
    package let word: String
    package let reason: String
    package let role: ThemeRole

    package var text: String { "\(word): \(reason)" }

    /// Nil for a node that is away or is the only one.
    init?(_ node: String, _ monitor: MonitorState) {
        let nodes = monitor.cluster.nodes
        guard nodes.count > 1, monitor.cluster[node]?.isAway == false else { return nil }
        guard let page = monitor.queues.value else {
            (word, reason, role) = ("unknown", "the queues have not been read", .warning)
            return
        }
        let check = StopCheck(of: node, monitor)
        let impact = check.impact
        let partial =
            NodeContext.isWhole(monitor)
            ? nil : "only \(page.items.count.counting("queue")) of this view could be checked"
        let returning = nodes.first {
            $0.name != node
                && ($0.state == .starting || $0.isServing && !StopCheck.behind(on: $0.name, monitor).isEmpty)
        }
        if impact.stopsCluster, let returning, !returning.isServing {
            (word, reason, role) = (
                "wait", "the cluster would have no majority until \(returning.name) is serving", .warning
            )
        } else if impact.stopsCluster {
            (word, reason, role) = ("no", "the cluster would lose its majority", .critical)
        } else if !impact.losesMajority.isEmpty {
            let cause = returning.map { ", until \($0.name) has caught up" } ?? ""
            (word, role) = (returning == nil ? "no" : "wait", returning == nil ? .critical : .warning)
            reason = "\(ClusterSnapshot.list(impact.losesMajority)) would have no majority\(cause)"
        } else if let doubt = check.doubt ?? partial {
            (word, reason, role) = ("unknown", doubt, .warning)
        } else if !impact.unavailable.isEmpty {
            let (stopped, lost) = (impact.unavailable, impact.transient)
            (word, role) = ("\(Figures.count(stopped.count)) unavailable", .warning)
            reason =
                "\(ClusterSnapshot.list(impact.unavailable)) would be unavailable until it is back"
                + (lost.isEmpty ? "" : "; \(ClusterSnapshot.list(lost)) would be lost (not durable)")
        } else {
            (word, reason, role) = ("yes", "no queue would stop", .good)
        }
    }
}
