package import WarrenBasics
package import WarrenManagementModel

/// Reads messages without removing any. It can copy those that pass through an exchange (a "tail"), or read a stream, a
/// file, or the first messages of a queue.
package protocol MessageReading: Sendable {
    /// Begins to read, and returns when messages can arrive. A tail asks `endpoint` for the exchange's bindings.
    /// - Throws: If reading could not begin. Nothing is left behind on the broker then.
    func begin(_ order: ReadOrder, at endpoint: any Inspecting) async throws(EndpointError) -> any MessageSource
}

/// A read operation in progress: a tail, or the reading of a stream, a queue or a file. It must be closed.
package protocol MessageSource: Sendable {
    /// Returns the messages that have arrived, oldest first, without waiting. The broker sends more only as these are
    /// taken.
    /// - Throws: The reason why reading has ended, once all remaining messages have been returned.
    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage]

    /// The progress of copying an exchange's messages (a "tail"); nil if this source reads anything else.
    var tail: TailStatus? { get }

    /// The state of the messages that are held from a queue; nil for a tail and a stream. A source that holds messages
    /// also conforms to ``MessageMoving``, which is how they are moved.
    var hold: HoldStatus? { get }

    /// How far the file has been searched; nil if this source does not read a file.
    var search: SearchStatus? { get }

    /// Ends the reading. Afterwards a tail's queue and bindings are gone, and held messages are back in their queue.
    func close() async
}

/// A tail that can be ended in two steps, so that the copies that are on their way are not lost.
package protocol DrainingSource: MessageSource {
    /// Removes the tail's bindings, and waits briefly for the copies that are still in its queue. Its status is then final.
    func drain() async
}

extension MessageSource {
    package var tail: TailStatus? { nil }

    package var hold: HoldStatus? { nil }

    package var search: SearchStatus? { nil }
}

/// What a ``MessageReading`` is asked to read.
package enum ReadOrder: Hashable, Sendable {
    /// Copies of the messages that pass an exchange, or reach a queue, from now on.
    case tail(TailOrder)
    /// The messages of a stream, in their order.
    case stream(QueueID, from: StreamStart)
    /// The first messages of a queue, up to this count. They are held until the reading ends. `safetyCopies` is the
    /// directory for copies of those that the broker could drop meanwhile.
    case queue(QueueID, count: Int, safetyCopies: String? = nil, accepted: Set<AcceptedRisk.Kind> = [])
    /// The messages of a file that pass a filter, in their order. `from` is the queue that the file's first message was
    /// saved from.
    case file(String, from: QueueID, only: MessageSelection)

    /// The reading of an order from ``MoveOrder/look(at:count:safetyCopies:)``.
    package init(_ look: MoveOrder) {
        self = .queue(look.from, count: look.count, safetyCopies: look.safetyCopies, accepted: look.accepted)
    }

    /// The exchange, stream or queue that is read. For a file, it is the queue that the first message was saved from.
    package var target: ObjectID {
        switch self {
        case .tail(let order): order.target
        case .stream(let id, _), .queue(let id, _, _, _), .file(_, let id, _): id
        }
    }
}

/// Where the reading of a stream begins (`x-stream-offset`).
package enum StreamStart: Hashable, Sendable {
    /// At the oldest message that the stream still has.
    case first
    /// Near the end: RabbitMQ begins with the last chunk that it wrote, LavinMQ with the last segment.
    case last
    /// At the next message that is published.
    case next
    /// At this offset, or at the nearest one that the stream has.
    case offset(Int)
    /// At the messages that the broker stored from this time on, seconds since 1970.
    case time(Int)
    /// Like ``time(_:)``, for this many seconds before reading begins.
    case ago(Int)
}

package struct TailOrder: Hashable, Sendable {
    package enum Source: String, Sendable { case exchange, queue }

    package let source: Source
    /// The exchange or the queue whose messages are copied.
    package let target: ObjectID
    /// A routing key, or a pattern for a topic exchange, by which the broker selects messages; empty selects all.
    package var key: String
    /// Whether the tail also gets messages that would otherwise reach no queue. The broker then counts them as routed,
    /// and no longer returns them to their publishers.
    package var takesUnroutable: Bool
    /// The maximum number of messages that the broker sends per second; within ``rates``. Nil for a tail that is printed
    /// or saved, which takes all messages, with their whole bodies.
    package let rate: Int?

    /// Creates an order. By default it does not change the route of any message.
    package init(exchange: ObjectID, key: String = "", takesUnroutable: Bool = false, rate: Int? = defaultRate) {
        source = .exchange
        target = exchange
        self.key = key
        self.takesUnroutable = takesUnroutable
        self.rate = rate.map(Self.clamped)
    }

    /// Creates an order that follows the bindings of a queue, and takes nothing from the queue itself.
    package init(queue: QueueID, rate: Int? = defaultRate) {
        source = .queue
        target = queue
        key = ""
        takesUnroutable = false
        self.rate = rate.map(Self.clamped)
    }

    private static func clamped(_ rate: Int) -> Int { min(max(rate, rates.lowerBound), rates.upperBound) }

    package static let defaultRate = 50

    /// The allowed values of ``rate``, in messages per second.
    package static let rates = 1...200

    /// The prefix of the names of the tails' temporary queues.
    package static let queuePrefix = "warren.tail."

    /// How far a tail may fall behind, in seconds.
    private static let maxLagSeconds = 5
    /// How many messages a tail without a rate may fall behind.
    private static let maxLagMessages = 100_000

    /// The maximum number of messages in the temporary queue. Beyond that, the broker drops the oldest.
    package var backlog: Int { rate.map { $0 * Self.maxLagSeconds } ?? Self.maxLagMessages }
}

/// The state of a running tail, which copies an exchange's messages through a temporary queue that may overflow.
package struct TailStatus: Hashable, Sendable {
    package var plan: TailPlan
    /// The number of messages that wait in the tail's queue.
    package var waiting = 0
    /// At least this many copies were dropped. If the broker has dropped them, the figure is seconds behind.
    package var skipped = 0
    /// Whether its queue was ever seen full. The broker then drops copies, even if its statistics do not count them.
    package var wasFull = false

    package init(plan: TailPlan) { self.plan = plan }
}

/// The progress of reading the first messages of a queue. They are held unacknowledged, so no consumer gets them.
package struct HoldStatus: Hashable, Sendable {
    /// The maximum number of messages that a reader or a move holds at once.
    package static let maxMessages = 10_000
    /// Reading stops once the held bodies have this many bytes.
    package static let maxBytes = 64 << 20
    /// The prefix of the tags of the consumers that hold messages.
    package static let tagPrefix = "warren.browser."

    /// The messages that Warren has received and not acknowledged, so that no other consumer gets them.
    package var held = 0
    /// The number of messages that the browser does not show: those that were still ready when the queue was last
    /// checked, plus those that are held but exceeded ``maxBytes``.
    package var waiting = 0
    package var isReading = true
    /// Whether requeueing a held message can make the broker drop or dead-letter it (``MovePlan/isHarmedByReturn``).
    package var isHarmedByReturn = false
    /// The messages that may have been dropped. It is set when the reading is closed.
    package var atRisk: MessagesAtRisk?
    /// How the messages were put back. It is set when the reading is closed.
    package var returning = ReturnOutcome()
    /// Why the messages that still wait are not read, if that would put them at risk.
    package var stopReason: String?
    /// The messages that the queue delays, so that they cannot be read.
    package var delayed = 0

    package init() {}
}

/// The progress of a search in a file.
package struct SearchStatus: Hashable, Sendable {
    package var searched = 0
    /// The fraction of the file that has been read, from 0 to 1.
    package var share = 0.0
    package var isDone = false
    /// The fields of the filter that none of the searched messages has.
    package var missingFields = MissingFields(of: MessageSelection())

    package init() {}
}
