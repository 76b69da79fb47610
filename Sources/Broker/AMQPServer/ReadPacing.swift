/// Decides when to leave a publisher's socket unread for a moment, so that the next read brings more.
///
/// Most clients write each publish by itself. The broker would wake, read and write once for each, and these system calls
/// cost several times as much as the message.
///
/// A pause would slow down a client that waits for answers. So the client must only publish, on one channel, and must
/// have shown that it does not wait: a recent read held four times as many publishes as a pause gathers. Such reads
/// happen when the broker is late. So a busy machine has pauses, and an idle one has few.
struct ReadPacing {
    /// How long a pause lasts. A message waits at most this long, plus the timer's delay.
    static let pauseNanoseconds: UInt64 = 500_000
    /// A pause must gather at least this many publishes to be worthwhile.
    static let minGatheredPublishes: UInt64 = 8
    /// A read of this many publishes is efficient enough without a pause.
    static let fullReadPublishes: UInt64 = 64
    /// A client that waits for confirms after each batch loses half a pause per batch: on average at most an eighth of
    /// its time with this factor.
    static let leadFactor: UInt64 = 4
    /// `lead` is halved after this time: the client may have begun to wait for answers.
    static let halfLifeNanoseconds: UInt64 = 250_000_000

    /// The most publishes in one recent read. This is how far the client runs ahead of the broker's replies.
    private var lead: UInt64 = 0
    private var lastRead: UInt64 = 0
    private var wasPaused = false

    /// Records a read at a time in nanoseconds; `publishes` is nil if it held other methods or several channels.
    /// Returns whether to pause before the next read.
    mutating func shouldPause(afterReading publishes: UInt64?, at now: UInt64) -> Bool {
        guard let publishes else {
            lead = 0
            lastRead = now
            wasPaused = false
            return false
        }
        lead >>= now / Self.halfLifeNanoseconds - lastRead / Self.halfLifeNanoseconds
        if wasPaused, publishes < Self.minGatheredPublishes { lead -= lead / 4 }
        lead = max(lead, publishes)
        let gathered = publishes * Self.pauseNanoseconds / max(now - lastRead, 1)
        lastRead = now
        let isWorthPausing = publishes < Self.fullReadPublishes && gathered >= Self.minGatheredPublishes
        wasPaused = isWorthPausing && Self.leadFactor * gathered <= lead
        return wasPaused
    }
}
