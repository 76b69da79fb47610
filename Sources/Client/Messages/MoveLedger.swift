internal import DequeModule
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Tracks each message of a move and decides when to acknowledge it, without sockets or clocks.
///
/// A message is published first, and acknowledged in its source queue only after the target has confirmed it. It is
/// therefore always in at least one of the two places.
struct MoveLedger {
    /// An acknowledgement to send to the queue that the messages came from.
    struct Acknowledgement: Hashable {
        let tag: UInt64
        /// Whether it also acknowledges all earlier deliveries.
        let multiple: Bool
    }

    private enum State: Hashable {
        /// Nothing has gone wrong with the message: it is either confirmed or still waiting for its confirm.
        case onItsWay
        /// The broker returned the message as unroutable.
        case returned
        case oversized
        /// The target nacked the message.
        case refused
        /// It is unknown whether the target has the message.
        case unsure
        /// The message has been counted as moved. It is still in `published` only because an earlier one is unanswered.
        case settled
    }

    private struct Published {
        let tag: UInt64
        let fingerprint: Int
        var state = State.onItsWay
        /// Whether the target has confirmed or refused the message.
        var isAnswered = false

        /// Whether the message still awaits its confirm, and nothing has gone wrong with it so far.
        var isWaiting: Bool { state == .onItsWay && !isAnswered }
        /// Whether the target has accepted the message, and it has not been counted as moved yet.
        var isConfirmed: Bool { state == .onItsWay && isAnswered }
    }

    /// The messages that were published to the target and are not yet settled in the source queue, oldest first.
    private var published = Deque<Published>()
    /// The publisher confirm sequence number of the first message in `published`.
    private var firstSequence: UInt64 = 1
    /// The lowest tag of the deliveries that stay unacknowledged, to be requeued at the end of the move.
    private(set) var lowestHeldTag: UInt64?
    private let isCopying: Bool
    /// How many more messages may be acknowledged while the queue still delivers; nil for no limit. Each
    /// acknowledgement lets the broker deliver another message, so without a limit it could deliver more than the user
    /// asked to move.
    var acksAllowedWhileDelivering: Int?
    private var mayAcknowledge: Bool { acksAllowedWhileDelivering != 0 }

    private(set) var tally = MoveTally()
    /// The number of published messages that the target has neither confirmed nor refused yet.
    private(set) var unanswered = 0
    /// The number of published messages that are not settled in their source queue, and so may exist in both places.
    var unsettled: Int { published.count }
    /// The tags of the messages whose copies were confirmed; empty for a move.
    private(set) var copied: [UInt64] = []
    /// Whether the target has nacked any message.
    private(set) var isRefused = false

    /// Creates a ledger for a copy if `keeps` is true, and otherwise for a move. `allowance` is how many messages may
    /// be acknowledged while the source still delivers; nil for no limit.
    init(keeps: Bool, allowance: Int?) {
        self.isCopying = keeps
        self.acksAllowedWhileDelivering = allowance
    }

    /// The number of messages that are being moved or have been moved.
    private(set) var taken = 0

    /// Records that a delivery stays in its queue, and is held until the end of the move. `reason` is nil if it arrived
    /// after the move had taken enough messages.
    mutating func hold(_ tag: UInt64, _ reason: StayReason?) {
        lowestHeldTag = min(lowestHeldTag ?? tag, tag)
        guard let reason else { return }
        tally.seen += 1
        tally.staying[reason, default: 0] += 1
    }

    /// Records that a delivery was published to the target. The fingerprint identifies it if the broker returns it.
    mutating func publish(_ tag: UInt64, fingerprint: Int) {
        tally.seen += 1
        unanswered += 1
        taken += 1
        published.append(Published(tag: tag, fingerprint: fingerprint))
    }

    /// Records that the broker returned a message because it is unroutable. The broker still confirms such a message
    /// afterwards. Returns false if no unconfirmed message has this fingerprint.
    mutating func recordReturn(fingerprint: Int) -> Bool {
        guard let position = published.firstIndex(where: { $0.isWaiting && $0.fingerprint == fingerprint }) else {
            return false
        }
        markAsStaying(position, .returned)
        return true
    }

    /// Records that the target has refused the only unanswered message for its size. Returns the acknowledgements to send.
    mutating func recordOversized() -> [Acknowledgement] {
        guard let position = published.lastIndex(where: \.isWaiting) else { return [] }
        markAsStaying(position, .oversized)
        return recordConfirm(firstSequence + UInt64(position), multiple: false, isAck: true)
    }

    /// Records that it is unknown whether the target has the unconfirmed messages. They stay in their source queue even
    /// if a confirm arrives later.
    mutating func markUnconfirmedAsUnsure() {
        for position in published.indices where published[position].isWaiting { markAsStaying(position, .unsure) }
    }

    /// Records that the target confirmed or refused the message with this number, or with `multiple` all up to it.
    /// Returns the acknowledgements to send.
    mutating func recordConfirm(_ sequence: UInt64, multiple: Bool, isAck: Bool) -> [Acknowledgement] {
        let isTracked = sequence >= firstSequence && sequence - firstSequence < UInt64(published.count)
        guard isTracked else { return [] }
        let lastOffset = Int(sequence - firstSequence)
        let firstOffset = multiple ? 0 : lastOffset
        for position in firstOffset...lastOffset {
            guard !published[position].isAnswered else { continue }
            published[position].isAnswered = true
            unanswered -= 1
            if !isAck, published[position].state == .onItsWay {
                markAsStaying(position, .refused)
                isRefused = true
            }
        }
        return settleAnsweredMessages()
    }

    /// Records that a published message stays in its source queue after all.
    private mutating func markAsStaying(_ position: Int, _ state: State) {
        published[position].state = state
        taken -= 1
    }

    /// Holds back acknowledgements until the queue has stopped delivering, so that most of them can be combined into
    /// one.
    mutating func holdAcknowledgements() { acksAllowedWhileDelivering = 0 }

    /// Call this once the queue has stopped delivering. Returns the acknowledgements that were held back, including
    /// those of confirmed messages that come after unconfirmed ones.
    mutating func releaseAcknowledgements() -> [Acknowledgement] {
        acksAllowedWhileDelivering = nil
        var acknowledgements = settleAnsweredMessages()
        // Confirmed messages that are still in the list are stuck behind an unanswered one. Settle them one by one.
        for position in published.indices {
            guard published[position].isConfirmed else { continue }
            published[position].state = .settled
            tally.moved += 1
            if isCopying {
                copied.append(published[position].tag)
            } else {
                acknowledgements.append(Acknowledgement(tag: published[position].tag, multiple: false))
            }
        }
        return acknowledgements
    }

    /// Gives up on the published messages that are not acknowledged yet, because the move is over. Those that the
    /// target may have are counted as possible duplicates.
    mutating func abandon() {
        tally.unsure += published.count { $0.state == .onItsWay || $0.state == .unsure }
        published.removeAll()
    }

    /// Removes the answered messages from the front of `published`, while acknowledgements are allowed, and counts them
    /// in the tally. Returns the acknowledgements for those that were moved, combined into one where possible.
    private mutating func settleAnsweredMessages() -> [Acknowledgement] {
        var acknowledgements: [Acknowledgement] = []
        var multipleAckTag: UInt64?
        while let message = published.first, message.isAnswered, mayAcknowledge {
            published.removeFirst()
            firstSequence += 1
            if message.state == .settled { continue }
            guard message.isConfirmed else {
                recordStaying(message)
                continue
            }
            tally.moved += 1
            if isCopying {
                // The original of a copy is not acknowledged. It is held, and requeued at the end.
                copied.append(message.tag)
                lowestHeldTag = min(lowestHeldTag ?? message.tag, message.tag)
            } else if let lowestHeldTag, lowestHeldTag < message.tag {
                // A `multiple` acknowledgement would also remove the earlier message that must stay.
                acknowledgements.append(Acknowledgement(tag: message.tag, multiple: false))
                acksAllowedWhileDelivering? -= 1
            } else {
                multipleAckTag = message.tag
                acksAllowedWhileDelivering? -= 1
            }
        }
        if let multipleAckTag { acknowledgements.insert(Acknowledgement(tag: multipleAckTag, multiple: true), at: 0) }
        return acknowledgements
    }

    /// Records that a published message was not accepted by the target, and is held until the end of the move.
    private mutating func recordStaying(_ message: Published) {
        lowestHeldTag = min(lowestHeldTag ?? message.tag, message.tag)
        // A refused message is not counted here. It ends the whole move instead; see `isRefused`.
        if message.state == .returned { tally.staying[.unroutable, default: 0] += 1 }
        if message.state == .oversized { tally.staying[.tooLarge, default: 0] += 1 }
        if message.state == .unsure { tally.unsure += 1 }
    }
}
