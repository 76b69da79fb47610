import WarrenBasics
import WarrenDiagnosis
package import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenRecording

extension RecordingWriter {
    /// What is polled for a recording: all that a replay's overview and failover panel show.
    private static let resources: Set<Resource> = [
        .overview, .nodes, .queues, .channels, .exchanges, .wiring, .faults, .timeline,
        .leadership,
    ]
    /// On a broker with many queues, at most this many queues with a problem are read in full.
    private static let maxTroubledQueues = 20
    /// If writing falls behind by more than this many states, the oldest are skipped.
    private static let maxPendingStates = 64

    /// Polls a broker and records it until the task is cancelled. Then it closes the file.
    ///
    /// - Parameters:
    ///   - probe: A probe to run meanwhile, and the name of its queues.
    ///   - tell: Called with each event.
    /// - Throws: `EndpointError` if the broker refuses the user or never answers, `notFound` for an unknown vhost, and
    ///   ``RecordingError``.
    package func record(
        _ broker: String, at endpoints: [PollingClient.Endpoint], vhost: String?, interval: Duration,
        diagnosis: DiagnosisOptions, probe: (any ConfirmProbing, QueueID)?, tell: (LoggedEvent) -> Void
    ) async throws {
        let (states, continuation) = AsyncStream.makeStream(
            of: MonitorState.self, bufferingPolicy: .bufferingNewest(Self.maxPendingStates))
        let client = PollingClient(
            endpoints: endpoints, interval: interval, visible: Self.resources, queues: .fullest(in: vhost),
            diagnosis: diagnosis
        ) { continuation.yield($0) }
        // Polling runs in a task of its own, so that it continues after this task is cancelled. The probe then still
        // has to delete its queues and report that it has done so.
        let polling = Task { await client.run() }
        defer { polling.cancel() }
        defer { close() }
        if let (probe, name) = probe { await client.probe(probe, named: name) }
        var stateHistory = StateHistory()
        var eventHistory = EventHistory()
        var countedAt: Duration?
        // Only a vhost that is missing at the start is an error. If it is deleted later, the recording continues.
        var hasFoundVhost = false
        var failure: (any Error)?
        do {
            for await monitor in states {
                try Self.requireAccess(monitor)
                if let vhost, !hasFoundVhost { hasFoundVhost = try Self.isListed(vhost: vhost, monitor) }
                // With many queues, the page has only message counts. After each new count, choose the queues to read
                // in full.
                if monitor.counted != nil, monitor.queues.sampledAt != countedAt {
                    countedAt = monitor.queues.sampledAt
                    client.send(.focus(Focus(rows: Self.queuesToRead(monitor))))
                }
                stateHistory.record(monitor)
                eventHistory.observe(monitor)
                let events = eventHistory.takeUnsaved()
                events.forEach(tell)
                try add(stateHistory, events, of: broker)
            }
        } catch {
            failure = error
        }
        // Stop the probe and write the last moment, even after a failure.
        await client.probe(nil, named: nil)
        stateHistory.finishPendingMoment()
        try add(stateHistory, [], of: broker)
        if let failure { throw failure }
    }

    /// Throws if the broker refuses the user, or is unreachable and has never answered.
    private static func requireAccess(_ monitor: MonitorState) throws {
        if case .refused(let error) = monitor.status { throw error }
        if case .unreachable(let error) = monitor.status, monitor.capabilities == nil { throw error }
    }

    /// Whether the broker has listed the vhost; false until the list arrives. Throws if the list lacks the vhost.
    private static func isListed(vhost: String, _ monitor: MonitorState) throws -> Bool {
        guard let vhosts = monitor.vhosts.value else { return false }
        guard vhosts.contains(where: { $0.name.exact == vhost.exact }) else {
            throw EndpointError.notFound("vhost '\(vhost)'")
        }
        return true
    }

    /// The queues worth reading individually on a broker with many: those with a problem, and the fullest.
    private static func queuesToRead(_ monitor: MonitorState) -> [QueueID] {
        let vhost = monitor.wantedQueues.vhost
        let troubledQueues = monitor.problems.open.map(\.subject).filter { subject in
            let isInVhost = vhost.map { $0.exact == subject.vhost.exact } ?? true
            return subject.type == .queue && isInVhost
        }
        let fullestQueues = monitor.counted?.fullest ?? []
        return (troubledQueues.prefix(maxTroubledQueues).map(\.id) + fullestQueues).uniqued()
    }
}
