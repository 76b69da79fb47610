import Testing
import WarrenManagementModel

@testable import WarrenMonitor

/// RabbitMQ does not count dead letters as publishes, so only a queue's length shows that they arrive.
@Suite struct DeadLetterInflowTests {
    /// `length` gives the queue's messages so many seconds ago.
    private func showsArrivals(_ arguments: [String: JSONValue] = [:], length: (Int) -> Int) -> Bool? {
        var queue = QueueInfo.placed("orders.dlq", on: ["a"])
        queue.arguments = arguments
        queue.messages = length(0)
        queue.messageBytes = 100 * length(0)
        let lengths = stride(from: 0, through: KeptCounters.span, by: KeptCounters.step).map(length)
        let broker = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6").traits
        return DeadLetterInflow.showsArrivals(KeptCounters(figures: ["messages": lengths]), in: queue, on: broker)
    }

    @Test("a queue that grows gets dead letters, and one that has stood still for five minutes does not")
    func growth() {
        #expect(showsArrivals { 100 - $0 / 10 } == true)
        #expect(showsArrivals { $0 < 300 ? 30 : 60 - $0 / 10 } == false)
    }

    @Test("with a short TTL, any message is a recent one")
    func shortTTL() {
        #expect(showsArrivals(["x-message-ttl": 60_000]) { _ in 5 } == true)
        #expect(showsArrivals(["x-message-ttl": 60_000]) { _ in 0 } == false)
    }

    @Test("with a long TTL, arrivals show even if old messages expire as fast")
    func longTTL() {
        #expect(showsArrivals(["x-message-ttl": 86_400_000]) { 500 + $0 / 10 % 2 } == true)
        #expect(showsArrivals(["x-message-ttl": 86_400_000]) { _ in 500 } == false)
    }

    @Test("a full queue that drops its oldest messages hides its arrivals")
    func full() {
        #expect(showsArrivals(["x-max-length": 50]) { _ in 50 } == nil)
        #expect(showsArrivals(["x-max-length-bytes": 5_050]) { _ in 50 } == nil)
        #expect(showsArrivals(["x-max-length": 50]) { _ in 20 } == false)
    }
}
