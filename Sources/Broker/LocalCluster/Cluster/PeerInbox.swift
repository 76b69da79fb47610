internal import Synchronization

/// Holds what the other nodes have sent to one node, until that node's event loop takes it. Each sender has its own
/// queue, called a lane. Any thread may post, but only the event loop dequeues.
final class PeerInbox: Sendable {
    /// Bytes from another node, or a change of its link.
    struct Parcel: Sendable {
        enum Content: Sendable {
            /// The bytes of one `send` call by the other node.
            case bytes([UInt8])
            /// The link was opened. The value is a new ID, called the "opening", which is valid until the link closes.
            case opened(UInt64)
            /// The link was lost, with all bytes that were on their way.
            case reset
            /// The link was closed because the sender shut down gracefully.
            case stopped
        }

        let from: UInt32
        let content: Content
        /// The parcel's arrival time, in nanoseconds on the event loop's clock.
        let due: UInt64
    }

    /// One end of a link: a node's number and its inbox.
    typealias LinkEnd = (node: UInt32, inbox: PeerInbox)

    enum Outcome {
        case taken
        /// The bytes were dropped, because the link is closed or has been reset without the sender knowing yet.
        case lost
        /// Too many bytes wait: the link must be reset.
        case full
    }

    /// The maximum number of bytes that may wait in one direction of a link, so that a paused or slow node does not
    /// make memory grow without limit.
    static let maxLaneBytes = 64 << 20

    /// The value of `Lane.opening` while the link is closed.
    private static let noOpening: UInt64 = 0

    fileprivate struct Lane {
        var parcels: [Parcel] = []
        var byteCount = 0
        /// The ID that the link got when it was last opened; `noOpening` while it is closed.
        var opening: UInt64 = PeerInbox.noOpening
        /// The injected delay of each parcel, in nanoseconds.
        var delay: UInt64 = 0
        /// When the last parcel is due. Later parcels must not overtake it when the delay shrinks.
        var lastDue: UInt64 = 0
    }

    fileprivate struct State {
        var lanes: [Lane]
        /// Whether the loop has been woken and has not dequeued yet.
        var isWakePending = false
    }

    private let state: Mutex<State>
    /// Wakes the loop, so that it takes the parcels.
    private let wake: @Sendable () -> Void

    /// An empty inbox for a cluster of `nodes` nodes. `wake` is called for a new parcel, but not again until the loop
    /// has taken it.
    init(nodes: Int, wake: @escaping @Sendable () -> Void) {
        state = Mutex(State(lanes: Array(repeating: Lane(), count: nodes)))
        self.wake = wake
    }

    /// Queues bytes in the sender's lane, to arrive after the link's delay, and wakes the loop if necessary. The bytes
    /// are dropped if the lane is full, or if `opening` is not the number of the link's current opening. `now` is in
    /// nanoseconds.
    func post(_ bytes: UnsafeRawBufferPointer, from sender: UInt32, opening: UInt64, now: UInt64) -> Outcome {
        let copy = Array(bytes)
        let (outcome, mustWake): (Outcome, Bool) = state.withLock { state in
            // Nodes are numbered from 1.
            let lane = Int(sender) - 1
            let isCurrentOpening = opening != Self.noOpening && state.lanes[lane].opening == opening
            guard isCurrentOpening else { return (.lost, false) }
            // Only the bytes that already wait are counted, so that a parcel larger than the limit can still be sent.
            guard state.lanes[lane].byteCount < Self.maxLaneBytes else { return (.full, false) }
            let due = max(state.lanes[lane].lastDue, now &+ state.lanes[lane].delay)
            state.lanes[lane].lastDue = due
            state.lanes[lane].byteCount += copy.count
            state.lanes[lane].parcels.append(Parcel(from: sender, content: .bytes(copy), due: due))
            return (.taken, state.claimWakeUp())
        }
        if mustWake { wake() }
        return outcome
    }

    /// Removes and returns the parcels that are due, lane by lane. `next` is the earliest arrival time of the remaining
    /// parcels.
    func dequeue(now: UInt64) -> (parcels: [Parcel], next: UInt64?) {
        state.withLock { state in
            let hasWork = state.isWakePending || state.lanes.contains { !$0.parcels.isEmpty }
            guard hasWork else { return ([], nil) }
            state.isWakePending = false
            var dueParcels: [Parcel] = []
            var nextArrival: UInt64?
            for index in state.lanes.indices where !state.lanes[index].parcels.isEmpty {
                dueParcels += state.lanes[index].removeParcels(dueBy: now)
                if let waiting = state.lanes[index].parcels.first {
                    nextArrival = min(nextArrival ?? .max, waiting.due)
                }
            }
            return (dueParcels, nextArrival)
        }
    }

    /// Opens the link at both ends at once, so that neither node can send before the other can receive. Each node
    /// receives an `opened` parcel.
    static func open(_ one: LinkEnd, _ other: LinkEnd, opening: UInt64, delay: UInt64) {
        change(one, other) { lane, peer in
            // Append instead of replacing, because the lane may still hold the `reset` parcel of the previous opening.
            lane.parcels.append(Parcel(from: peer, content: .opened(opening), due: 0))
            lane.opening = opening
            lane.delay = delay
        }
    }

    /// Closes the link: parcels on their way are lost, and both nodes are told. `stopped` is the node that was shut
    /// down gracefully, if any. What it has sent is delivered before the other node is notified.
    static func close(_ one: LinkEnd, _ other: LinkEnd, stopped: UInt32? = nil) {
        change(one, other) { lane, peer in
            let isOpen = lane.opening != Self.noOpening
            guard isOpen else { return }
            let hasSenderStoppedGracefully = peer == stopped
            if hasSenderStoppedGracefully {
                lane.opening = Self.noOpening
                lane.parcels.append(Parcel(from: peer, content: .stopped, due: 0))
            } else {
                lane = Lane()
                lane.parcels = [Parcel(from: peer, content: .reset, due: 0)]
            }
        }
    }

    /// Closes all lanes and drops their parcels: the receiving node has ended.
    func clear() {
        state.withLock { state in
            for index in state.lanes.indices { state.lanes[index] = Lane() }
            state.isWakePending = false
        }
    }

    /// Delays everything that is sent on the link from now on, in both directions.
    static func delay(_ one: LinkEnd, _ other: LinkEnd, by nanoseconds: UInt64) {
        change(one, other) { lane, _ in lane.delay = nanoseconds }
    }

    /// Changes both directions of a link together, and wakes both nodes. `body` is called for each direction with its
    /// lane and the number of the node that sends on it. The inbox of the lower node number is locked first, so that
    /// two changes cannot deadlock.
    private static func change(
        _ one: LinkEnd, _ other: LinkEnd, _ body: (inout Lane, _ peer: UInt32) -> Void
    ) {
        let (lowNode, lowInbox) = one.node < other.node ? one : other
        let (highNode, highInbox) = one.node < other.node ? other : one
        let (wakeLow, wakeHigh) = lowInbox.state.withLock { lowState in
            let wakeHigh = highInbox.state.withLock { highState in
                // Nodes are numbered from 1.
                body(&highState.lanes[Int(lowNode) - 1], lowNode)
                body(&lowState.lanes[Int(highNode) - 1], highNode)
                return highState.claimWakeUp()
            }
            return (lowState.claimWakeUp(), wakeHigh)
        }
        if wakeLow { lowInbox.wake() }
        if wakeHigh { highInbox.wake() }
    }
}

extension PeerInbox.Lane {
    /// Removes and returns the leading parcels whose arrival time has come.
    fileprivate mutating func removeParcels(dueBy now: UInt64) -> ArraySlice<PeerInbox.Parcel> {
        let dueParcels = parcels.prefix { $0.due <= now }
        for parcel in dueParcels {
            if case .bytes(let bytes) = parcel.content { byteCount -= bytes.count }
        }
        parcels.removeFirst(dueParcels.count)
        return dueParcels
    }
}

extension PeerInbox.State {
    /// Returns whether the caller must wake the event loop, and records that a wake-up is pending.
    fileprivate mutating func claimWakeUp() -> Bool {
        if isWakePending { return false }
        isWakePending = true
        return true
    }
}
