internal import DequeModule
internal import WarrenAMQP

/// One channel of a relay. It represents a local client's channel on the home node.
final class RelayChannel {
    /// A request that the home has not answered yet.
    struct Question {
        /// Retains the queue, because `relayed` has only an unowned reference to it.
        let queue: Queue
        let relayed: RelayedQueue
        let origin: Origin
        /// The request, if it can be retried at the queue's next leader.
        var request: NodeRequest?
        /// The consumer that the request starts, if it starts one.
        var consumer: Consumer?
        /// The tag of the consumer that the request cancels, if it cancels one.
        var cancelled: String?
    }

    /// A message that has not arrived completely.
    struct Content {
        enum Purpose {
            /// A `basic.deliver`. The consumer is nil if its tag is no longer known.
            case delivery(Consumer?)
            /// The answer to a `basic.get`.
            case answer
        }

        let purpose: Purpose
        let tag: UInt64
        let isRedelivered: Bool
        var assembly: PublishAssembly
    }

    /// The channel number on the relay. It is the same as that of the client's channel, unless that number was taken.
    let number: UInt16
    /// The client's channel; nil if the node itself uses the channel.
    let client: ChannelReference?
    /// The client's last delivery tag when this channel was opened. Deliveries up to that tag did not come through this
    /// channel, so their settlements are ignored here.
    let lastEarlierTag: UInt64

    var isConfirming = false
    var isTransactional = false
    var prefetch = 0
    var channelPrefetch = 0
    /// The client's sequence numbers of the publishes that await a confirm, in the order of sending. On this channel,
    /// the first of them has the number `firstUnconfirmed`. An element becomes `answered` once it is confirmed.
    private var unconfirmed = Deque<UInt64>()
    private var firstUnconfirmed: UInt64 = 1
    /// Marks an element of `unconfirmed` as confirmed. No publish has this number, because they count from 1.
    private static let answered: UInt64 = 0
    /// For each unconfirmed publish, the ids of its target queues that the node's recorder watches. The keys are the
    /// client's publish numbers.
    private var watched: [UInt64: [UInt64]] = [:]
    /// Consumers that the home has started and not ended, by the client's consumer tags.
    var consumers = NameTable<Consumer>()
    /// Consumers that are moving to this home, and still wait for its `basic.consume-ok`.
    var attaching = NameTable<Consumer>()
    /// Consumers that have moved to another home. This home may still send them deliveries until it confirms their
    /// cancellation.
    var leaving = NameTable<Consumer>()
    var question: Question?
    /// Whether the open transaction on the home contains anything.
    var isUncommitted = false
    /// Commits that the home has not answered yet, oldest first; nil if no client waits for the result.
    var commits = Deque<(any CommitWaiter)?>()
    var content: Content?
    /// The outbox that uses this channel to send this node's own transactions; nil for any other channel.
    weak var transactions: TransactionOutbox?
    /// Whether this channel stays open after the client's channel has ended, because a commit still has settlements to
    /// send.
    var isKept = false
    /// Whether `channel.close` has been sent and the home has not confirmed it yet.
    var isClosing = false

    init(number: UInt16, client: ChannelReference?, lastEarlierTag: UInt64) {
        self.number = number
        self.client = client
        self.lastEarlierTag = lastEarlierTag
    }

    /// Records that a publish has been sent and awaits the home's confirm. `number` is its sequence number on the
    /// client's channel.
    func published(_ number: UInt64) { unconfirmed.append(number) }

    /// Records the home's ack or nack of publish `tag`, and with `multiple` of all earlier ones too. Returns the
    /// client's numbers for those publishes that had not been answered before.
    func removeUnconfirmed(_ tag: UInt64, multiple: Bool) -> [UInt64] {
        var numbers: [UInt64] = []
        if multiple {
            while firstUnconfirmed <= tag, let number = unconfirmed.popFirst() {
                firstUnconfirmed += 1
                if number != Self.answered { numbers.append(number) }
            }
        } else if tag >= firstUnconfirmed, tag - firstUnconfirmed < UInt64(unconfirmed.count) {
            let index = Int(tag - firstUnconfirmed)
            if unconfirmed[index] != Self.answered { numbers.append(unconfirmed[index]) }
            // Confirms can arrive out of order. Mark this one, and remove marked elements only from the front.
            unconfirmed[index] = Self.answered
            while unconfirmed.first == Self.answered {
                unconfirmed.removeFirst()
                firstUnconfirmed += 1
            }
        }
        return numbers
    }

    /// Remembers which target queues of a publish the node's recorder watches, until the publish is confirmed.
    func watch(_ number: UInt64, to queues: [UInt64]) { watched[number] = queues }

    /// Removes and returns the watched queues that these publishes went to, once for each publish.
    func removeWatchedQueues(of numbers: [UInt64]) -> [UInt64] {
        guard !watched.isEmpty else { return [] }
        return numbers.flatMap { watched.removeValue(forKey: $0) ?? [] }
    }

    /// Removes all publishes that the home has not confirmed, and returns the client's numbers for them.
    func removeAllUnconfirmed() -> [UInt64] { removeUnconfirmed(.max, multiple: true) }
}
