import Synchronization

/// Something that a panel asks of the runner besides polls and mutations. Its answers come back as
/// ``ConsoleEvent/news(_:)``.
protocol Request: Hashable, Sendable {
    /// Begins the work, and returns at once: the caller owns the screen.
    func send(_ context: BrokerServices)
}

/// A request of any type, as a part of an effect that tests can compare.
struct AnyRequest: Hashable, Sendable {
    let base: any Request

    static func == (left: Self, right: Self) -> Bool { AnyHashable(left.base) == AnyHashable(right.base) }
    func hash(into hasher: inout Hasher) { hasher.combine(base) }
}

/// The tasks of a panel that outlive one request, such as a tail.
protocol Worker: Sendable {
    init(_ context: BrokerServices)
    /// The user has asked for new data.
    func refresh()
    /// Ends the tasks for good.
    func close()
    /// Whether it has something on the broker that it must remove before the process ends. It posts an event afterwards.
    var isBusy: Bool { get }
}

extension Worker {
    func refresh() {}
    var isBusy: Bool { false }
}

/// The workers on one broker: one of each type, made at its first use.
final class Workers: Sendable {
    private let contents = Mutex<(all: [any Worker], isClosed: Bool)>(([], false))

    func worker<Kind: Worker>(_: Kind.Type, _ context: BrokerServices) -> Kind {
        contents.withLock { contents in
            if let known = contents.all.lazy.compactMap({ $0 as? Kind }).first { return known }
            let worker = Kind(context)
            if contents.isClosed { worker.close() }
            contents.all.append(worker)
            return worker
        }
    }

    var isBusy: Bool { contents.withLock { $0.all }.contains { $0.isBusy } }

    func refresh() { for worker in contents.withLock({ $0.all }) { worker.refresh() } }

    func close() {
        contents.withLock { contents in
            contents.isClosed = true
            for worker in contents.all { worker.close() }
        }
    }
}
