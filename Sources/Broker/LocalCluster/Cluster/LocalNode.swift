internal import Dispatch
internal import NIOCore
internal import NIOPosix
internal import Synchronization
internal import WarrenAMQPServer
internal import WarrenEngine
internal import WarrenJournal
internal import WarrenManagementModel

/// One node of a local cluster, with its thread, ports, directory and name. These outlive crashes and restarts of the
/// node.
final class LocalNode: NodeLoop, @unchecked Sendable {
    /// The node's state as other threads see it.
    struct View: Sendable {
        enum Phase: Sendable { case dead, running, paused }

        var phase = Phase.dead
        /// Whether a dead node was shut down gracefully.
        var wasStopped = false
        var isServing = false
        /// Whether the node has served clients at any time since it last started.
        var hasServed = false
        var isInMinority = false
        /// Whether all its AMQP ports are open.
        var isListening = false
        /// Why one of its ports could not be opened.
        var listenFailure: ListenError?

        /// Whether the node can answer questions about queues and other objects: it runs, and has served since its
        /// start.
        var knowsObjects: Bool { phase == .running && hasServed }
    }

    let number: UInt32
    let name: String
    let ports: [NodePort]
    let recorder = TimelineRecorder()
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let eventLoop: any EventLoop
    private let settings: LocalNodeSettings
    private let view = Mutex(View())
    private let pendingRequests = PendingAsks()
    private let gate = PauseGate()

    // Only touched on the loop.
    private var driver: NodeDriver?
    private let listeners: [ClusterListener]
    /// The timer that wakes the node when delayed data on a slowed link is due to arrive.
    private var deliveryAlarm: Scheduled<Void>?

    /// Called on the event loop after each update of `state`, with the old and the new value. It is not called for the
    /// change to `paused`.
    var changed: @Sendable (_ before: View, _ now: View) -> Void = { _, _ in }
    /// Called once if the node's disk fails.
    var diskFailed: @Sendable (StorageError) -> Void = { _ in }

    init(_ number: UInt32, name: String, ports: [NodePort], settings: LocalNodeSettings) {
        self.number = number
        self.name = name
        self.ports = ports
        self.settings = settings
        eventLoop = group.any()
        listeners = ports.map { [eventLoop] in ClusterListener($0, on: eventLoop) }
        for listener in listeners { listener.changed = { [unowned self] in listenersChanged() } }
    }

    /// Called when an AMQP port was opened or closed, or could not be opened.
    private func listenersChanged() {
        update { view in
            view.isListening = listeners.allSatisfy(\.isOpen)
            view.listenFailure = listeners.compactMap(\.failure).first
        }
    }

    /// Opens the AMQP ports and passes their connections to `driver`, or closes them if `driver` is nil.
    private func listen(for driver: NodeDriver?) {
        for listener in listeners { listener.serve(driver) }
    }

    var state: View { view.withLock { $0 } }

    /// Changes the state that other threads see, and then calls `changed` outside the lock.
    private func update(_ body: (inout View) -> Void) {
        let (before, now) = view.withLock { view in
            let before = view
            body(&view)
            return (before, view)
        }
        changed(before, now)
    }

    /// Schedules a tick. Other nodes call this after they have put something into this node's inbox.
    func wake() {
        eventLoop.execute { [self] in driver?.tick() }
    }

    // MARK: Starting and ending

    /// Starts the node from its directory, opens its links, and returns what was recovered from its journal. Throws
    /// `StorageError` if the directory cannot be used or read.
    func start(
        _ links: ClusterLinks, _ inboxes: [PeerInbox], progress: @escaping @Sendable (DataDirectory.Progress) -> Void
    ) async throws -> RecoverySummary? {
        let summary = try await eventLoop.submit { [self] in try startDriver(links, inboxes, progress) }.get()
        links.started(number)
        return summary
    }

    /// Creates a driver that is connected to the other nodes, and starts the node in it. Runs on the event loop.
    private func startDriver(
        _ links: ClusterLinks, _ inboxes: [PeerInbox], _ progress: (DataDirectory.Progress) -> Void
    ) throws -> RecoverySummary? {
        let driver = NodeDriver(eventLoop: eventLoop)
        let ends = LinkEnds(number, inboxes, links) { [unowned driver] in driver.now }
        // Each tick begins by passing the node what its peers have sent.
        driver.beforeTick = { [unowned self, ends] node, now in
            if let nextArrival = ends.deliver(to: node, now: now) { scheduleDelivery(at: nextArrival) }
        }
        driver.afterTick = { [unowned self] node in updateServingState(at: node) }
        let makeClusterConfiguration: (_ incarnation: UInt64) -> ClusterConfiguration = { [self] incarnation in
            var cluster = ClusterConfiguration(
                node: number, names: settings.names, incarnation: incarnation, transport: ends)
            cluster.recorder = recorder
            return cluster
        }
        let summary = try driver.start(
            settings.configuration(of: number), data: settings.data(of: number), membership: makeClusterConfiguration,
            isJournalGone: try settings.hasLostJournal(number), progress: progress)
        // After a restart, keep recording the queues that were watched before.
        recorder.watch(watched.withLock { $0 }, in: driver.node)
        self.driver = driver
        update { $0.phase = .running }
        watchForDiskFailure(of: driver)
        driver.tick()
        return summary
    }

    private func watchForDiskFailure(of driver: NodeDriver) {
        let reportDiskFailure = diskFailed
        Task {
            if let error = await driver.awaitStorageFailure() { reportDiskFailure(error) }
        }
    }

    /// Schedules a tick for the moment when a delayed parcel is due, replacing any that was scheduled before.
    private func scheduleDelivery(at moment: Instant) {
        deliveryAlarm?.cancel()
        deliveryAlarm = eventLoop.scheduleTask(deadline: .uptimeNanoseconds(moment.nanoseconds)) { [self] in
            driver?.tick()
        }
    }

    /// Runs after each tick. Copies into `state` whether the node serves and whether it is in a minority, and keeps the
    /// AMQP ports open only while it serves.
    private func updateServingState(at node: Node) {
        let isServing = node.isServing
        let isInMinority = node.isInMinority
        let before = state
        guard isServing != before.isServing || isInMinority != before.isInMinority else { return }
        if isServing != before.isServing { listen(for: isServing ? driver : nil) }
        update {
            $0.isServing = isServing
            $0.hasServed = $0.hasServed || isServing
            $0.isInMinority = isInMinority
        }
    }

    /// Crashes the node as `NodeDriver.crash` does, even while it is paused. Returns its files, which the caller must
    /// close off the event loop; nil if the node was dead already.
    func crash() async -> FileStorage? {
        await onLoop(endsPause: true) { [self] in
            listen(for: nil)
            let files = driver?.crash()
            markDead(isGraceful: false)
            return files
        }
    }

    /// Shuts the node down gracefully, resuming it first if it is paused. Clients are told, and all writes reach the
    /// disk.
    func stop() async throws {
        if state.phase == .paused { await resume() }
        await onLoop { [self] in listen(for: nil) }
        let runningDriver = await onLoop { [self] in driver }
        if let runningDriver { try await runningDriver.stop() }
        await onLoop { [self] in
            driver?.beforeTick = nil
            driver?.afterTick = nil
            markDead(isGraceful: true)
        }
    }

    /// Drops the driver, resets `state` to that of a dead node, and answers all pending requests with nil. Only the
    /// reason why a port could not be opened is kept, so that it can still be reported.
    private func markDead(isGraceful: Bool) {
        driver = nil
        deliveryAlarm?.cancel()
        update { view in
            let failure = view.listenFailure
            view = View()
            view.listenFailure = failure
            view.wasStopped = isGraceful
        }
        pendingRequests.answerAllWithNil()
    }

    // MARK: Pausing

    /// Freezes the node's loop, as SIGSTOP freezes a process. Returns when the loop has stopped working; pending
    /// requests are answered with nil.
    func pause() async {
        await withCheckedContinuation { continuation in
            // Set the phase and block the loop under one lock. Otherwise `onLoop` could still see a running node, and
            // queue work that the blocked loop would not run.
            view.withLock { view in
                view.phase = .paused
                eventLoop.execute { [self] in
                    continuation.resume()
                    gate.hold()
                }
            }
        }
        pendingRequests.answerAllWithNil()
    }

    func resume() async {
        await onLoop(endsPause: true) { [self] in update { $0.phase = .running } }
    }

    /// Runs work on the node's thread, even while the node is paused. If `endsPause` is true, a paused thread continues
    /// after the work.
    @discardableResult
    func onLoop<Value>(endsPause: Bool = false, _ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { (continuation: CheckedContinuation<Carried<Value>, Never>) in
            // Hold the lock, so that the node cannot be paused between checking its phase and queueing the work.
            view.withLock { view in
                if view.phase == .paused {
                    gate.run {
                        continuation.resume(returning: Carried(work()))
                        return endsPause
                    }
                } else {
                    eventLoop.execute { continuation.resume(returning: Carried(work())) }
                }
            }
        }.value
    }

    // MARK: The control plane

    /// The queues whose confirms are recorded. The list is kept here so that it survives a restart of the node.
    let watched = Mutex<[QueueID]>([])

    /// Records the confirms of these queues from now on.
    func watch(_ queues: [QueueID]) async {
        watched.withLock { $0 = queues }
        await onLoop { [self] in recorder.watch(queues, in: driver?.node) }
    }

    /// Runs work with the node on its event loop. The work gets nil if the node is dead.
    func perform(_ work: @escaping @Sendable (Node?) -> Void) {
        eventLoop.execute { [self] in
            guard let driver else { return work(nil) }
            driver.perform(work)
        }
    }

    /// Asks the node and waits for its reply; nil if the node dies or pauses before it replies.
    func ask<Value: Sendable>(
        _ work: @escaping @Sendable (Node, _ reply: @escaping @Sendable (Value?) -> Void) -> Void
    ) async -> Value? {
        await withCheckedContinuation { continuation in
            let reply = pendingRequests.register(continuation)
            guard state.phase == .running else { return reply(nil) }
            perform { node in
                guard let node else { return reply(nil) }
                work(node, reply)
            }
        }
    }
}

/// Lets a value that is not `Sendable` pass from a node's event loop to the caller, which then owns it.
private struct Carried<Value>: @unchecked Sendable {
    let value: Value
    init(_ value: Value) { self.value = value }
}
