import NIOCore
import Testing
import WarrenMessagesModel

@testable import WarrenMessages

@Suite("When a move may publish its next message")
struct MovePacingTests {
    private let start = NIODeadline.now()

    @Test("after a long pause, a move with a rate makes up for no more than half a second")
    func pause() {
        var pace = Pace(rate: 100)
        pace.recordMessage(at: start)
        #expect(pace.isAhead(at: start + .milliseconds(9)) && !pace.isAhead(at: start + .milliseconds(10)))

        let later = start + .minutes(1)
        var burst = 0
        while !pace.isAhead(at: later) {
            pace.recordMessage(at: later)
            burst += 1
        }
        #expect(burst == 51)
    }

    @Test("a move publishes at most one window beyond what the last reading of the policies has covered")
    func window() {
        var watch = TargetWatch()
        for _ in 0..<MoveOrder.window { watch.recordPublish(bytes: 100) }
        #expect(watch.mustWait)

        let hasBegun = watch.beginReadingIfDue(unanswered: 300, at: start)
        #expect(hasBegun && watch.mustWait)
        watch.recordSuccess()
        #expect(watch.uncovered == 300 && !watch.mustWait)
    }

    @Test("a move of large messages waits for a reading before it has published more than it can keep for a copy")
    func largeMessages() {
        var watch = TargetWatch()
        while !watch.mustWait { watch.recordPublish(bytes: 1 << 20) }
        #expect(watch.uncovered << 20 < RecentMessages.maxBytes)

        let hasBegun = watch.beginReadingIfDue(unanswered: 1, at: start)
        watch.recordSuccess()
        #expect(hasBegun && watch.uncovered == 1 && !watch.mustWait)
    }

    @Test("a move gives up after the third failed reading in a row")
    func failures() {
        var watch = TargetWatch()
        watch.recordPublish(bytes: 100)
        let givesUp = (1...3).map { attempt in
            watch.beginReadingIfDue(unanswered: 0, at: start + .seconds(2 * Int64(attempt))) && watch.recordFailure()
        }
        #expect(givesUp == [false, false, true])
    }
}
