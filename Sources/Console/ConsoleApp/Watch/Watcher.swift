import Synchronization
import WarrenBasics
package import WarrenConfig
import WarrenDiagnosis
package import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenRecording
import WarrenReports

/// The console without a screen, as `warren watch` runs it: it polls a broker, reports events, runs the notify command,
/// and keeps the history, a recording and the metrics up to date.
package final class Watcher: Sendable {
    package struct Settings: Sendable {
        /// The name under which the broker's mutes are stored, and by which notifications call it.
        package let name: String
        package let endpoints: [PollingClient.Endpoint]
        package var vhost: String?
        package var interval = PollingLimits.defaultInterval
        package var diagnosis = DiagnosisOptions()
        package var lossyQueues: [String] = []
        /// The file with the user's mutes; nil if nothing is muted.
        package var preferences: PreferencesFile?
        package var notify = Notify()
        package var history: BrokerHistory?
        package var recording: RecordingWriter?
        /// A probe to run meanwhile, and the name of its queues.
        package var probe: (probe: any ConfirmProbing, name: QueueID)?
        package var isReadOnly = false

        package init(name: String, endpoints: [PollingClient.Endpoint]) {
            self.name = name
            self.endpoints = endpoints
        }
    }

    /// What the overview shows of a past moment.
    private static let resources: Set<Resource> = [.overview, .nodes, .queues, .channels, .exchanges, .wiring]
    /// What the Failover panel adds. That takes several times as many requests, so it needs a recording or a probe.
    private static let failoverResources: Set<Resource> = [.faults, .timeline, .leadership]
    /// On a broker with many queues, at most this many queues with a problem are read in full.
    private static let maxTroubledQueues = 20
    /// If the work falls behind by more than this many states, the oldest are skipped.
    private static let maxPendingStates = 64
    /// A state that is older than this says nothing about the broker any more.
    private static let maxStateAge = Duration.seconds(60)
    /// How often the user's mutes are read again.
    private static let mutesInterval = Duration.seconds(15)

    private let settings: Settings
    private let client: PollingClient
    private let states: AsyncStream<MonitorState>
    private let latest = Mutex<(state: MonitorState, mutes: Mutes?)?>(nil)
    private let tell: @Sendable (LoggedEvent) -> Void
    package let warn: @Sendable (String) -> Void
    private let output: Outlet

    /// Both closures are called on a thread of their own, so that they may block without delaying a notification.
    ///
    /// - Parameters:
    ///   - tell: Called with each event.
    ///   - warn: Called with a sentence about a failure that the watcher outlasts.
    package init(
        _ settings: Settings, tell: @escaping @Sendable (LoggedEvent) -> Void,
        warn: @escaping @Sendable (String) -> Void
    ) {
        self.settings = settings
        let output = Outlet()
        self.output = output
        self.tell = { event in
            output.run { skipped in
                if skipped > 0 { warn("\(skipped.counting("line")) could not be printed; the history has the events") }
                tell(event)
            }
        }
        self.warn = { text in output.run { _ in warn(text) } }
        let (states, continuation) = AsyncStream.makeStream(
            of: MonitorState.self, bufferingPolicy: .bufferingNewest(Self.maxPendingStates))
        self.states = states
        let followsFailovers = settings.recording != nil || settings.probe != nil
        client = PollingClient(
            endpoints: settings.endpoints, interval: settings.interval,
            visible: Self.resources.union(followsFailovers ? Self.failoverResources : []),
            queues: .fullest(in: settings.vhost), diagnosis: settings.diagnosis.recalling(settings.history),
            isReadOnly: settings.isReadOnly
        ) { continuation.yield($0) }
    }

    /// The series of `warren check` for the newest state, in Prometheus's text format. It sends no request.
    package func metrics(labelled broker: String) -> String {
        var report = PrometheusReport(failureOf: broker, vhost: settings.vhost)
        if let (state, mutes) = latest.withLock({ $0 }), client.now - state.time < Self.maxStateAge {
            report = PrometheusReport(check(of: state, mutes), broker: broker)
        }
        return report.lines.joined(separator: "\n") + "\n"
    }

    /// Watches until the task is cancelled, and then closes the files. Call this only once.
    ///
    /// - Throws: `EndpointError.notFound` if the vhost does not exist at the start.
    package func run() async throws {
        // Polling runs in a task of its own, so that it continues after this task is cancelled. The probe then still
        // has to delete its queues and report that it has done so.
        let polling = Task { [client] in await client.run() }
        defer { polling.cancel() }
        if let (probe, name) = settings.probe { await client.probe(probe, named: name) }
        let history = settings.history.map { HistoryWriter($0, report: warn) }
        var recorder = settings.recording.map { BackgroundRecorder($0, of: settings.name, warn: warn) }
        var failure: (any Error)?
        do { try await watch(history: history, recorder: &recorder) } catch { failure = error }
        // Stop the probe and write the last moment, even after a failure.
        await client.probe(nil, named: nil)
        history?.close()
        recorder?.close()
        output.finish()
        if let failure { throw failure }
    }

    private func watch(history: HistoryWriter?, recorder: inout BackgroundRecorder?) async throws {
        let commands = NotifyCommands(settings.notify, warn: warn)
        var notifier = WatchNotifier(of: settings.name, sendsEnds: settings.notify.sendsEnds)
        var eventHistory = EventHistory(vhost: settings.vhost)
        var mutes = MutesReader(file: settings.preferences, broker: settings.name)
        var countedAt: Duration?
        // Only a vhost that is missing at the start is an error. If it is deleted later, the watch continues.
        var hasFoundVhost = false
        var hasWarnedOfSilence = false
        for await state in states {
            // Events begin with the broker's first answer.
            if !state.hasData, !hasWarnedOfSilence, let error = state.status.error {
                warn("\(error.message); it will be tried again")
                hasWarnedOfSilence = true
            }
            if let vhost = settings.vhost, !hasFoundVhost { hasFoundVhost = try Self.isListed(vhost: vhost, state) }
            // With many queues, the page has only message counts. After each new count, choose the queues to read in
            // full.
            if state.counted != nil, state.queues.sampledAt != countedAt {
                countedAt = state.queues.sampledAt
                client.send(.focus(Focus(rows: Self.queuesToRead(state))))
            }
            mutes.reload(every: Self.mutesInterval, at: state.time, warn: warn)
            latest.withLock { [mutes] in $0 = (state, mutes.value) }
            let notices = notifier.observe(check(of: state, mutes.value), state)
            notices.filter { settings.notify.sendsEnds || !$0.isGoodNews }.forEach(commands.send)

            eventHistory.observe(state)
            eventHistory.add(notices.compactMap { $0.event(at: state.wallTime) })
            let events = eventHistory.takeUnsaved()
            events.forEach(tell)
            history?.add(state, events)
            recorder?.add(state, events)
        }
    }

    private func check(of state: MonitorState, _ mutes: Mutes?) -> Check {
        let muting = Muting(mutes, lossyQueues: settings.lossyQueues, state)
        return Check(state, muting: muting, vhost: settings.vhost, hasTimeout: false)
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

/// Follows the mutes that the user sets in a console meanwhile.
private struct MutesReader {
    let file: PreferencesFile?
    let broker: String
    /// If the file cannot be read, the last mutes stay.
    private(set) var value: Mutes?
    private(set) var readAt: Duration?
    private(set) var hasFailed = false

    mutating func reload(every interval: Duration, at now: Duration, warn: (String) -> Void) {
        if let readAt, now - readAt < interval { return }
        readAt = now
        do {
            value = try file?.load().mutes?[broker]
            hasFailed = false
        } catch {
            if !hasFailed { warn("the muted problems cannot be read: \(error)") }
            hasFailed = true
        }
    }
}
