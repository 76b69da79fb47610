/// Decides when to leave a socket unread for a moment, so that the next read brings more.
///
/// Most clients write each publish by itself. The broker would wake, read and write once for each, and these system calls
/// cost several times as much as the message. A pause helps only a client that writes on without waiting for answers. So
/// pauses are tried after a streak of small reads, and go on only while the client keeps its pace.
struct ReadPacing {
    /// How long a pause lasts. A message of a streaming client waits at most this long, plus the timer's delay.
    static let pauseNanoseconds: UInt64 = 250_000
    /// A larger read is worth its system calls.
    static let smallReadBytes = 8192
    /// With longer gaps between its writes, a client would not write twice in a pause.
    static let gapNanoseconds = pauseNanoseconds / 2
    /// Small reads before a pause is tried. Each failed try doubles that, up to the limit: then a client that waits for
    /// every answer loses one pause in thousands of round trips.
    static let streakMin = 16
    static let streakMax = 4096
    /// Pauses in a row before the client's own pace is measured again.
    static let pausesMax = 256
    /// The part of its pace that a client must keep.
    static let keptPercent: UInt64 = 80

    private enum State {
        case watching(reads: Int)
        /// `pace`: bytes a millisecond that came without pauses.
        case pausing(pauses: Int, pace: UInt64)
    }

    private var state = State.watching(reads: 0)
    private var streak = ReadPacing.streakMin
    private var lastRead: UInt64 = 0
    /// When the state began, and the bytes that have come since.
    private var since: UInt64 = 0
    private var bytes: UInt64 = 0

    /// Takes note of a read at a time in nanoseconds. Returns whether to pause before the next one.
    mutating func shouldPause(afterReading count: Int, at now: UInt64) -> Bool {
        defer { lastRead = now }
        bytes += UInt64(count)
        let pace = bytes * 1_000_000 / max(now - since, 1)
        switch state {
        case .watching where count >= Self.smallReadBytes || now - lastRead > Self.gapNanoseconds:
            begin(.watching(reads: 0), at: now)
        case .watching(let reads) where reads + 1 < streak:
            state = .watching(reads: reads + 1)
        case .watching:
            begin(.pausing(pauses: 1, pace: pace), at: now)
        case .pausing(let pauses, let before) where pace * 100 < before * Self.keptPercent:
            // After many good pauses this is a short lull, not a client that waits for answers.
            streak = pauses > Self.streakMin ? Self.streakMin : min(2 * streak, Self.streakMax)
            begin(.watching(reads: 0), at: now)
        case .pausing(let pauses, let before) where pauses < Self.pausesMax:
            state = .pausing(pauses: pauses + 1, pace: before)
        case .pausing:
            streak = Self.streakMin
            begin(.watching(reads: 0), at: now)
        }
        return if case .pausing = state { true } else { false }
    }

    private mutating func begin(_ state: State, at now: UInt64) { (self.state, since, bytes) = (state, now, 0) }
}
