import Testing
import WarrenManagementModel

@testable import WarrenMonitor

/// A list whose stored value is the sum of all its answers.
private let sums = PolledList<Int>(
    "sums", isSupported: \.hasPolicies, fetch: { _, _ in 0 },
    receive: { value, previous, _, _ in value += previous ?? 0 })

/// Applies an event, and answers each request for the list with 1. Returns the vhosts of those requests.
private func answer(
    _ event: MonitorCore.Event, _ core: inout MonitorCore,
    as capabilities: EndpointCapabilities = .embedded(version: "1")
) -> [String?] {
    var vhosts: [String?] = []
    var open = core.apply(event, at: .zero).fetches
    while let request = open.popLast() {
        var result = Result<any Sendable, EndpointError>.failure(.notFound("another resource"))
        if request.resource == .capabilities { result = .success(capabilities) }
        if request.resource.demand == .whileVisible {
            vhosts.append(request.query.parameters as? String)
            result = .success(1)
        }
        open += core.apply(.finished(request.id, result), at: .zero).fetches
    }
    return vhosts
}

private func core(showing visible: Set<Resource>) -> MonitorCore {
    MonitorCore(addresses: ["mq"], interval: .seconds(1), visible: visible, queues: QueuePageRequest())
}

@Test("a panel's list is polled only while it is shown, and each answer is compared with the previous one")
func polledWhileShown() {
    var core = core(showing: [.overview])
    #expect(answer(.started, &core).isEmpty)
    #expect(answer(.command(.show([.list(sums)])), &core) == [nil])
    #expect(answer(.command(.refresh), &core) == [nil])
    #expect(core.state[sums].value == 2)
    #expect(answer(.command(.show([.overview])), &core).isEmpty)
    #expect(answer(.command(.refresh), &core).isEmpty)
}

@Test("a panel's list starts again when another vhost is chosen")
func polledPerVhost() {
    var core = core(showing: [.list(sums)])
    #expect(answer(.started, &core) == [nil])
    #expect(answer(.command(.list(QueuePageRequest(vhost: "shop"))), &core) == ["shop"])
    #expect(core.state[sums].value == 1)
}

@Test("a costly list waits for its own interval, but not on a manual refresh")
func costlyList() {
    let costly = PolledList<Int>("costly", minInterval: .seconds(60), fetch: { _, _ in 1 })
    var core = core(showing: [.list(costly)])
    #expect(answer(.started, &core, as: EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")) == [nil])
    #expect(core.state[costly].interval == .seconds(60))
    #expect(answer(.command(.refresh), &core) == [nil])
}

@Test("a list that the endpoint does not have is never requested")
func unsupportedList() {
    var core = core(showing: [.list(sums)])
    #expect(answer(.started, &core, as: EndpointCapabilities(product: .other("x"), version: "1")).isEmpty)
}
