import WarrenBasics
import WarrenChanges
import WarrenDrillModel
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Choosing the queues whose confirms are measured.
extension Action {
    package static let watch = Action(
        name: "watch", defaultKeys: [" "], label: "watch queue",
        description: "measure the outages of the selected queue, or stop; at most ten queues",
        group: .list, needsSelection: true, footerRank: 3,
        labelWhileOn: { state in
            let isWatched = state.failover.target(state.monitor).map(state.monitor.watched.contains)
            return isWatched == true ? "stop watching" : nil
        },
        run: { state in
            let isKeptByRemoteBroker = state.monitor.recordsTimeline && state.monitor.capabilities?.isEmbedded == false
            if isKeptByRemoteBroker, state.writeGuard.isReadOnly {
                return [.note("watch: this console is read-only, so it shows the queues that others watch")]
            }
            guard let newWatchList = state.failover.watchListTogglingTarget(state.monitor),
                let id = state.failover.target(state.monitor)
            else {
                return [.note("watch: at most \(ClusterTimeline.watchedMax) queues; unwatch one first")]
            }
            return [FailoverPanel.change { $0.select(id) }, .monitor(.watch(newWatchList))]
        })

    package static let probe = Action(
        name: "probe", defaultKeys: ["P"], label: "probe",
        description: "start or stop measuring confirms through each node",
        group: .change, isDangerous: true, needs: [.probe], footerRank: 4,
        labelWhileOn: { state in state.monitor.probe?.hasEnded == false ? "stop probe" : nil },
        run: { state in
            if let probe = state.monitor.probe, !probe.hasEnded { return [.confirm(.stopProbe(probe.name))] }
            return state.act(on: state.probeName) { [.confirm(.startProbe($0))] }
        })
}

extension PanelContext {
    /// The vhost and the name for a probe; nil if none can be started.
    package var probeName: QueueID? { broker.probeName.map { QueueID(vhost: pageRequest.vhost ?? "/", name: $0) } }
}

extension Precondition {
    fileprivate static let probe = Precondition.endpoint { endpoint, state in
        if endpoint.recordsTimeline { return "not needed: this broker records confirms itself" }
        return state.probeName == nil ? "no AMQP address is known; specify one with --amqp" : nil
    }
}

extension ConsoleOrder {
    package static func startProbe(_ queue: QueueID) -> ConsoleOrder {
        let work: ChangeOrder.Work = { context throws(EndpointError) in
            guard let probe = try context.console.probe else {
                throw .notBegun("the probe", reason: "no AMQP address is known")
            }
            try await context.console.monitor.probe(probe, named: queue)
            return .accepted
        }
        return ConsoleOrder(.startProbe(queue, perform: work))
    }

    package static func stopProbe(_ queue: QueueID) -> ConsoleOrder {
        let work: ChangeOrder.Work = { context throws(EndpointError) in
            try await context.console.monitor.probe(nil, named: nil)
            return .accepted
        }
        return ConsoleOrder(.stopProbe(queue, perform: work))
    }
}
