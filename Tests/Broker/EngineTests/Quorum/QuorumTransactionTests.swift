import Testing

@testable import WarrenEngine

@Suite("Transactions in the log of a quorum queue")
struct QuorumTransactionTests {
    @Test("a transaction that comes again counts once, whatever it comes with and whichever start of its node sends it")
    func again() {
        let queue = TestQuorumQueue()
        queue.send { $0.transactions([(5, "a"), (5, "b")]) }
        queue.send { $0.transactions([(5, "a"), (5, "b"), (7, "c")]) }
        #expect(queue.readyCount == 3)
        queue.restart(1)
        queue.send { $0.transactions([(5, "a"), (5, "b"), (7, "c"), (8, "d")]) }
        #expect(queue.readyCount == 4)
        // Each node numbers its own transactions.
        queue.send(2) { $0.transactions([(1, "e")]) }
        #expect(queue.readyCount == 5)
        queue.send { $0.attach(1) }
        #expect(queue.deliveries.map { $0.suffix(1) } == ["a", "b", "c", "d", "e"])
    }

    @Test("a snapshot knows the last transaction of each node")
    func snapshot() throws {
        let queue = TestQuorumQueue()
        queue.send { $0.transactions([(5, "a")]) }
        var machine = try QuorumMachine(snapshot: queue.snapshot)
        var effects = QuorumEffects()
        queue.restart(1)
        let again = queue.batch(of: 1) { $0.transactions([(5, "a"), (6, "b")]) }
        #expect(machine.apply(again, effects: &effects))
        #expect(machine.readyCount == 2)
    }

    @Test("a commit takes a queue that refuses publishes above its limit, and drops nothing")
    func noVeto() {
        let queue = TestQuorumQueue(QuorumLimits(maxLength: 2, rejectsPublishes: true))
        queue.send { $0.enqueue("x", "y") }
        queue.send { $0.transactions([(1, "a"), (1, "b")]) }
        #expect(queue.refused == [])
        queue.send { $0.attach(1) }
        #expect(queue.deliveries.map { $0.suffix(1) } == ["x", "y", "a", "b"])
    }

    @Test("a queue that refuses publishes takes dead letters only up to its limit")
    func deadLetters() {
        let queue = TestQuorumQueue(QuorumLimits(maxLength: 2, rejectsPublishes: true))
        queue.send { $0.enqueue("x") }
        queue.send { $0.transactions([(1, "a"), (1, "b")], areDeadLetters: true) }
        queue.send { $0.attach(1) }
        #expect(queue.deliveries.map { $0.suffix(1) } == ["x", "a"])
    }

    @Test("a commit in the log of an earlier version still drops the oldest messages: later entries rely on that")
    func earlierLog() {
        let queue = TestQuorumQueue(QuorumLimits(maxLength: 2, rejectsPublishes: true))
        queue.send { $0.enqueue("x", "y") }
        var batch = queue.batch(of: 1) { $0.transactions([(1, "a")]) }
        batch[QuorumBatch.headerBytes + 1] &= ~QuorumBatch.Flags.keepsOldest
        #expect(queue.machine.apply(batch, effects: &queue.effects))
        #expect(queue.readyCount == 2)
    }

    @Test("transactions out of order, or without a message in them, are no batch")
    func implausible() {
        let queue = TestQuorumQueue()
        let first = queue.batch(of: 1) { $0.transactions([(5, "a"), (4, "b")]) }
        #expect(!queue.machine.apply(first, effects: &queue.effects))
        let second = queue.batch(of: 1) { batch in
            batch.transactions {
                $0.add(
                    QuorumOutboxItem(transaction: 6, isPersistent: true, lifetime: nil),
                    UnsafeRawBufferPointer(start: nil, count: 0))
            }
        }
        #expect(!queue.machine.apply(second, effects: &queue.effects))
        #expect(queue.readyCount == 0)
    }
}

extension QuorumBatch {
    /// Appends the messages, each with its transaction's number.
    mutating func transactions(
        _ messages: [(transaction: UInt64, body: String)], lifetime: UInt64? = nil, areDeadLetters: Bool = false
    ) {
        transactions { batch in
            for (transaction, body) in messages {
                TestQuorumQueue.message(body).withUnsafeBytes {
                    batch.add(
                        QuorumOutboxItem(
                            transaction: transaction, isPersistent: true, lifetime: lifetime,
                            isDeadLetter: areDeadLetters), $0)
                }
            }
        }
    }
}
