import Synchronization
import Testing
import WarrenCluster
import WarrenDrillModel
import WarrenManagementModel

@testable import WarrenDiagnosis
@testable import WarrenMonitor

private let probeName = QueueID(vhost: "/", name: "warren.probe.x")

/// A monitor that knows the capabilities of its broker, which has no timeline recorder.
private func core() -> MonitorCore {
    var core = MonitorCore(
        addresses: ["mq"], interval: .seconds(1), visible: [.overview, .leadership], queues: QueuePageRequest())
    _ = core.apply(.started, at: .zero)
    _ = core.apply(
        .finished(0, .success(.capabilities(EndpointCapabilities(product: .rabbitMQ, version: "3.13.0")))), at: .zero)
    return core
}

@Test("the queues of a probe are watched while it runs, and its counts stay after its end")
func probeIsWatched() {
    var core = core()
    var reading = ProbeReading(probeName, at: 1_000)
    reading.nodes = [.init(name: "a")]
    reading.queues = [.init(name: probeName.name + ".1")]
    reading.confirmed = 40
    reading.lost = 1
    _ = core.apply(.probed(reading), at: .seconds(2))
    #expect(core.state.watched.map(\.name) == [probeName.name + ".1"])
    reading.hasEnded = true
    _ = core.apply(.probed(reading), at: .seconds(3))
    #expect(core.state.watched.isEmpty && core.state.probe == reading)
    #expect(core.state.clusterLog.clients == .init(confirmed: 40, lost: 1, duplicated: 0))
}

/// A probe that has deleted its queue only when the test says so.
private final class SlowProbe: ConfirmProbing {
    private let stop = AsyncStream<Void>.makeStream()
    private let deletion = AsyncStream<Void>.makeStream()
    private let isDeleted = Mutex(false)

    var hasEnded: Bool { isDeleted.withLock { $0 } }

    func run(_ name: QueueID, origin: ContinuousClock.Instant, report: @escaping @Sendable (ProbeReading) -> Void) async
    {
        await withTaskCancellationHandler {
            // In another task, because the deletion continues after the probe was cancelled.
            await Task { for await _ in deletion.stream { break } }.value
        } onCancel: {
            stop.continuation.yield()
        }
        isDeleted.withLock { $0 = true }
    }

    /// Waits until the probe is told to stop.
    func stopping() async { for await _ in stop.stream { break } }

    func delete() { deletion.continuation.yield() }
}

@Test("a probe that is stopped twice has deleted its queue when the second stop returns", .timeLimit(.minutes(10)))
func stoppedTwice() async {
    let client = PollingClient(endpoints: [ScriptedEndpoint("mq")]) { _ in }
    let probe = SlowProbe()
    await client.probe(probe, named: probeName)
    let first = Task { await client.probe(nil, named: nil) }
    await probe.stopping()
    Task { probe.delete() }
    await client.probe(nil, named: nil)
    #expect(probe.hasEnded)
    await first.value
}
