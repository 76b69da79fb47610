import Testing

@testable import AMQPServer

@Suite("Pauses between reads")
struct ReadPacingTests {
    /// A second of a client that needs `gap` nanoseconds for a write, and waits for an answer after `window` of them.
    private func run(gap: UInt64, window: UInt64 = .max, bytes: Int = 150) -> (writes: UInt64, reads: UInt64) {
        var pacing = ReadPacing()
        var (now, writes, reads, isPausing) = (UInt64(0), UInt64(0), UInt64(0), false)
        while now < 1_000_000_000 {
            let time = isPausing ? max(ReadPacing.pauseNanoseconds, gap) : gap
            let count = min(window, time / gap)
            (now, writes, reads) = (now + time, writes + count, reads + 1)
            isPausing = pacing.shouldPause(afterReading: Int(count) * bytes, at: now)
        }
        return (writes, reads)
    }

    @Test("a client that writes each publish by itself is read far less often, and is no slower")
    func streaming() {
        let (writes, reads) = run(gap: 10_000)
        #expect(writes >= 100_000 && reads < writes / 20)
    }

    @Test("a client that waits for answers loses less than 2 % of its rate", arguments: [1, 4, 16] as [UInt64])
    func waiting(window: UInt64) {
        #expect(run(gap: 10_000, window: window).writes > 98_000)
    }

    @Test("a slow client and one that writes much at once are never paused")
    func neverPaused() {
        for (gap, bytes) in [(200_000 as UInt64, 150), (10_000, 20_000)] {
            #expect(run(gap: gap, bytes: bytes).reads == 1_000_000_000 / gap)
        }
    }
}
