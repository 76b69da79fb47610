package import WarrenManagementModel

/// Shows messages without removing any: copies of those that pass an exchange, a stream's, or the first ones of a queue.
package protocol MessageReading: Sendable {
    /// Begins to read, and returns when messages can arrive. A tail asks `endpoint` for the exchange's bindings.
    /// - Throws: If the reading could not begin; nothing of it is left on the broker then.
    func begin(_ order: ReadOrder, at endpoint: any Inspecting) async throws(EndpointError) -> any MessageSource
}

/// A reading that has begun. It must be closed.
package protocol MessageSource: Sendable {
    /// Returns the messages that have arrived, oldest first, without waiting. The broker sends more only as these are
    /// taken.
    /// - Throws: Why the reading has ended, once no message is left to take.
    func dequeue(atMost count: Int) throws(EndpointError) -> [ReadMessage]

    /// The state of a tail; nil for any other reading.
    var tail: TailStatus? { get }

    /// What is held of a queue; nil for a tail and a stream. A source that holds messages is the ``MessageMoving`` for them.
    var hold: HoldStatus? { get }

    /// How far a file was searched; nil for any other reading.
    var search: SearchStatus? { get }

    /// Ends the reading. Afterwards a tail's queue and bindings are gone, and held messages are back in their queue.
    func close() async
}

extension MessageSource {

    package var tail: TailStatus? { nil }

    package var hold: HoldStatus? { nil }

    package var search: SearchStatus? { nil }
}

package enum ReadOrder: Hashable, Sendable {
    /// Copies of the messages that pass an exchange from now on.
    case tail(TailOrder)
    /// The messages of a stream, in their order.
    case stream(QueueID, from: StreamStart)
    /// The first messages of a queue, up to this count. They are held until the reading ends.
    /// See ``MoveOrder/safetyCopies``.
    case queue(QueueID, count: Int, safetyCopies: String? = nil)
    /// The messages of a file that pass a filter, in their order. The queue is the one that the first was saved from.
    case file(String, from: QueueID, only: MessageSelection)

    /// The exchange, the stream or the queue.
    package var target: ObjectID {
        switch self {
        case .tail(let order): order.exchange
        case .stream(let id, _), .queue(let id, _, _), .file(_, let id, _): id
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
    /// The same, this many seconds before the reading begins.
    case ago(Int)
}

/// An order to tail an exchange.
package struct TailOrder: Hashable, Sendable {
    package var exchange: ObjectID
    /// A routing key, or a pattern for a topic exchange, by which the broker selects messages; empty selects all.
    package var key: String
    /// Whether the tail also gets messages that reach no queue. Then the broker counts them as routed, and no longer
    /// returns them to their publishers.
    package var takesUnroutable: Bool
    /// Most messages that the broker sends in a second; within ``rates``.
    package var rate: Int

    /// An order; by default it changes the route of no message.
    package init(exchange: ObjectID, key: String = "", takesUnroutable: Bool = false, rate: Int = 50) {
        self.exchange = exchange
        self.key = key
        self.takesUnroutable = takesUnroutable
        self.rate = min(max(rate, Self.rates.lowerBound), Self.rates.upperBound)
    }

    /// The possible limits, messages per second.
    package static let rates = 1...200

    /// How the names of the tails' temporary queues begin.
    package static let queuePrefix = "warren.tail."

    /// Most messages that wait in the temporary queue; the broker drops the oldest. The tail is at most five seconds
    /// behind.
    package var backlog: Int { rate * 5 }
}

/// What a running tail gets, and what it misses.
package struct TailStatus: Hashable, Sendable {
    /// Its bindings at present.
    package var plan: TailPlan
    /// Messages that wait in its queue.
    package var waiting = 0
    /// The broker has dropped at least this many copies. The figure comes from statistics, so it is seconds behind.
    package var skipped = 0
    /// Whether its queue was seen full, so that the broker drops copies even if its statistics do not count them.
    package var wasFull = false

    /// The status before the first message.
    package init(plan: TailPlan) { self.plan = plan }
}

/// What the reader of a queue holds. Those messages are unacknowledged, so no consumer gets them.
package struct HoldStatus: Hashable, Sendable {
    /// Most messages that are held at once, by a reader or by a move.
    package static let maxMessages = 10_000
    /// Reading stops once the held bodies have this many bytes.
    package static let maxBytes = 64 << 20
    /// How the tags of the consumers begin with which they are read.
    package static let tagPrefix = "warren.browser."

    /// Messages that are held now.
    package var held = 0
    /// Messages that were ready in the queue when it was last asked, and those that are held but did not fit into ``maxBytes``.
    package var waiting = 0
    /// Whether more are being read.
    package var isReading = true
    /// See ``MovePlan/isHarmedByReturn``.
    package var isHarmedByReturn = false
    /// Set when the reading is closed.
    package var atRisk: MessagesAtRisk?

    /// The status before the first message.
    package init() {}
}

/// How far the search of a file has come.
package struct SearchStatus: Hashable, Sendable {
    /// The messages that were looked at.
    package var searched = 0
    /// The part of the file that was read, from 0 to 1.
    package var share = 0.0
    package var isDone = false

    package init() {}
}
