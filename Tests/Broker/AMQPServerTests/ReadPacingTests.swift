import Testing

@testable import WarrenAMQPServer

@Suite("Pauses between reads")
struct ReadPacingTests {
    /// Ten seconds of a client that needs `gap` nanoseconds for a write, and waits for an answer after `window` of them.
    /// Every 50 ms the broker is 4 ms late. The client may begin with a burst.
    private func run(gap: UInt64, window: UInt64 = .max, burst: UInt64 = 1) -> (
        writes: UInt64, reads: UInt64, pauses: Int
    ) {
        var pacing = ReadPacing()
        var now = UInt64(1_000_000)
        var writes = UInt64(0)
        var reads = UInt64(0)
        var pauses = 0
        var isPausing = pacing.shouldPause(afterReading: burst, at: now)
        var nextDelay: UInt64 = 50_000_000
        while now < 10_000_000_000 {
            var time = isPausing ? max(ReadPacing.pauseNanoseconds, gap) : gap
            if now > nextDelay {
                time = 4_000_000
                nextDelay = nextDelay + 50_000_000
            }
            let count = min(window, time / gap)
            now = now + time
            writes = writes + count
            reads = reads + 1
            pauses = pauses + (isPausing ? 1 : 0)
            isPausing = pacing.shouldPause(afterReading: count, at: now)
        }
        return (writes, reads, pauses)
    }

    @Test("a client that writes each publish by itself is read far less often, and is no slower")
    func streaming() {
        let (writes, reads, _) = run(gap: 20_000)
        #expect(writes > 499_000 && reads < writes / 10)
    }

    @Test("a client that waits for answers is never paused", arguments: [1, 4, 16, 90] as [UInt64])
    func waiting(window: UInt64) { #expect(run(gap: 20_000, window: window).pauses == 0) }

    @Test(
        "a client that begins to wait for answers after a burst is paused only a few times",
        arguments: [1, 4] as [UInt64])
    func afterBurst(window: UInt64) {
        #expect((1...10).contains(run(gap: 20_000, window: window, burst: 1_000).pauses))
    }

    @Test("a client that sends other methods too is not paused")
    func otherMethods() {
        var pacing = ReadPacing()
        let reads: [UInt64?] = [1_000, 10, nil, 10]
        let pauses = reads.enumerated().map { pacing.shouldPause(afterReading: $1, at: UInt64($0 + 1) * 500_000) }
        #expect(pauses == [false, true, false, false])
    }

    @Test("a slow client is never paused")
    func slow() { #expect(run(gap: 100_000).pauses == 0) }

    @Test("a large read is never followed by a pause: the broker may be what holds the client back")
    func largeRead() {
        var pacing = ReadPacing()
        _ = pacing.shouldPause(afterReading: 10_000, at: 1_000_000)
        let isPausing = pacing.shouldPause(afterReading: ReadPacing.fullReadPublishes, at: 1_500_000)
        #expect(!isPausing)
    }
}
