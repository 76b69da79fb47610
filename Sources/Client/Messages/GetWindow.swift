/// How many `basic.get` requests may await their replies at once. RabbitMQ 4.4 closes a connection on which 32 MiB of
/// replies wait, and the messages that were on their way can then be duplicated.
struct GetWindow {
    private static let maxBytes = 16 << 20

    /// Whether the broker enforces such a limit. Any message may be large, so only one is requested at a time then.
    let isEnforced: Bool
    private var largestSize: Int?

    init(isEnforced: Bool) { self.isEnforced = isEnforced }

    var size: Int {
        guard !isEnforced, let largestSize else { return 1 }
        return max(1, Self.maxBytes / max(1, largestSize))
    }

    mutating func record(bytes: Int) { largestSize = max(largestSize ?? 0, bytes) }
}
