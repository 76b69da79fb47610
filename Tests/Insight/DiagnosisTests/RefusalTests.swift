import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

private let orders = BrokerObject(.queue, "orders", in: "/")

private func client(_ reason: RefusedClient.Reason) -> RefusedClient {
    var client = RefusedClient(reason, signature: "\(reason)")
    client.user = "billing"
    client.names = ["billing-7"]
    client.count = 9
    client.perSecond = 0.45
    return client
}

private func logged(_ reasons: RefusedClient.Reason..., failure: String? = nil) -> Reading {
    var refusals = Refusals()
    refusals.clients = reasons.map(client)
    refusals.failure = failure
    return .refusals(refusals)
}

@Suite("Refused clients")
struct RefusalTests {
    @Test("each reason of a user is a problem of its own, with the connection's name and the rate")
    func reasons() throws {
        let watch = try Watch(minutes: 1) { $0.readings = [logged(.permission(right: "read", orders), .credentials)] }
        let problems = watch.diagnosis.log.open
        #expect(problems.map(\.headline) == ["A login is refused", "A client is refused"])
        #expect(problems.last?.summary == "has no read permission for queue orders (27/min, as billing-7)")
    }

    @Test("the log's refusal explains the counter of refused logins, which otherwise says how to add a log")
    func counter() throws {
        func logins(_ scene: Scene) -> Reading {
            .logins([RefusedLogins(node: "mq-1", protocol: "amqp091", count: scene.time / 2)])
        }
        let blind = try Watch(minutes: 3) { $0.readings = [logins($0)] }
        #expect(blind.diagnosis.log.open.first?.cause.remedies.last?.text.contains("--broker-log") == true)
        for (reason, lineCount) in [(RefusedClient.Reason.credentials, 1), (.unknownDeliveryTag, 2)] {
            let watch = try Watch(minutes: 3) { $0.readings = [logins($0), logged(reason)] }
            #expect(Verdict(watch.diagnosis.log).alarms.count == lineCount)
        }
    }

    @Test("a passive declare is no alarm, and a note only while its queue is missing", arguments: [true, false])
    func passive(exists: Bool) throws {
        let watch = try Watch(minutes: 1) {
            if exists { $0.queue("orders") }
            $0.readings = [logged(.notFoundByTest(orders))]
        }
        #expect(watch.diagnosis.log.open.map(\.severity) == (exists ? [] : [.info]))
    }

    @Test("while the log cannot be read, refusals are not checked, and a problem is stale instead of over")
    func failure() throws {
        var watch = try Watch(minutes: 1) { $0.readings = [logged(.credentials)] }
        try watch.pass(120) { $0.readings = [logged(failure: "it ended")] }
        #expect(watch.diagnosis.log.notChecked.contains(.refusalsUnknown(reason: "it ended")))
        #expect(watch.diagnosis.log.open.map(\.freshness) == [.stale])
        try watch.pass(10) { $0.readings = [logged()] }
        #expect(watch.diagnosis.log.open.isEmpty)
    }
}
