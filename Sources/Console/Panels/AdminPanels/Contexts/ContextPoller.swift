import Synchronization
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

extension PanelEffect {
    /// The effect that stores the result of polling a context, and refreshes the list of contexts.
    package static func storeSummary(of context: String, _ result: Result<BrokerSummary, EndpointError>) -> PanelEffect
    {
        ContextsPanel.update { panel, state in
            // The panel may have no list yet, in which case `state.contextList` creates one.
            panel.contextList = state.contextList
            panel.contextList?.receive(result, of: context, at: state.now)
            return [.reload(.contexts)]
        }
    }
}

/// A request to poll the contexts in `names`, and to stop polling any others.
struct PollContexts: PanelRequest {
    let names: [String]

    func send(_ context: BrokerServices) { context.worker(ContextPoller.self).poll(names) }
}

/// Polls the brokers of the contexts. Each context has its own task, so a slow broker does not delay the others.
private final class ContextPoller: Worker {
    private let services: BrokerServices
    private let tasks = Mutex<[String: Task<Void, Never>]>([:])

    init(_ context: BrokerServices) { services = context }

    /// Stops all polling, and starts it afresh for the contexts in `names`.
    func poll(_ names: [String]) {
        tasks.withLock { tasks in
            for task in tasks.values { task.cancel() }
            tasks = [:]
            for name in names {
                tasks[name] = Task { [services] in
                    await services.watchContext(name) { services.post([.storeSummary(of: name, $0)]) }
                }
            }
        }
    }

    /// Restarts the polling of the same contexts, so that their brokers are asked at once.
    func refresh() { poll(tasks.withLock { Array($0.keys) }) }
    func close() { poll([]) }
}
