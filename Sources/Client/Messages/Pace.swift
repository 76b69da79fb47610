internal import NIOCore

/// Spaces the messages of a move evenly, at a number for each second.
struct Pace {
    /// After a pause, the move makes up for no more than this, so that a stall is not followed by a flood.
    private static let maxCatchUp = TimeAmount.milliseconds(500)

    private let interval: TimeAmount
    /// When the next message is due; nil before the first.
    private(set) var nextDue: NIODeadline?

    init(rate: Int) { interval = .nanoseconds(1_000_000_000 / Int64(max(1, rate))) }

    func isAhead(at now: NIODeadline) -> Bool { nextDue.map { $0 > now } ?? false }

    mutating func recordMessage(at now: NIODeadline) { nextDue = max(nextDue ?? now, now - Self.maxCatchUp) + interval }
}
