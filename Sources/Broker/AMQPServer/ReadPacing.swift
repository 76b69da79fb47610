/// Decides when to leave a publisher's socket unread for a moment, so that the next read brings more.
///
/// Most clients write each publish to the socket separately. Without pacing, the broker would wake up, read and write
/// once per message, and these system calls cost several times as much as handling the message.
///
/// A pause would slow down a client that waits for replies. So a client is only paused if it sends nothing but
/// publishes, on one channel, and has shown that it does not wait: a recent read held four times as many publishes as
/// would arrive during a pause. Such large reads happen when the broker falls behind, so pauses are common on a busy
/// machine and rare on an idle one.
struct ReadPacing {
    /// How long a pause lasts. A message waits at most this long, plus the timer's delay.
    static let pauseNanoseconds: UInt64 = 500_000
    /// A pause must gather at least this many publishes to be worthwhile.
    static let minGatheredPublishes: UInt64 = 8
    /// A read of this many publishes is efficient enough without a pause.
    static let fullReadPublishes: UInt64 = 64
    /// A client is only paused if it has shown that it sends many publishes without waiting for a reply: this many
    /// times as many as arrive during one pause. For example, if 10 arrive during a pause, it must have sent 40 in one
    /// go. This keeps the delay small for a client that waits for confirms after each batch.
    static let leadFactor: UInt64 = 4
    /// The size of the largest recent read (`lead`) is halved each time this interval passes, because the client may
    /// have begun to wait for replies.
    static let halfLifeNanoseconds: UInt64 = 250_000_000

    /// The number of publishes in the largest recent read. The client sent that many without waiting for a reply.
    private var lead: UInt64 = 0
    private var lastReadAt: UInt64 = 0
    private var wasPaused = false

    /// Records a read and returns whether to pause before the next one. `publishes` counts the publishes in the read,
    /// or is nil if the read held other methods or used several channels. `now` is in nanoseconds.
    mutating func shouldPause(afterReading publishes: UInt64?, at now: UInt64) -> Bool {
        guard let publishes else {
            lead = 0
            lastReadAt = now
            wasPaused = false
            return false
        }
        updateLead(afterReading: publishes, at: now)
        // How many publishes would arrive during a pause, at the current rate.
        let publishesPerPause = publishes * Self.pauseNanoseconds / max(now - lastReadAt, 1)
        lastReadAt = now
        let isWorthPausing = publishes < Self.fullReadPublishes && publishesPerPause >= Self.minGatheredPublishes
        // A client that waits for replies after only a few publishes would be slowed down by a pause.
        let sendsWithoutWaiting = lead >= Self.leadFactor * publishesPerPause
        // Keep the decision, so that the next read can judge what the pause has gathered.
        wasPaused = isWorthPausing && sendsWithoutWaiting
        return wasPaused
    }

    /// Lets `lead` decay, and then raises it to the size of this read if that is larger.
    private mutating func updateLead(afterReading publishes: UInt64, at now: UInt64) {
        // Halve the lead once for each half-life that has begun since the last read.
        let halfLives = now / Self.halfLifeNanoseconds - lastReadAt / Self.halfLifeNanoseconds
        lead >>= halfLives
        // If the last pause gathered too few publishes, lower the lead by a quarter to make another pause less likely.
        if wasPaused, publishes < Self.minGatheredPublishes { lead -= lead / 4 }
        lead = max(lead, publishes)
    }
}
