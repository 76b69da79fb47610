package import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// A request to move, copy, save or delete messages: which ones, from where, and to where.
package struct MoveOrder: Hashable, Sendable {
    /// Where the messages are taken from.
    package enum Source: Hashable, Sendable {
        /// The queue ``MoveOrder/from``.
        case queue
        /// Messages that were read earlier, such as those in the message browser. The originals are removed from their
        /// queue only if the object that carries out the move still holds them unacknowledged.
        case listed([ReadMessage])
        /// A file of saved messages, which stays as it is.
        case file(RestoreFile)
    }

    package enum Target: Hashable, Sendable {
        /// The queue with this name. ``MoveRouter`` publishes each message so that it reaches no other queue.
        case queue(String)
        /// The exchange with this name. Each message keeps its routing key.
        case exchange(String)
        /// The queue in which each message failed; see ``ReadMessage/failure``.
        case origin
        /// The end of the file with this path. A message counts as confirmed once the file is synced.
        case file(String)
        /// The messages are deleted. If ``MoveOrder/keeps`` is true, they are only read and then requeued.
        case nowhere
    }

    /// The queue that the messages are taken from, or were originally in. The target is in the same vhost.
    package var from: QueueID
    package var source: Source
    package var target: Target
    /// The maximum number of messages to move; ``all`` moves until the queue is empty.
    package var count: Int
    /// Whether to copy the messages instead of moving them.
    package var keeps: Bool
    /// Which messages to move; the others stay. An empty selection moves all.
    package var selection: MessageSelection
    /// The most messages to move in a second, within ``rates``; nil for as many as possible.
    package var rate: Int?
    /// A new body for each message; nil keeps the old ones.
    package var body: [UInt8]?
    /// The directory for a copy of the messages that the broker could drop because of this order; nil to keep no copy.
    package var safetyCopies: String?
    /// The harms that the user has accepted. Without that, a message stays where it is if moving it would lose its fields
    /// of another protocol, the route of its retries or its dead letter, or the message itself.
    package var accepted: Set<AcceptedRisk.Kind> = []
    /// Whether an earlier reading has met a message at a delivery limit that Warren cannot lift.
    package var expectsMessagesAtLimit = false
    /// Whether some message of the queue is known to have each field that the ``selection`` negates.
    package var isSelectionChecked = false
    /// For a ``Source/listed(_:)`` source whose messages are held unacknowledged: how many more messages to take from
    /// their queue afterwards, with the same target and selection.
    package var remainder = 0

    /// Whether the user was shown the destination of each listed message before confirming. If not, the user was only
    /// warned about the queues that the messages probably came from (``MovePlan/expectedOrigins``).
    package var isReviewed = true
    /// Which half of a ``Conversion`` this is; nil for any other order.
    package var conversionLeg: ConversionLeg?
    /// Creates an order. Without a selection it moves every message.
    package init(
        from: QueueID, source: Source = .queue, to target: Target, count: Int = all, keeps: Bool = false,
        selection: MessageSelection = MessageSelection(), body: [UInt8]? = nil
    ) {
        self.from = from
        self.source = source
        self.target = target
        self.count = count
        self.keeps = keeps
        self.selection = selection
        self.body = body
    }

    /// An order to hold the first messages of a queue, and to put them back later.
    package static func look(at queue: QueueID, count: Int, safetyCopies: String? = nil) -> MoveOrder {
        var order = MoveOrder(from: queue, to: .nowhere, count: count, keeps: true)
        order.safetyCopies = safetyCopies
        return order
    }

    /// The header into which `x-death` and the related headers are moved when a message is sent back to its origin. If
    /// they stayed in place, a broker would see a dead-letter cycle, or an application would find its retries used up.
    package static let previousDeathsHeader = "x-previous-deaths"

    /// In the temporary queue of a conversion, this header holds the exchange that a message was published to.
    package static let originalExchangeHeader = "x-warren-exchange"

    /// The ``count`` that means "no limit": the move takes all messages that are ready when it begins.
    package static let all = Int(Int32.max)

    /// The maximum number of messages that are published but not yet acknowledged in their queue. If the moving process
    /// is killed, up to this many may exist in both places.
    package static let window = 1_000
    /// If a requeue can drop a message, no more than this many are requested from their queue and not yet saved.
    package static let maxUnsaved = 50
    package static let rates = 1...100_000

    /// Why the order cannot keep to its ``rate``; nil if it can.
    package var rateProblem: String? {
        guard let rate else { return nil }
        guard Self.rates.contains(rate) else {
            return "a rate is from 1 to \(Self.rates.upperBound.grouped) messages a second"
        }
        if listed.first?.tag != nil, Duration.seconds(count / rate) > QueueBehaviour.maxHoldTime {
            return "at this rate the messages would be held for too long; choose a higher rate, or fewer messages"
        }
        guard holdsMessages else { return nil }
        return
            "a filter or a copy holds messages until the end, so it cannot have a rate; save the messages to a file, and restore that at a rate"
    }

    /// Whether the order leaves some messages in the queue, because it copies or has a selection. These are held
    /// unacknowledged and requeued at the end, which can change their order.
    package var holdsMessages: Bool {
        guard source == .queue else { return false }
        return keeps || !selection.isEmpty
    }

    /// The messages of a ``Source/listed(_:)``; empty for any other source.
    package var listed: [ReadMessage] { if case .listed(let messages) = source { messages } else { [] } }

    /// Narrows this order to those of the `held` messages that match its selection, up to its ``count``.
    ///
    /// If fewer match, a move takes the rest from the queue afterwards (``remainder``), but a copy does not. `waiting`
    /// is the number of messages in that queue that have not been read.
    package func listing(_ held: [ReadMessage], waiting: Int) -> MoveOrder {
        var order = self
        let isBlind = MissingFields(of: selection, in: held).selectsBlindly
        let selectedMessages = isBlind ? [] : Array(held.filter(selection.matches).prefix(count))
        order.source = .listed(selectedMessages)
        order.isSelectionChecked = true
        let isCopy = keeps
        let shortfall = count - selectedMessages.count
        order.remainder = isCopy || isBlind ? 0 : min(waiting, shortfall)
        order.count = selectedMessages.count + order.remainder
        return order
    }

    /// A preliminary order that only reads and holds messages, so that the user can review them before this order is
    /// carried out. With a selection it reads as many as can be held, because any of them might match.
    package var look: MoveOrder {
        let limit = HoldStatus.maxMessages
        let countToRead = selection.isEmpty ? min(count, limit) : limit
        var look = Self.look(at: from, count: countToRead, safetyCopies: safetyCopies)
        look.accepted = accepted
        return look
    }

    /// Whether the order only reads messages and puts them back.
    package var isLook: Bool { target == .nowhere && keeps }

    /// Whether the order deletes every message that it takes from its queue, so that none can come to harm.
    var deletesAll: Bool { target == .nowhere && source == .queue && !holdsMessages }
    /// Whether what is published or saved replaces the original.
    package var replacesOriginals: Bool { target != .nowhere && !keeps && !isRestore }

    /// Whether the messages are still in the queue ``from``, rather than read from a file or a stream, or copied from
    /// an exchange. Listed messages are still in the queue if they have a delivery tag.
    var takesFromQueue: Bool { source == .queue || remainder > 0 || listed.first?.tag != nil }

    /// Whether the messages come from a file.
    package var isRestore: Bool { if case .file = source { true } else { false } }

    /// Whether the messages are published to a broker.
    package var publishes: Bool {
        switch target {
        case .queue, .exchange, .origin: true
        case .file, .nowhere: false
        }
    }
}

/// A file of saved messages, and where in it a restore begins.
package struct RestoreFile: Hashable, Sendable {
    package var path: String
    /// The first line to restore, from 1. Nil resumes where the same restore has stopped, or else begins at line 1.
    package var firstLine: Int?
    /// The directory in which a restore records its progress.
    package var notes: String
    /// The restore stops at a message that was saved from another virtual host; nil accepts any.
    package var savedVhost: String?
    /// The restore stops at a message that was saved from another queue; nil accepts any.
    package var savedQueue: String?

    package init(
        path: String, firstLine: Int? = nil, notes: String, savedVhost: String? = nil, savedQueue: String? = nil
    ) {
        self.path = path
        self.firstLine = firstLine
        self.notes = notes
        self.savedVhost = savedVhost
        self.savedQueue = savedQueue
    }
}

/// Messages that the broker could drop because of an order, and that are not known to have survived.
package struct MessagesAtRisk: Hashable, Sendable {
    /// The number of messages. It may be 0 if there is only a ``problem`` to report.
    package var count: Int
    /// How many more were requested from their queue when the link broke, and never arrived. They are in no copy.
    package var unreceived = 0
    /// Whether nothing has suggested that any of those was at the delivery limit.
    package var areUnreceivedLikelySafe = false
    /// The path of the safety copy that contains the messages; nil if no copy was kept.
    package var path: String?
    /// True if some of the messages were requeued in their source, which may have dropped them already. False if they
    /// are all at the target, which may drop them later.
    package var wereReturned: Bool
    /// Why the safety copy could not be written, or why the messages that turned out to be safe could not be removed
    /// from it.
    package var problem: String?

    package init(count: Int, path: String?, wereReturned: Bool) {
        self.count = count
        self.path = path
        self.wereReturned = wereReturned
    }

    /// The part of a move's result that says how many messages are at risk, and where their safety copy is.
    package var clause: String {
        var parts: [String] = []
        if count > 0 {
            let fate = wereReturned ? "may have been dropped" : "may still be dropped at the target"
            var text = "\(count.grouped) \(fate)"
            if let path {
                text += ": there is a copy in \(path)"
            } else if problem == nil {
                text += ", and no copy was kept"
            }
            parts.append(text)
        }
        if unreceived > 0 {
            let condition =
                areUnreceivedLikelySafe ? "but only any that had reached the delivery limit" : "without a copy"
            parts.append(
                "up to \(unreceived.grouped) \(count > 0 ? "more " : "")may have been lost on the way, \(condition)")
        }
        if let problem { parts.append("the safety copy failed: \(problem)") }
        return parts.joined(separator: "; ")
    }
}

/// The progress of a move, or its result.
package struct MoveTally: Hashable, Sendable {
    /// The number of messages that were confirmed at the target. Unless the order copies them, they have left the
    /// source.
    package var moved = 0
    /// Messages looked at so far.
    package var seen = 0
    /// How many messages were looked at but not moved, by reason.
    package var staying: [StayReason: Int] = [:]
    /// The first few messages that stay because the target cannot take them, such as "message 3, with 130,950 bytes of
    /// headers".
    package var oversized: [String] = []
    /// The messages that the queue delays, so that they could not be read.
    package var delayed = 0
    package var returning = ReturnOutcome()
    /// The ``MissingFields/clause`` for the selection and the messages that were looked at.
    package var missingField: String?
    /// How many messages were sent back to each queue; empty for any other target, and if some were not confirmed.
    package var destinations: [ExactName: Int] = [:]
    /// Messages that may be in both places, because a connection ended before the broker had confirmed the copy or
    /// stored the ack of the original.
    package var unsure = 0
    /// The messages that the broker could drop, with a separate entry for each file that holds a safety copy. Messages
    /// without a copy have entries too.
    package var atRisk: [MessagesAtRisk] = []
    /// Whether ``moved`` is only an estimate. This is the case if a shovel moves the messages, because the shovel's
    /// count is seconds old.
    package var isEstimate = false
    /// Messages that were not looked at, because the limit of held messages was reached.
    package var beyondLimit = 0
    /// The other consumers that the queue had when the move began.
    package var consumers = 0
    /// The ``ReadMessage/tag`` of each listed message that has left its queue.
    package var gone: Set<UInt64> = []
    /// The ``ReadMessage/offset`` of each listed message whose copy was confirmed.
    package var copiedOffsets: Set<Int> = []
    package var caveats = MoveCaveats()
    /// The line at which a restore began.
    package var firstLine: Int?
    /// The line at which a restore must resume; nil if it reached the end of the file, or stopped at a line that
    /// ``problem`` already names.
    package var nextLine: Int?
    /// Why the move waits; nil while it does not.
    package var waitsFor: String?
    /// Why the move ended too early; nil if nothing went wrong.
    package var problem: String?
    /// Whether a full or broken disk of this machine has ended the move.
    package var hasDiskFailed = false

    package init() {}

    /// Combines this tally with that of a move that continued where this one ended. The counts of processed messages
    /// and the warnings are added up; all other fields, such as ``problem``, are those of `next`.
    package func followed(by next: MoveTally) -> MoveTally {
        var sum = next
        sum.moved += moved
        sum.seen += seen
        sum.unsure += unsure
        sum.caveats.add(caveats)
        sum.returning.add(returning)
        sum.oversized = oversized + next.oversized
        sum.staying.merge(staying, uniquingKeysWith: +)
        sum.destinations.merge(destinations, uniquingKeysWith: +)
        sum.atRisk = atRisk + next.atRisk
        sum.gone.formUnion(gone)
        if seen > 0, missingField == nil { sum.missingField = nil }
        return sum
    }
}

/// Moves messages from queue to queue with their properties, headers and bodies.
package protocol MessageMoving: Sendable {
    /// Moves the messages that are ready, until the ordered count is reached or the task is cancelled. No message is
    /// lost, however the move ends, unless ``MoveTally/atRisk`` says so. `report` is called with the progress now and
    /// then.
    ///
    /// A move never deletes its source, and stops before a queue at its target exceeds a limit. It reads the settings
    /// of both from `endpoint` (``MovePlan``).
    /// - Throws: If the move could not begin.
    func move(
        _ order: MoveOrder, at endpoint: any Inspecting, report: @escaping @Sendable (MoveTally) -> Void
    ) async throws(EndpointError) -> MoveTally

    /// When one of its moves or readings last received a part of a message, or a confirm; nil if none has. A program
    /// that is asked to end keeps waiting for as long as this advances.
    var lastProgress: ContinuousClock.Instant? { get }

    /// Makes its moves and readings put their messages back all at once from now on, because the program must end.
    func hurry()
}

extension MessageMoving {
    package var lastProgress: ContinuousClock.Instant? { nil }
    package func hurry() {}
}

/// What a queue answers to a passive declaration.
package typealias QueueLength = (ready: Int, consumers: Int)

/// Purges and counts queues over AMQP, whose numbers are exact. Those of RabbitMQ's HTTP API are seconds old.
package protocol QueuePurging: Sendable {
    /// Purges a queue of the broker behind `endpoint`, and returns the count. Returns nil if the queue has certainly not
    /// been purged, for example because no AMQP address is proven to lead to that broker.
    /// - Throws: If the purge was sent but not answered. It must not be repeated, because new messages may have arrived.
    func purge(_ queue: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> Int?
    /// Asks queues for their lengths, which counts as a use for `x-expires`. The result lacks those that could not be
    /// asked.
    /// - Throws: `notBegun` if a queue was asked, and did not answer.
    func lengths(of queues: [QueueID], at endpoint: any Inspecting) async throws(EndpointError) -> [QueueID:
        QueueLength]

    /// Throws if no AMQP address is known. It opens no connection.
    func requireAddress() async throws(EndpointError)
}

extension QueueInfo {
    /// Why another consumer would get none of its messages; nil if there is no known reason.
    package var obstacleToConsuming: String? {
        // The statistics may still list Warren's own consumers.
        let others = (self.consumerDetails ?? []).filter { !$0.isWarrensOwn }
        if others.contains(where: { $0.exclusive == true }) {
            return "\(self.name) has an exclusive consumer, so no other client can read it; stop that consumer first"
        }
        guard !others.isEmpty, self.arguments["x-single-active-consumer"] == true else { return nil }
        return "\(self.name) delivers only to its single active consumer; stop its consumers first"
    }
}

/// The two halves of a conversion: `out` moves the messages to the temporary queue, and `back` moves them from
/// there to the final queue.
package enum ConversionLeg: Sendable { case out, back }
