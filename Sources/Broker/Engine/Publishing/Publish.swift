internal import WarrenJournal

/// A message on its way into the queues that it was routed to. `Node.publish` takes it there.
struct Publish {
    let message: PublishedMessage
    let route: CachedRoute
    var queues: [Queue]

    /// Removes the queues that have been deleted since the publish was routed. As in RabbitMQ, a new queue with the
    /// same name takes the place of a deleted one. That does not apply to a relayed publish, whose queues another node
    /// chose.
    mutating func replaceDeletedQueues() {
        queues = queues.compactMap { queue in
            guard queue.isDeleted else { return queue }
            return route.isRelayed ? nil : queue.virtualHost.queuesByName[queue.name]
        }
    }
}

/// The kind of a publish, which decides what a full queue does with the message.
enum PublishKind: UInt16 {
    /// The queue follows its overflow mode, but always accepts a message of a committed transaction.
    case ordinary
    /// The queue follows its overflow mode, even if the message is part of a commit.
    case deadLetter
    /// The queue refuses the message in every overflow mode. The source queue keeps the dead letter and retries later.
    case keptDeadLetter
}

/// A message in the node's store, with the properties that queues must know.
struct PublishedMessage {
    /// The stored message, with one reference that belongs to this value. Nil if the message was not stored, because no
    /// queue takes it and it need not be returned.
    let record: RecordPosition?
    let bodyBytes: Int
    /// Whether `delivery_mode` is 2.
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
    /// The node itself, when it needs a confirm: for a publish through the management API, or for a dead letter that
    /// stays in its source queue until it is confirmed.
    case control
    /// The node itself, when it needs no confirm: for a firehose copy.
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

    /// Whether queues must accept the message even when full, because a client's commit is atomic. Dead letters can be
    /// part of a commit too, but they may be refused, because they could otherwise grow a full queue without limit.
    @inline(__always)
    func mustArrive(on route: CachedRoute) -> Bool {
        guard case .commit(let end, _) = self else { return false }
        // The node also makes commits of its own, for dead letters. Those have no channel.
        let isClientCommit = end.channel != nil
        // Every kind of route other than `ordinary` is for dead letters.
        return isClientCommit && route.kind == .ordinary
    }
}

/// The result of a publish for the queues on this node.
enum PublishOutcome: Hashable {
    /// The confirm need not wait for the local queues.
    case settled
    /// The confirm must wait for the disk.
    case mustBeDurable
    /// A queue refused the message.
    case refused
}

/// Another node or a quorum queue to which this node forwards a published message.
enum Receiver {
    /// Another node, for some of its classic queues.
    case home(RelayedQueue, [Queue])
    case quorum(QuorumQueue)
}

extension [Queue] {
    /// Where to forward a message so that it reaches those of these queues that are not local. Each quorum queue is one
    /// receiver, and classic queues with the same home node share one.
    var receivers: [Receiver] {
        var homeGroups: [(first: RelayedQueue, queues: [Queue])] = []
        var quorumQueues: [Receiver] = []
        for queue in self {
            switch queue.contents {
            case .classic: break
            case .quorum(let quorum): quorumQueues.append(.quorum(quorum))
            case .relayed(let relayed):
                // Queues are grouped by home node, at most `Limits.relayQueues` per group. Only a node's last group can
                // still have room.
                if let groupIndex = homeGroups.lastIndex(where: { $0.first.home == relayed.home }),
                    homeGroups[groupIndex].queues.count < Limits.relayQueues
                {
                    homeGroups[groupIndex].queues.append(queue)
                } else {
                    homeGroups.append((relayed, [queue]))
                }
            }
        }
        return homeGroups.map { .home($0.first, $0.queues) } + quorumQueues
    }
}
