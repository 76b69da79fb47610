import Testing
import WarrenAMQP
import WarrenManagementModel
import WarrenMessagesModel

@testable import WarrenMessages

@Suite("publishing new messages")
struct PublishTests {
    private func ledger(sent: Int) -> ConfirmLedger {
        var ledger = ConfirmLedger()
        for _ in 0..<sent { ledger.recordPublish() }
        return ledger
    }

    @Test("confirms count each message once, in whatever order they come")
    func confirmsOutOfOrder() {
        var ledger = ledger(sent: 6)
        ledger.recordConfirm(4, multiple: false, isAck: false)
        ledger.recordReturn()
        ledger.recordConfirm(2, multiple: false, isAck: true)
        ledger.recordConfirm(5, multiple: true, isAck: true)
        for stray: UInt64 in [0, 2, 7, .max] { ledger.recordConfirm(stray, multiple: true, isAck: false) }
        #expect(
            ledger.tally.summary
                == "3 messages published; 1 unroutable and dropped; 1 refused by the broker, beginning with message 4; "
                + "1 sent but not confirmed")
    }

    @Test("a message that is returned and then nacked, as on LavinMQ, counts only as refused")
    func returnedAndNacked() {
        var ledger = ledger(sent: 3)
        ledger.recordReturn()
        ledger.recordConfirm(3, multiple: false, isAck: false)
        ledger.recordConfirm(2, multiple: true, isAck: true)
        #expect(ledger.tally.summary == "2 messages published; 1 refused by the broker, beginning with message 3")
    }

    @Test(
        "a property that AMQP cannot carry is refused with the reason",
        arguments: [
            ("corelation_id", "7", "Did you mean correlation_id?"), ("tenant", "eu", "as a header"),
            ("priority", "256", "from 0 to 255"), ("delivery_mode", "0", "from 1 to 2"),
            ("timestamp", "-1", "seconds"), ("expiration", "5s", "milliseconds"), ("type", "a", "twice"),
            ("app_id", String(repeating: "é", count: 128), "255 bytes"),
        ])
    func badProperty(name: String, text: String, reason: String) throws {
        var properties = OutgoingProperties(isPersistent: true)
        try properties.set("type", to: "first")
        let problem = #expect(throws: OutgoingProperties.Problem.self) { try properties.set(name, to: text) }
        #expect(problem?.text.contains(reason) == true)
    }

    @Test("the tail of a queue copies its bindings, and only names those of plugins")
    func tailOfQueue() throws {
        let types = ["": "direct", "shop": "topic", "match": "headers", "hash": "x-consistent-hash"]
        let exchanges = types.map { name, type in
            var exchange = ExchangeInfo(vhost: "/", name: name)
            exchange.type = type
            return exchange
        }
        var bindings = ["", "shop", "hash", "match"].map {
            BindingInfo(vhost: "/", source: $0, destination: "q", routingKey: "1")
        }
        bindings[3].arguments = ["tenant": "eu"]
        let plan = try TailPlan(copying: bindings, from: exchanges)
        #expect(
            plan.bindings == [
                .init(exchange: "shop", key: "1"), .init(exchange: "match", key: "1", arguments: ["tenant": "eu"]),
            ])
        #expect(
            plan.blindSpot(of: TailOrder(queue: QueueID(vhost: "/", name: "q")))
                == "Messages that come through the default exchange, or through hash (a plugin), are not shown.")
    }
}
