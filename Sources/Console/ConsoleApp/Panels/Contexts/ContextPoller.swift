import Synchronization
import WarrenManagementModel
import WarrenMonitor

extension Effect {
    /// Polls these contexts, and no others.
    static func pollContexts(_ names: [String]) -> Effect { .request(AnyRequest(base: PollContexts(names: names))) }
}

extension ConsoleEvent {
    /// The figures of a context, or why there are none.
    static func glance(of context: String, _ result: Result<BrokerSummary, EndpointError>) -> ConsoleEvent {
        .news { state in
            let now = state.now
            state.contextList.receive(result, of: context, at: now)
            state.updateList(of: .contexts)
        }
    }
}

private struct PollContexts: Request {
    let names: [String]

    func send(_ context: BrokerServices) { context.worker(ContextPoller.self).poll(names) }
}

/// Each context has a task of its own, so a slow one delays no other.
private final class ContextPoller: Worker {
    private let directory: BrokerDirectory?
    private let post: @Sendable (ConsoleEvent) -> Void
    private let tasks = Mutex<[String: Task<Void, Never>]>([:])

    init(_ context: BrokerServices) { (directory, post) = (context.directory, context.post) }

    func poll(_ names: [String]) {
        tasks.withLock { tasks in
            for task in tasks.values { task.cancel() }
            tasks = [:]
            for name in names {
                tasks[name] = Task { [directory, post] in await directory?.watch(name) { post(.glance(of: name, $0)) } }
            }
        }
    }

    func refresh() { poll(tasks.withLock { Array($0.keys) }) }
    func close() { poll([]) }
}
