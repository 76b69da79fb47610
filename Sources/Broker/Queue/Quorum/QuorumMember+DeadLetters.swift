internal import Raft

/// How far the leader of a queue has handed over its dead letters.
struct DeadLettering {
    /// A commit with dead letters is under way, or there is no room where they go.
    fileprivate var isWaiting = false
    /// The last dead letter that has arrived, and the last one whose arrival was put into the log.
    fileprivate var arrived: UInt64 = 0
    fileprivate var said: UInt64 = 0
    /// No queue takes the next dead letter: when to look again, in nanoseconds on the node's clock.
    fileprivate(set) var retryAt: UInt64?
}

/// A message that a quorum queue drops stays in its log until it has arrived where the dead-letter exchange sends it,
/// or was refused there. The leader hands over some messages at a time, in commits of its node, and says in the log how
/// far it has come. If the leader fails in between, the next leader hands over the rest, and may repeat messages that
/// had arrived.
///
/// With the strategy `at-least-once` a dead letter also stays while no queue is bound for it, or while one of its queues
/// is full, and the later ones wait behind it (RabbitMQ, "Quorum Queues": at-least-once dead-lettering).
extension QuorumMember {
    func handOverDeadLetters() {
        if let retryAt = deadLettering.retryAt, retryAt <= node.now.nanoseconds { deadLettering.retryAt = nil }
        guard !machine.deadLetters.isEmpty, replica.group.hasCaughtUpAsLeader else { return }
        sayHowFar()
        guard !deadLettering.isWaiting, deadLettering.retryAt == nil else { return }
        let first = max(machine.deadLettersTaken, deadLettering.arrived)
        guard first < machine.deadLettersTaken + UInt64(machine.deadLetters.count) else { return }
        guard let quorum = node.quorum.queue(queue), !quorum.isDeleted else { return }
        // Callbacks from an earlier term do nothing: each term begins again.
        let term = replica.group.term
        guard node.mayDeadLetter else {
            deadLettering.isWaiting = true
            return node.whenMayDeadLetter { [weak self] _ in
                if let self, replica.group.term == term { goOn() }
                return true
            }
        }
        let (last, transaction) = transaction(after: first, of: quorum)
        guard last > first else {
            node.report(.keepsDeadLetters(queue: quorum.queue.name, vhost: quorum.queue.virtualHost.name))
            deadLettering.retryAt = node.now.advanced(milliseconds: Limits.keptDeadLetterMilliseconds).nanoseconds
            return
        }
        guard !transaction.publishes.isEmpty else { return haveArrived(upTo: last) }
        deadLettering.isWaiting = true
        let commit = TransactionEnd(committing: transaction, mustArrive: machine.limits.keepsDeadLetters) {
            [weak self] isWhole in
            guard let self, replica.group.term == term else { return }
            // Messages that may not have arrived are handed over again.
            if isWhole { haveArrived(upTo: last) } else { goOn() }
        }
        node.later(.endTransaction(commit))
    }

    /// The next dead letters with their new routing keys and headers, and the number of the last one that is
    /// dealt with.
    private func transaction(after first: UInt64, of quorum: QuorumQueue) -> (last: UInt64, Transaction) {
        var transaction = Transaction()
        var last = first
        var bytes = 0
        let isKept = machine.limits.keepsDeadLetters
        let end = machine.deadLettersTaken + UInt64(machine.deadLetters.count)
        while last < end, node.mayDeadLetter, transaction.publishes.count < Limits.sliceEntries {
            let entry = machine.deadLetters[Int(last - machine.deadLettersTaken)]
            if let target = quorum.deadLetters, let reason = entry.dropReason {
                bytes += Int(entry.bodyBytes)
                let count = transaction.publishes.count + 1
                let letter = machine.batches.withBytes(of: entry) { message in
                    node.deadLetter(ofDropped: message, by: quorum.queue, to: target, DeathReason(reason)) { queues in
                        isKept && (queues.isEmpty || queues.contains { $0.isFull(for: count, bodyBytes: bytes) })
                    }
                }
                if case .kept = letter { break }
                if case .published(let publish) = letter { transaction.publishes.append(publish) }
            }
            last += 1
        }
        return (last, transaction)
    }

    private func haveArrived(upTo number: UInt64) {
        deadLettering.arrived = number
        goOn()
    }

    private func goOn() {
        deadLettering.isWaiting = false
        replica.wake()
    }

    /// Puts into the log up to which number all dead letters have arrived. If the log refuses this now, it is tried
    /// again.
    private func sayHowFar() {
        let arrived = deadLettering.arrived
        guard arrived > max(deadLettering.said, machine.deadLettersTaken) else { return }
        #if PLANTED_FAULTS
            if node.plantedFault == .forgetArrivedDeadLetters { return }
        #endif
        var batch = QuorumBatch.ofLeader()
        batch.deadLettersTaken(upTo: arrived)
        if propose(batch.finish()) { deadLettering.said = arrived }
    }
}

extension Queue {
    /// Whether the queue would refuse so many more messages. False if only other nodes know: then it takes them above its
    /// limit.
    fileprivate func isFull(for count: Int, bodyBytes: Int) -> Bool {
        classic?.refuses(count, bodyBytes: bodyBytes) ?? quorum?.member?.machine.refuses(count, bodyBytes: bodyBytes)
            ?? false
    }
}
