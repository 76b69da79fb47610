internal import WarrenAMQP
internal import WarrenJournal

/// Transactions between nodes, and between a node and its quorum queues. This node has an outbox for each participant
/// that it sends to, and an inbox for each node that it receives from.
///
/// A commit is written to this node's journal atomically. It includes the local effects, and the messages for other
/// participants. Those messages go into outboxes, which are durable queues that no client can name. From then on the
/// transaction is carried out everywhere, even if nodes crash. An outbox sends its transactions in the order of their
/// numbers, and retries until the participant has stored them. The participant remembers the last one that it has
/// applied, and ignores repeated ones.
final class RollForward {
    /// The receiver of a part of a transaction.
    enum Participant: Hashable, Comparable {
        /// The classic queues of a node.
        case home(UInt32)
        /// A quorum queue.
        case queue(UInt64)
    }

    /// The purpose of an internal queue, which no client can name. It takes two bits of the queue's id. The value 3 is
    /// reserved for `ReplyAddress.idBits`.
    private enum Purpose: UInt64 {
        case messages = 0
        case manifests, marks
    }

    /// Set in the ids of internal queues, which puts them above the ids of all queues that clients declare.
    private static let idBit: UInt64 = 1 << 61
    private static let purposeShift: UInt64 = 59
    private static let quorumBit: UInt64 = 1 << 58

    /// The vhost of the internal queues, which no client can open.
    private let host = VirtualHost(name: "")
    private var outboxes: [Participant: TransactionOutbox] = [:]
    private var inboxes: [UInt32: TransactionInbox] = [:]
    private var scheduledOutboxes: [TransactionOutbox] = []
    /// The outboxes that got dead letters in this tick, and have yet to write the manifest that lists them.
    var deadLettersPosted: [TransactionOutbox] = []
    private var isRetryTimerSet = false

    /// Whether any outbox is scheduled to run.
    var isDue: Bool { !scheduledOutboxes.isEmpty }

    /// All outboxes, in a deterministic order.
    var sorted: [TransactionOutbox] { outboxes.values.sorted { $0.participant < $1.participant } }

    // MARK: Outboxes and inboxes

    func outbox(for participant: Participant, in node: Node) -> TransactionOutbox {
        if let existingOutbox = outboxes[participant] { return existingOutbox }
        let outbox = TransactionOutbox(
            participant, messages: makeQueue(.messages, of: participant, in: node),
            manifests: makeQueue(.manifests, of: participant, in: node), node: node)
        outboxes[participant] = outbox
        return outbox
    }

    /// Called when a queue has been deleted. If it has an outbox, that is scheduled, so that it can remove itself once
    /// it is empty.
    func queueDeleted(_ id: UInt64) {
        if let outbox = outboxes[.queue(id)] { schedule(outbox) }
    }

    /// Removes the empty outbox of a deleted quorum queue.
    func remove(_ outbox: TransactionOutbox) {
        outboxes[outbox.participant] = nil
        for queue in outbox.owners { _ = outbox.node.retire(queue) }
    }

    /// The inbox for the transactions that the node `origin` sends. It is created on first use.
    func inbox(of origin: UInt32, in node: Node) -> TransactionInbox {
        if let existingInbox = inboxes[origin] { return existingInbox }
        let inbox = TransactionInbox(makeQueue(.marks, of: .home(origin), in: node))
        inboxes[origin] = inbox
        return inbox
    }

    /// The id of an internal queue. It encodes the purpose and the participant, so that recovery can tell from the id
    /// alone which outbox or inbox a message belongs to.
    private static func id(_ purpose: Purpose, of participant: Participant) -> UInt64 {
        let base = idBit | purpose.rawValue << purposeShift
        return switch participant {
        case .home(let node): base | UInt64(node)
        case .queue(let id): base | quorumBit | id
        }
    }

    /// Creates an internal durable queue on this node, and adds it to the topology. It has only an id, no name.
    private func makeQueue(_ purpose: Purpose, of participant: Participant, in node: Node) -> ClassicQueue {
        let id = Self.id(purpose, of: participant)
        let queue = Queue(
            id: id, name: "", virtualHost: host, settings: QueueDefinition(isDurable: true), node: node)
        node.topology.addUnlisted(queue)
        guard let classic = queue.classic else { preconditionFailure("a queue without a home is local") }
        return classic
    }

    /// Writes the manifests of this tick's dead letters.
    func postDeadLetters() {
        guard !deadLettersPosted.isEmpty else { return }
        let outboxesOwingManifests = deadLettersPosted
        deadLettersPosted = []
        for outbox in outboxesOwingManifests { outbox.postDeadLetters() }
    }

    // MARK: Recovery

    /// Recreates the outboxes and inboxes after a restart, and puts their messages back. `recovered` has the journal's
    /// messages by queue id. The entries of internal queues are removed from it.
    func restore(_ recovered: inout [UInt64: RecoveredMessages], in node: Node) {
        let internalQueueIDs = recovered.keys.filter { $0 & Self.idBit != 0 }.sorted()
        for id in internalQueueIDs {
            let purposeBits = (id & ~Self.idBit) >> Self.purposeShift
            guard let messages = recovered.removeValue(forKey: id),
                let purpose = Purpose(rawValue: purposeBits)
            else { continue }
            let participant = Self.participant(ofQueue: id)
            // Looking up an inbox or an outbox creates its queues.
            switch (purpose, participant) {
            case (.marks, .home(let origin)): _ = inbox(of: origin, in: node)
            // Only nodes send transactions, so there is no inbox for a quorum queue.
            case (.marks, .queue): continue
            case (.messages, _), (.manifests, _): _ = outbox(for: participant, in: node)
            }
            _ = node.store.restore(messages, to: node.queue(id: id))
        }
        for outbox in sorted { outbox.restored() }
    }

    /// The participant that is encoded in the id of an internal queue.
    private static func participant(ofQueue id: UInt64) -> Participant {
        // The bits below `quorumBit` hold the quorum queue's id or the node's number.
        let participantID = id & (quorumBit - 1)
        let isQuorumQueue = id & quorumBit != 0
        return isQuorumQueue ? .queue(participantID) : .home(UInt32(truncatingIfNeeded: participantID))
    }

    // MARK: Ticks

    /// Schedules an outbox to do its pending work in this tick or the next.
    func schedule(_ outbox: TransactionOutbox) {
        guard !outbox.isScheduled else { return }
        outbox.isScheduled = true
        scheduledOutboxes.append(outbox)
    }

    /// Schedules all outboxes, for example because a node may be reachable again.
    func scheduleAll() { for outbox in sorted { schedule(outbox) } }

    /// Lets the outboxes try again after a pause.
    func retryLater(in node: Node) {
        guard !isRetryTimerSet else { return }
        isRetryTimerSet = true
        node.timers.insert(
            Timer(deadline: node.now.advanced(milliseconds: Limits.rollForwardRetryMilliseconds), target: .rollForward))
    }

    /// Called when the pause that `retryLater` began is over.
    func timerFired() {
        isRetryTimerSet = false
        scheduleAll()
    }

    /// Frees the memory of outbox messages that are on disk, and returns whether there may be more to free. `budget` is
    /// the number of messages that may still be examined in this tick.
    func evict(_ budget: inout Int) -> Bool {
        for outbox in sorted {
            let hasMore = outbox.messages.evict(keeping: 0, budget: &budget)
            if hasMore { return true }
        }
        return false
    }

    /// Lets each scheduled outbox do one tick's worth of work.
    func proceed() {
        let dueOutboxes = scheduledOutboxes
        scheduledOutboxes.removeAll(keepingCapacity: true)
        for outbox in dueOutboxes {
            outbox.isScheduled = false
            outbox.proceed()
        }
    }
}

extension Node {
    /// Appends a message with the body `bytes` and the given sequence to an internal queue, and journals it. The
    /// message has no routing key and no header, and never expires.
    func storeInternalMessage(_ bytes: [UInt8], in classic: ClassicQueue, as sequence: UInt64) {
        let queue: Queue = classic.queue
        let emptyBytes = UnsafeRawBufferPointer(start: nil, count: 0)
        let record = store.memory.allocate(
            MessageRecord.byteCount(key: 0, header: 0, body: bytes.count, isChunked: false))
        let body = MessageRecord.begin(
            store.memory.bytes(of: record), key: emptyBytes, header: emptyBytes, bodyBytes: bytes.count,
            isChunked: false)
        bytes.withUnsafeBytes { source in
            if let start = source.baseAddress { body.copyMemory(from: start, byteCount: source.count) }
        }
        // `enqueue` gives the message the sequence that follows `lastSequence`.
        classic.lastSequence = sequence - 1
        let flags =
            store.journal.keepsBytes ? QueueEntry.flags(journaledIn: store.openSegment()) : QueueEntry.persistent
        queue.enqueue(
            record, bodyBytes: UInt32(clamping: bytes.count), flags: flags, expiry: QueueEntry.never)
        let durableQueueCount = 1
        if store.journal.keepsBytes {
            store.journal(record, in: [queue], durable: durableQueueCount, expiry: QueueEntry.never)
        }
    }
}
