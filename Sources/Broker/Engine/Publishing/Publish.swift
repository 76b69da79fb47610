internal import WarrenJournal

/// A message on its way into the queues that it was routed to. `Node.publish` takes it there.
struct Publish {
    let message: PublishedMessage
    let route: CachedRoute
    var queues: [Queue]

    /// Removes the queues that have been deleted since the publish was routed. A new queue with the same name replaces
    /// a deleted one, as in RabbitMQ, unless another node has chosen the queues.
    mutating func replaceDeletedQueues() {
        queues = queues.compactMap { queue in
            guard queue.isDeleted else { return queue }
            return route.isRelayed ? nil : queue.virtualHost.queuesByName[queue.name]
        }
    }
}

/// What a full queue does with a message.
enum PublishKind: UInt16 {
    /// The queue follows its overflow mode, but takes the message of a commit in any case.
    case ordinary
    /// The queue follows its overflow mode, also in a commit.
    case deadLetter
    /// The queue refuses it in every overflow mode, and its source offers it again later.
    case keptDeadLetter
}

/// A message in the node's store, with the properties that queues must know.
struct PublishedMessage {
    /// Carries one reference. Nil if the message was not stored, because no queue takes it and it need not be returned.
    let record: RecordPosition?
    let bodyBytes: Int
    /// `delivery_mode` 2.
    let isPersistent: Bool
    /// Milliseconds to live, from the `expiration` property.
    var lifetime: UInt64?
    /// Whether it goes back to its publisher if no queue takes it.
    var isMandatory = false
}

/// Where a publish comes from.
enum PublishOrigin {
    /// A client, outside a transaction.
    case client(Channel)
    /// The node itself, which waits for a confirm: for the management API, or for a dead letter that its queue keeps.
    case control
    /// The node itself, which waits for no answer: for a copy of the firehose, or for a direct reply.
    case notice
    /// A transaction that is being committed, with its channel if that is open.
    case commit(TransactionEnd, Channel?)
    /// A queue on this node that dead-letters a message.
    case deadLetter

    /// The channel that gets the message back if it is unroutable.
    var channel: Channel? {
        switch self {
        case .client(let channel): channel
        case .commit(_, let channel): channel
        case .control, .notice, .deadLetter: nil
        }
    }

    /// Whether queues must accept the message even when full, because a client's commit is atomic. Dead letters travel
    /// in commits too, but may be refused, or they could grow a full queue without limit.
    @inline(__always)
    func mustArrive(on route: CachedRoute) -> Bool {
        guard case .commit(let end, _) = self else { return false }
        return end.channel != nil && route.kind == .ordinary
    }
}

/// The result of a publish for the queues on this node.
enum PublishOutcome: Hashable {
    /// The confirm need not wait for them.
    case settled
    /// The confirm must wait for the disk.
    case mustBeDurable
    /// A queue refused the message.
    case refused
}

/// Gets one copy of a message for queues that are not local.
enum Receiver {
    /// Another node, for some of its classic queues.
    case home(RelayedQueue, [Queue])
    case quorum(QuorumQueue)
}

extension [Queue] {
    /// The receivers for the queues that are not local.
    var receivers: [Receiver] {
        var homes: [(first: RelayedQueue, queues: [Queue])] = []
        var quorumQueues: [Receiver] = []
        for queue in self {
            switch queue.contents {
            case .classic: break
            case .quorum(let quorum): quorumQueues.append(.quorum(quorum))
            case .relayed(let relayed):
                // Only the last group of a home has room.
                if let place = homes.lastIndex(where: { $0.first.home == relayed.home }),
                    homes[place].queues.count < Limits.relayQueues
                {
                    homes[place].queues.append(queue)
                } else {
                    homes.append((relayed, [queue]))
                }
            }
        }
        return homes.map { .home($0.first, $0.queues) } + quorumQueues
    }
}
