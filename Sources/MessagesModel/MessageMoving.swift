public import ManagementModel

/// An order to move or copy messages, and where to.
public struct MoveOrder: Hashable, Sendable {
    /// Where the messages are taken from.
    public enum Source: Hashable, Sendable {
        /// The queue ``MoveOrder/from``.
        case queue
        /// These messages, which were read before. They leave their queue only if the mover is the one that holds them.
        case listed([ReadMessage])
        /// A file of saved messages, which stays as it is.
        case file(RestoreFile)
    }

    /// Where messages go.
    public enum Target: Hashable, Sendable {
        /// This queue.
        case queue(String)
        /// This exchange, each message with the routing key that it has.
        case exchange(String)
        /// The queue that each message was dead-lettered from.
        case origin
        /// The end of the file with this path. A message counts as confirmed once the file is synced.
        case file(String)
        /// The messages are deleted.
        case nowhere
    }

    /// The queue that they are taken from, or were once. The target is in its vhost.
    public var from: QueueID
    /// Where they are now.
    public var source: Source
    /// Where they go.
    public var target: Target
    /// Most messages to move; ``all`` moves until the queue is empty.
    public var count: Int
    /// Whether to copy the messages instead of moving them.
    public var keeps: Bool
    /// Which messages to move; the others stay. An empty selection moves all.
    public var selection: MessageSelection
    /// A new body for each message; nil keeps the old ones.
    public var body: [UInt8]?

    /// An order; without a selection it moves every message.
    public init(
        from: QueueID, source: Source = .queue, to target: Target, count: Int = all, keeps: Bool = false,
        selection: MessageSelection = MessageSelection(), body: [UInt8]? = nil
    ) {
        (self.from, self.source, self.target, self.count) = (from, source, target, count)
        (self.keeps, self.selection, self.body) = (keeps, selection, body)
    }

    /// No limit: a move ends when the queue is empty.
    public static let all = Int(Int32.max)

    /// Most messages that are published but not yet acknowledged in their queue. If the moving process is killed, up to
    /// this many may exist at both places.
    public static let window = 1_000

    /// Whether some messages are held unacknowledged and requeued at the end, which changes their order.
    public var holdsMessages: Bool { source == .queue && (keeps || !selection.isEmpty) }

    /// The messages of a ``Source/listed(_:)``; empty for any other source.
    public var listed: [ReadMessage] { if case .listed(let messages) = source { messages } else { [] } }

    /// Whether the messages come from a file.
    public var isRestore: Bool { if case .file = source { true } else { false } }

    /// Whether the messages are published to a broker.
    public var publishes: Bool {
        switch target {
        case .queue, .exchange, .origin: true
        case .file, .nowhere: false
        }
    }
}

/// A file of saved messages, and where in it a restore begins.
public struct RestoreFile: Hashable, Sendable {
    /// The file.
    public var path: String
    /// The first line to restore, from 1; nil goes on where the same restore has stopped, or else begins at line 1.
    public var firstLine: Int?
    /// The folder in which a restore notes how far it has come.
    public var notes: String
    /// Whether to stop at a message that was saved from another queue than ``MoveOrder/from``.
    public var checksQueue: Bool

    /// A restore of the whole file, or of its rest.
    public init(path: String, firstLine: Int? = nil, notes: String, checksQueue: Bool = false) {
        (self.path, self.firstLine, self.notes, self.checksQueue) = (path, firstLine, notes, checksQueue)
    }
}

/// How far a move has come, or how it ended.
public struct MoveTally: Hashable, Sendable {
    /// Messages that the broker has confirmed at their new place, and that are gone from the old one unless kept.
    public var moved = 0
    /// Messages looked at so far.
    public var seen = 0
    /// Messages that stay because the selection leaves them out.
    public var unselected = 0
    /// Messages that stay because their `user-id` is another user's, which RabbitMQ refuses.
    public var foreign = 0
    /// Messages that stay because no queue takes them at the new place.
    public var unroutable = 0
    /// Messages that may be at both places, because the connection ended before the broker had answered.
    public var unsure = 0
    /// Whether a shovel of the broker moves the messages: its count is seconds old.
    public var isEstimate = false
    /// Messages that were not looked at, because no more may be held.
    public var beyondLimit = 0
    /// The other consumers that the queue had when the move began.
    public var consumers = 0
    /// The ``ReadMessage/tag`` of each listed message that has left its queue.
    public var gone: Set<UInt64> = []
    /// The line at which a restore began.
    public var firstLine: Int?
    /// The line at which a restore must go on; nil at the end of its file, and at a line that ``problem`` names.
    public var nextLine: Int?
    /// Why the move waits; nil while it does not.
    public var waitsFor: String?
    /// Why the move ended too early; nil if nothing went wrong.
    public var problem: String?

    /// Nothing so far.
    public init() {}
}

/// Moves messages from queue to queue with their properties, headers and bodies.
public protocol MessageMoving: Sendable {
    /// Moves messages until the queue is empty, the ordered count is reached, or the task is cancelled. No message is
    /// lost, however the move ends. `report` is called with the progress now and then.
    ///
    /// A move never deletes its source, and stops before a queue at its target is over a limit. It learns of both from
    /// `endpoint` (``MovePlan``).
    /// - Throws: If the move could not begin.
    func move(
        _ order: MoveOrder, at endpoint: any Inspecting, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally
}
