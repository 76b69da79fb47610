import Testing
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenMonitor

/// A list whose stored value is the sum of all its answers.
private let sums = PolledList<Int>(
    "sums", isSupported: \.hasPolicies, fetch: { _, _ in 1 },
    receive: { value, previous, _, _ in value += previous ?? 0 })

/// A monitor that shows a list, whose answers come from the list's own closure.
private func rig(_ broker: EndpointCapabilities = .ownEngine, showing list: PolledList<Int>) async throws -> MonitorRig
{
    var rig = MonitorRig(broker, visible: [.list(list)])
    let delivery = try await list.key.fetch(list.key, ScriptedEndpoint("mq"), nil)
    rig.script = { query, _ in if case .declared = query { .success(.declared(delivery)) } else { nil } }
    rig.run(until: 0)
    return rig
}

@Test("a panel's list is polled only while it is shown, and each answer is compared with the previous one")
func polledWhileShown() async throws {
    var rig = try await rig(showing: sums)
    rig.run(until: 1)
    rig.send(.show([]))
    rig.run(until: 60)
    rig.send(.refresh)
    #expect(rig.state[sums].value == 2)
}

@Test("a panel's list starts again when another vhost is chosen")
func polledPerVhost() async throws {
    var rig = try await rig(showing: sums)
    #expect(rig.send(.list(QueuePageRequest(vhost: "shop"))).contains(.declared(sums.key, vhost: "shop")))
    #expect(rig.state[sums].value == 1)
}

@Test("a costly list waits for its own interval, but not on a manual refresh")
func costlyList() async throws {
    let costly = PolledList<Int>("costly", minInterval: .seconds(60), fetch: { _, _ in 1 })
    var rig = try await rig(.rabbit, showing: costly)
    rig.run(until: 61)
    rig.send(.refresh)
    #expect(rig.times(of: .declared(costly.key, vhost: nil)) == [0, 60, 61])
}

@Test("a list that needs a small broker is neither requested nor awaited on a large one", arguments: [10, 30_000])
func smallBrokerOnly(bindingCount: Int) {
    let audit = PolledList<Int>("audit", needsSmallBroker: true, fetch: { _, _ in 1 })
    let binding = BindingInfo(vhost: "/", source: "", destination: "jobs")
    let bindings = Answer.readings([.bindings(Array(repeating: binding, count: bindingCount))])
    var rig = MonitorRig(.rabbit, visible: [.list(audit)], diagnosis: DiagnosisOptions())
    rig.script = { query, _ in query == .survey(.bindings) ? .success(bindings) : nil }
    rig.run(until: 10)
    #expect(rig.times(of: .declared(audit.key, vhost: nil)).isEmpty == (bindingCount == 30_000))
    #expect(rig.state.isComplete(for: [.list(audit)]))
}

@Test("a list that the endpoint does not have is never requested")
func unsupportedList() async throws {
    let rig = try await rig(EndpointCapabilities(product: .other("x"), version: "1"), showing: sums)
    #expect(rig.times(of: .declared(sums.key, vhost: nil)).isEmpty)
}
