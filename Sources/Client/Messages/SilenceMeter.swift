import NIOCore

/// Measures for how long the brokers of a move have owed an answer or a delivery.
struct SilenceMeter {
    private(set) var longest = TimeAmount.zero
    private var confirmAwaitedSince: NIODeadline?

    mutating func recordConfirm() { confirmAwaitedSince = nil }

    /// Deliveries that are still on their way can hide a silence, so the wait for a confirm counts on its own.
    /// `sourceAwaitedSince` is nil if no delivery is due.
    mutating func measure(awaitsConfirm: Bool, sourceAwaitedSince: NIODeadline?) {
        if awaitsConfirm { confirmAwaitedSince = confirmAwaitedSince ?? .now() }
        guard let start = confirmAwaitedSince ?? sourceAwaitedSince else { return }
        longest = max(longest, .now() - start)
    }
}
