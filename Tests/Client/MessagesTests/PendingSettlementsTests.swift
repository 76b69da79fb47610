import Testing

@testable import WarrenMessages

/// RabbitMQ 4.3.6 sends 33 commands of a channel to a quorum queue, and holds back the others until some are committed.
@Suite struct PendingSettlementsTests {
    @Test(
        "a requeue may be held back only if many consumers can hold its messages",
        arguments: [(62, 2_694, true), (62, 26, false), (4, 2_000, false)])
    func requeue(consumers: Int, messages: Int, isInDoubt: Bool) {
        let settlements = PendingSettlements(isOfQuorumQueue: true)
        settlements.recordEndedConsumers(consumers)
        #expect(settlements.mayBeHeldBack(requeueing: messages) == isInDoubt)
    }

    @Test("the end of a consumer passes on the acknowledgements before it")
    func acknowledgements() {
        let settlements = PendingSettlements(isOfQuorumQueue: true)
        for _ in 0..<100 { settlements.recordAcknowledgement() }
        settlements.recordEndedConsumers(1)
        #expect(!settlements.mayBeHeldBack(requeueing: 1))
    }

    @Test("nothing is held back for a classic queue")
    func classicQueue() {
        let settlements = PendingSettlements(isOfQuorumQueue: false)
        settlements.recordEndedConsumers(200)
        #expect(!settlements.mayBeHeldBack(requeueing: 10_000))
    }
}
