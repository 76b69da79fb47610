internal import DequeModule

/// The state of one node that has sent commands: its progress, the answers it got, and its consumers.
final class QuorumOrigin {
    /// The answer to a command, kept in case the node misses it and sends the command again.
    struct Stored: Hashable {
        let number: UInt64
        /// Nil for a refused publish.
        let kind: QuorumAnswer?
        let value: UInt64
        let second: UInt64

        var isRefusedPublish: Bool { kind == nil }
    }

    let node: UInt32
    /// The latest start of the node that the queue has heard from. The number rises with each start.
    private(set) var incarnation: UInt64
    /// The number of the next command to apply from this node. All commands below it have been applied.
    var next: UInt64 = 1
    /// The node has received the answers of all commands below this number.
    private(set) var floor: UInt64 = 1
    /// The answers that the node may not have received yet, sorted by command number. None is below `floor`.
    private(set) var storedAnswers: Deque<Stored> = []
    /// The last transaction that has been applied, from any incarnation of the node.
    var lastTransaction: UInt64 = 0
    /// The node's consumers, sorted by id.
    private(set) var consumers: ContiguousArray<QuorumConsumer> = []
    /// The deliveries that are kept for transactions, from any incarnation of the node. Each transaction is represented
    /// by a pseudo-consumer.
    var prepared: ContiguousArray<QuorumConsumer> = []

    init(node: UInt32, incarnation: UInt64) {
        self.node = node
        self.incarnation = incarnation
    }

    /// Resets the state after the node has restarted, except for its transactions and their deliveries. The caller must
    /// already have ended the consumers.
    func begin(_ incarnation: UInt64) {
        self.incarnation = incarnation
        next = 1
        floor = 1
        storedAnswers = []
        consumers = []
    }

    // MARK: Answers

    /// Records that the node has received the answers to all commands below `number`, and discards these answers. A
    /// number above `next` is treated as `next`.
    func raiseFloor(to number: UInt64) {
        guard number > floor else { return }
        floor = min(number, next)
        while let first = storedAnswers.first, first.number < floor { storedAnswers.removeFirst() }
    }

    /// Keeps an answer, unless the node has reported that it no longer needs it.
    func store(_ answer: Stored) {
        if answer.number >= floor { storedAnswers.append(answer) }
    }

    /// Finds the stored answer to a command by binary search; nil if there is none.
    func answer(to number: UInt64) -> Stored? {
        var low = 0
        var high = storedAnswers.count
        while low < high {
            let middle = (low + high) / 2
            if storedAnswers[middle].number < number { low = middle + 1 } else { high = middle }
        }
        guard low < storedAnswers.count, storedAnswers[low].number == number else { return nil }
        return storedAnswers[low]
    }

    /// Discards the stored answers when the node is down, because they may refer to consumers that have been ended.
    /// Refusals of publishes stay, because the node must get the same answer when it asks again.
    func forgetAnswers() { storedAnswers.removeAll { !$0.isRefusedPublish } }

    // MARK: Consumers

    @inline(__always)
    func consumer(_ id: UInt64) -> QuorumConsumer? {
        let index = insertionIndex(of: id)
        guard index < consumers.count, consumers[index].id == id else { return nil }
        return consumers[index]
    }

    func add(_ consumer: QuorumConsumer) { consumers.insert(consumer, at: insertionIndex(of: consumer.id)) }

    func remove(_ id: UInt64) -> QuorumConsumer? {
        let index = insertionIndex(of: id)
        guard index < consumers.count, consumers[index].id == id else { return nil }
        return consumers.remove(at: index)
    }

    func removeConsumers() -> ContiguousArray<QuorumConsumer> {
        defer { consumers = [] }
        return consumers
    }

    /// Removes and returns the pseudo-consumer that holds the deliveries of a prepared transaction; nil if there is
    /// none.
    func removePrepared(_ name: PreparedName) -> QuorumConsumer? {
        let index = prepared.firstIndex { $0.id == name.number && $0.incarnation == name.incarnation }
        return index.map { prepared.remove(at: $0) }
    }

    /// The index in `consumers` at which the consumer with this id is, or would be inserted.
    @inline(__always)
    private func insertionIndex(of id: UInt64) -> Int {
        var low = 0
        var high = consumers.count
        while low < high {
            let middle = (low + high) / 2
            if consumers[middle].id < id { low = middle + 1 } else { high = middle }
        }
        return low
    }

    // MARK: Snapshots

    /// Restores the state from a snapshot; nil if it is invalid.
    init?(
        node: UInt32, incarnation: UInt64, next: UInt64, floor: UInt64, lastTransaction: UInt64, stored: Deque<Stored>
    ) {
        guard lastTransaction < QuorumBatch.numberLimit else { return nil }
        // Only a batch's first command must be below `numberLimit`, so `next` may be somewhat above it.
        guard next >= 1, next <= QuorumBatch.numberLimit * 2, floor >= 1, floor <= next else { return nil }
        // The answers must be in ascending order, and belong to commands in `floor..<next`.
        var previousNumber = floor - 1
        for answer in stored {
            guard answer.number > previousNumber, answer.number < next else { return nil }
            previousNumber = answer.number
        }
        self.node = node
        self.incarnation = incarnation
        self.next = next
        self.floor = floor
        self.lastTransaction = lastTransaction
        self.storedAnswers = stored
    }
}
