import Synchronization

/// Work that a panel asks the runner to do, other than polling or a ``ConsoleOrder``. The results come back through
/// ``BrokerServices/post``.
package protocol PanelRequest: Hashable, Sendable {
    /// Starts the work and returns immediately, because it is called on the thread that draws the screen.
    func send(_ context: BrokerServices)
}

/// Owns a panel's long-running tasks, such as tailing a queue, which outlive a single request.
package protocol Worker: Sendable {
    init(_ context: BrokerServices)
    /// Called when the user asks for a refresh, or after a change to the broker.
    func refresh()
    /// Cancels the tasks permanently.
    func close()
    /// Whether it still has to clean up on the broker before the process exits. It posts an event when it has finished.
    var isBusy: Bool { get }
}

extension Worker {
    package func refresh() {}
    package var isBusy: Bool { false }
}

/// The workers on one broker: one of each type, made at its first use.
package final class Workers: Sendable {
    package init() {}

    private let contents = Mutex<(all: [any Worker], isClosed: Bool)>(([], false))

    /// Returns the worker of the given type, and creates it if there is none yet. A worker that is created after
    /// ``close()`` is closed at once.
    package func worker<Kind: Worker>(_: Kind.Type, _ context: BrokerServices) -> Kind {
        contents.withLock { contents in
            if let existingWorker = contents.all.lazy.compactMap({ $0 as? Kind }).first { return existingWorker }
            let worker = Kind(context)
            if contents.isClosed { worker.close() }
            contents.all.append(worker)
            return worker
        }
    }

    private var allWorkers: [any Worker] { contents.withLock { $0.all } }

    /// Whether any worker still has to clean up on the broker.
    package var isBusy: Bool { allWorkers.contains { $0.isBusy } }

    package func refresh() { for worker in allWorkers { worker.refresh() } }

    package func close() {
        contents.withLock { contents in
            contents.isClosed = true
            for worker in contents.all { worker.close() }
        }
    }
}
