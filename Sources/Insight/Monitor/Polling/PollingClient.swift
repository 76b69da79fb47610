import Foundation
import Synchronization
import WarrenDiagnosis
package import WarrenDrillModel
package import WarrenManagementModel

/// Polls the first endpoint that answers, keeps a ``MonitorState`` up to date and publishes each new state.
///
/// ```swift
/// let client = PollingClient(endpoints: [endpoint]) { state in show(state) }
/// let task = Task { await client.run() }
/// client.send(.list(QueuePageRequest(sort: .messagesReady, descending: true)))
/// …
/// task.cancel()
/// await task.value
/// ```
///
/// Commands may come from any thread and return at once. The callback is called on one task at a time, in order,
/// and should only pass the state on.
package final class PollingClient: Sendable {
    /// An endpoint that the console can read and change.
    package typealias Endpoint = any Inspecting & Administering

    /// It is well below the time after which a queue counts as standing still.
    private static let ownAcknowledgementsInterval: Duration = .seconds(10)

    private let endpoints: [Endpoint]
    private let publish: @Sendable (MonitorState) -> Void
    private let initialCore: MonitorCore
    private let recall: (@Sendable () -> Knowledge?)?
    private let ownAcknowledgements: (@Sendable () -> [QueueID: [Int]])?
    private let followLog: (@Sendable (@Sendable (Refusals) -> Void) async -> Void)?
    private let events: AsyncStream<MonitorCore.Event>
    private let inbox: AsyncStream<MonitorCore.Event>.Continuation
    private let endpointIndex = Mutex(0)
    private let latestFocus = Mutex(Focus())
    /// The timeline reader of each endpoint, in the order of `endpoints`.
    private let timelineReaders: [TimelineReader]

    /// The task of the most recent probe. The probe may already have been cancelled.
    private let probeTask: Mutex<Task<Void, Never>?> = Mutex(nil)

    /// Time 0 of the monitor's clock.
    private let origin = ContinuousClock.now

    /// Creates a client that polls nothing until ``run()`` is called.
    ///
    /// - Parameters:
    ///   - endpoints: The endpoints in the order in which they are tried. There must be at least one.
    ///   - interval: The refresh interval. It is at least ``PollingLimits/minInterval``.
    ///   - visible: The resources that are on the screen at first.
    ///   - queues: The first page of queues to request.
    ///   - countsQueues: If false, the broker always does the paging, even with many queues. See ``CountedQueues``.
    ///   - asksNodes: If false, the states of the nodes come only from the list of nodes.
    ///   - pollsHiddenQueues: If false, the queues are listed only while they are visible or the diagnosis needs them.
    ///   - diagnosis: If nil, ``MonitorState/problems`` stays empty.
    ///   - isReadOnly: If true, a remote broker's list of watched queues is left as it is.
    ///   - publish: Receives each new state.
    package init(
        endpoints: [Endpoint], interval: Duration = PollingLimits.defaultInterval,
        visible: Set<Resource> = [.overview, .nodes, .queues],
        queues: QueuePageRequest = QueuePageRequest(), countsQueues: Bool = true, asksNodes: Bool = true,
        pollsHiddenQueues: Bool = true,
        diagnosis: DiagnosisOptions? = nil, isReadOnly: Bool = false,
        publish: @escaping @Sendable (MonitorState) -> Void
    ) {
        self.endpoints = endpoints
        self.publish = publish
        recall = diagnosis?.recall
        ownAcknowledgements = diagnosis?.ownAcknowledgements
        followLog = diagnosis?.followLog
        timelineReaders = endpoints.map { _ in TimelineReader(isReadOnly: isReadOnly) }
        initialCore = MonitorCore(
            addresses: endpoints.map(\.address), interval: interval, visible: visible, queues: queues,
            countsQueues: countsQueues,
            asksNodes: asksNodes && endpoints.allSatisfy { $0 is any NodeAsking }, pollsHiddenQueues: pollsHiddenQueues,
            diagnosis: diagnosis,
            wallClock: Date().timeIntervalSince1970)
        (events, inbox) = AsyncStream.makeStream()
    }

    /// The endpoint in use, for changes and for reading an object again before a change.
    package var endpoint: Endpoint { endpoints[endpointIndex.withLock { $0 }] }

    /// The monitor's time, from which ages are computed: see ``Sample/age(at:)``.
    package var now: Duration { origin.duration(to: .now) }

    /// Queues a command. Its outcome shows in the published states.
    package func send(_ command: MonitorCommand) {
        if case .focus(let focus) = command { latestFocus.withLock { $0 = focus } }
        inbox.yield(.command(command))
    }

    /// Stops the running probe, if any, and starts `probe` if both arguments are non-nil. Returns after the old probe
    /// has ended.
    package func probe(_ probe: (any ConfirmProbing)?, named name: QueueID?) async {
        let inbox = inbox
        let origin = origin
        let previousProbe = probeTask.withLock { task in
            let previousProbe = task
            previousProbe?.cancel()
            task = Task {
                // A probe deletes its queues when it ends, and the next probe may use the same names.
                await previousProbe?.value
                guard let probe, let name else { return }
                await probe.run(name, origin: origin) { inbox.yield(.probed($0)) }
            }
            return previousProbe
        }
        await previousProbe?.value
    }

    /// Polls until the task is cancelled, and returns when every request has ended. Call this only once.
    ///
    /// Each event is passed to the ``MonitorCore``, whose output says which requests to send, when to wake up next, and
    /// whether to publish. Answers and timers come back as new events.
    package func run() async {
        await withDiscardingTaskGroup { group in
            var core = initialCore
            if let knowledge = recall?() { core.restore(knowledge) }
            var timer: (time: Duration, task: Task<Void, Never>)?
            inbox.yield(.started)
            if ownAcknowledgements != nil {
                // The first reading is not left to the task, because it must precede the broker's first answer.
                let known = reportOwnAcknowledgements(differingFrom: [:])
                group.addTask { await self.followOwnAcknowledgements(after: known) }
            }
            if let followLog { group.addTask { [inbox] in await followLog { inbox.yield(.logged($0)) } } }
            for await event in events {
                // Skip a focus that has been superseded, because filtering all queues may take longer than typing the
                // next letter.
                if case .command(.focus(let focus)) = event, focus != latestFocus.withLock({ $0 }) { continue }
                let now = now
                let output = core.apply(event, at: now)
                let index = core.contact.endpoint
                endpointIndex.withLock { $0 = index }
                var call = Query.Call(
                    endpoint: endpoints[index], timeline: timelineReaders[index],
                    sinceTimeline: core.cluster.timelineAskedAt.map { now - $0 },
                    recounts: core.cluster.precautions.recounts)
                // Requests go to the endpoint in use, whereas each question names the endpoint that it is for.
                for request in output.requests {
                    if case .flow(let queue) = request.query { call.flowSpan = core.cluster.flowSpan(of: queue) }
                    group.addTask { [call] in await self.send(request, call) }
                }
                for question in output.questions {
                    group.addTask { [endpoints, inbox] in
                        inbox.yield(.heard(question, await question.ask(endpoints[question.endpoint])))
                    }
                }
                // Forget a timer that has fired, so that a new one is started even if the core asks for the same time.
                if case .woken = event, let dueAt = timer?.time, dueAt <= now { timer = nil }
                if output.wakeAt != timer?.time {
                    timer?.task.cancel()
                    timer = output.wakeAt.map { (time: $0, task: wakeTask(at: $0)) }
                }
                if output.publishes { publish(core.state) }
            }
            timer?.task.cancel()
            group.cancelAll()
        }
    }

    private func followOwnAcknowledgements(after first: [QueueID: [Int]]) async {
        var known = first
        while (try? await Task.sleep(for: Self.ownAcknowledgementsInterval)) != nil {
            known = reportOwnAcknowledgements(differingFrom: known)
        }
    }

    /// Tells the diagnosis the counts that have changed, and returns all of them.
    private func reportOwnAcknowledgements(differingFrom known: [QueueID: [Int]]) -> [QueueID: [Int]] {
        let current = ownAcknowledgements?() ?? [:]
        for (id, counts) in current where counts != known[id] {
            inbox.yield(.command(.intervened(.acknowledged(id, counts: counts))))
        }
        return current
    }

    private func wakeTask(at time: Duration) -> Task<Void, Never> {
        let deadline = origin + time
        return Task { [inbox] in
            // A cancelled timer was replaced by another one: do not wake.
            guard (try? await Task.sleep(until: deadline, clock: .continuous)) != nil else { return }
            inbox.yield(.woken)
        }
    }

    /// Sends a request, and queues an event with its result and the time that each of its HTTP replies took.
    private func send(_ request: Scheduler.Request, _ call: Query.Call) async {
        let times = ReplyTimes()
        let result = await ReplyTimes.current.withValue(times) { () async -> Result<Answer, EndpointError> in
            do throws(EndpointError) { return .success(try await request.query.ask(call)) } catch {
                return .failure(error)
            }
        }
        inbox.yield(.finished(request.id, result, replyTimes: times.all))
    }
}
