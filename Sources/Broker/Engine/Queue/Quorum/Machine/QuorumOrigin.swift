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
    }

    let node: UInt32
    private(set) var incarnation: UInt64
    /// The number of its next command.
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

    /// Resets the state for a later incarnation, but keeps the transactions and their deliveries. The caller has ended
    /// the consumers.
    func begin(_ incarnation: UInt64) {
        self.incarnation = incarnation
        next = 1
        floor = 1
        storedAnswers = []
        consumers = []
    }

    // MARK: Answers

    func raiseFloor(to number: UInt64) {
        guard number > floor else { return }
        floor = min(number, next)
        while let first = storedAnswers.first, first.number < floor { storedAnswers.removeFirst() }
    }

    func store(_ answer: Stored) {
        if answer.number >= floor { storedAnswers.append(answer) }
    }

    func answer(to number: UInt64) -> Stored? {
        var low = 0
        var high = storedAnswers.count
        while low < high {
            let middle = (low + high) / 2
            if storedAnswers[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return low < storedAnswers.count && storedAnswers[low].number == number ? storedAnswers[low] : nil
    }

    /// Discards the stored answers when the node is down, because they may refer to consumers that have been ended.
    /// Refusals of publishes stay, because the node must get the same answer when it asks again.
    func forgetAnswers() { storedAnswers.removeAll { $0.kind != nil } }

    // MARK: Consumers

    @inline(__always)
    func consumer(_ id: UInt64) -> QuorumConsumer? {
        let place = place(of: id)
        return place < consumers.count && consumers[place].id == id ? consumers[place] : nil
    }

    func add(_ consumer: QuorumConsumer) { consumers.insert(consumer, at: place(of: consumer.id)) }

    func remove(_ id: UInt64) -> QuorumConsumer? {
        let place = place(of: id)
        return place < consumers.count && consumers[place].id == id ? consumers.remove(at: place) : nil
    }

    func removeConsumers() -> ContiguousArray<QuorumConsumer> {
        defer { consumers = [] }
        return consumers
    }

    func removePrepared(_ name: PreparedName) -> QuorumConsumer? {
        let place = prepared.firstIndex { $0.id == name.number && $0.incarnation == name.incarnation }
        return place.map { prepared.remove(at: $0) }
    }

    @inline(__always)
    private func place(of id: UInt64) -> Int {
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
        guard next >= 1, next <= QuorumBatch.numberLimit * 2, floor >= 1, floor <= next else { return nil }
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
