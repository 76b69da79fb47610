import Testing

@testable import WarrenLoad

@Suite("The demo on a slow machine")
struct DemoThrottleTests {
    private var throttle = DemoThrottle()

    /// The slowdown after each of some periods with the same delays, in milliseconds.
    private mutating func slowdowns(periods: Int, confirms: [Int], frames: [Int] = [5]) -> [Int] {
        (0..<periods).map { _ in
            for delay in confirms { throttle.record(.confirm, .milliseconds(delay)) }
            for delay in frames { throttle.record(.frame, .milliseconds(delay)) }
            throttle.endPeriod()
            return throttle.slowdown
        }
    }

    @Test("the traffic gives way to a slow broker, never stops, and returns step by step")
    mutating func slowBroker() {
        #expect(slowdowns(periods: 6, confirms: [5, 900, 20]) == [1, 1, 2, 4, 4, 4])
        #expect(slowdowns(periods: 10, confirms: [5]) == [4, 4, 4, 4, 2, 2, 2, 2, 2, 1])
        #expect(slowdowns(periods: 20, confirms: [5]).last == 1)
    }

    @Test("the traffic gives way to a slow screen, and stays low while the screen only just keeps up")
    mutating func slowScreen() {
        #expect(slowdowns(periods: 3, confirms: [5], frames: [300]) == [1, 1, 2])
        #expect(slowdowns(periods: 20, confirms: [5], frames: [80]).last == 2)
    }

    @Test("confirms that have waited for a failed node do not slow the traffic down")
    mutating func failover() {
        for _ in 1...3 {
            #expect(slowdowns(periods: 2, confirms: [4, 6_000], frames: [300]) == [1, 1])
            #expect(slowdowns(periods: 1, confirms: [4]) == [1])
        }
    }

    @Test("a broker that confirms nothing has not recovered, however quick the screen is")
    mutating func standstill() {
        #expect(slowdowns(periods: 3, confirms: [900]) == [1, 1, 2])
        #expect(slowdowns(periods: 20, confirms: []).last == 2)
    }

    @Test("a longer beat has as many messages as a usual one", arguments: [1, 4])
    func pace(slowdown: Int) {
        var pace = DemoPace(perSecond: 1_000)
        _ = pace.due(at: 0, slowdown: slowdown)
        let due = pace.due(at: UInt64(100 * slowdown), slowdown: slowdown)
        #expect((84...115).contains(due))
    }
}
