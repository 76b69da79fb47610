internal import WarrenManagementModel

/// Gets messages from a quorum queue for the management API. Each get goes through the queue's Raft log, one after the
/// other.
final class QuorumFetch {
    private let queue: QuorumQueue
    private let count: Int
    private let mode: AckMode
    /// The most bytes of each body to return; nil for whole bodies.
    private let truncate: Int?
    private var messages: [FetchedMessage] = []
    private var fetchedBytes = 0
    /// The ids of the temporary consumers that the queue creates, one for each get. Ending such a consumer requeues its
    /// unsettled message. They are all ended after the last get, so that no message is read twice.
    private var pseudoConsumers: [UInt64] = []

    init(_ queue: QuorumQueue, count: Int, mode: AckMode, truncate: Int?) {
        self.queue = queue
        self.count = count
        self.mode = mode
        self.truncate = truncate.map { max(0, $0) }
    }

    /// Gets the next message, and calls itself again until it has enough or the queue is empty. `completed` is then
    /// called with the messages on the loop.
    func begin(
        in node: Node, _ completed: @escaping (Result<[FetchedMessage], ProtocolException>) -> Void
    ) {
        guard messages.count < count, fetchedBytes < Limits.fetchedBodyBytes, !queue.isDeleted else {
            return end(completed)
        }
        node.request(.get(queue: queue.queue.name, noAck: false), in: queue.queue.virtualHost.name) { [self] answer in
            switch answer {
            case .got(let entry, let source):
                readAndSettle(entry, from: source, in: node)
                begin(in: node, completed)
            // Report a failure only if no message has been read yet. Otherwise the messages already read must reach the
            // caller, because they may have left the queue and would be lost.
            case .failed(let exception) where messages.isEmpty:
                endPseudoConsumers()
                completed(.failure(exception))
            default: end(completed)
            }
        }
    }

    /// Adds a message to the result, and removes it from the queue if `mode` asks for that.
    private func readAndSettle(_ entry: QueueEntry, from source: Queue, in node: Node) {
        messages.append(node.message(entry, in: source, truncate: truncate))
        fetchedBytes += messages.last?.payload.count ?? 0
        pseudoConsumers.append(entry.subscription)
        let settlement: QuorumSettlement? =
            switch mode {
            case .remove: .ack
            case .rejectRemove: .discard
            // The message is requeued when `endPseudoConsumers` runs.
            case .requeue, .rejectRequeue: nil
            }
        if let settlement { queue.settle(entry.subscription, entry.sequence, settlement) }
        node.store.release(entry.record)
    }

    private func end(_ completed: (Result<[FetchedMessage], ProtocolException>) -> Void) {
        endPseudoConsumers()
        completed(.success(messages))
    }

    private func endPseudoConsumers() {
        for id in pseudoConsumers { queue.end(id) }
        pseudoConsumers = []
    }
}
