internal import Dispatch
internal import Foundation
internal import NIOConcurrencyHelpers
package import NIOCore
package import WarrenEngine
package import WarrenJournal

/// Runs one node on one event loop. The driver gives the node the current time, ticks it after every batch of received
/// bytes, and sets a timer for the node's next deadline.
///
/// Any thread may call `perform`, `stop` and `awaitStorageFailure`; everything else belongs to the event loop.
package final class NodeDriver: NodeLoop, @unchecked Sendable {
    let eventLoop: any EventLoop
    /// The node is kept after `stop`, because connections call it until their sockets are closed. Only the event loop
    /// may use it.
    package private(set) var node: Node?
    /// Whether the node has ended and accepts no more work; only touched on the loop.
    private(set) var hasEnded = false
    private var isTickScheduled = false
    private var alarm: Scheduled<Void>?
    private var alarmDeadline: Instant?
    /// Whether `perform` refuses new work; locked, because any thread may call it.
    private let isStopped = NIOLockedValueBox(false)
    /// The node's files; nil without a data directory.
    private var storage: FileStorage?
    private let storageFailure = NIOLockedValueBox(FailureWatch())
    /// The handlers of the node's open connections; only touched on the loop.
    private var handlers: [ObjectIdentifier: ConnectionHandler] = [:]
    /// Called on the loop before and after every tick. `beforeTick` delivers messages from other nodes.
    package var beforeTick: ((Node, Instant) -> Void)?
    package var afterTick: ((Node) -> Void)?
    private(set) var meter = TickMeter()

    package init(eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    /// Creates the node and recovers it from its data directory, if it has one. Call this on the event loop.
    ///
    /// - Parameters:
    ///   - configuration: The node's settings.
    ///   - data: The data directory, or nil to keep nothing on disk.
    ///   - membership: Makes the node a member of a cluster. It receives the incarnation, which grows with every start.
    ///   - isJournalGone: Whether the directory once held a journal and holds none now.
    ///   - progress: Called while the journal is read.
    /// - Returns: What was recovered, or nil without a data directory.
    /// - Throws: `StorageError` if the directory cannot be used or read.
    package func start(
        _ configuration: NodeConfiguration, data: DataOptions?,
        membership: ((_ incarnation: UInt64) -> ClusterConfiguration)? = nil, isJournalGone: Bool = false,
        progress: (DataDirectory.Progress) -> Void
    ) throws -> RecoverySummary? {
        eventLoop.preconditionInEventLoop()
        var configuration = configuration
        let wallClockNanoseconds = UInt64(Date().timeIntervalSince1970 * 1_000_000_000)
        configuration.clockOffset = wallClockNanoseconds - now.nanoseconds
        var summary: RecoverySummary?
        let node: Node
        if let data {
            let directory = try DataDirectory(path: data.path, isMember: membership != nil)
            if isJournalGone, !data.salvages { throw directory.missingJournalError }
            if let membership {
                // A member of a cluster stores its incarnation (the number of this start) beside its journal. Keeping
                // it above the clock ensures that none is reused, even if that file is lost or restored from a copy.
                let wallClockSeconds = UInt64(Date().timeIntervalSince1970)
                configuration.cluster = membership(try directory.raiseIncarnation(above: wallClockSeconds))
            }
            let files = FileStorage(
                directory, sync: data.sync, roomBytes: FileStorage.preallocatedBytes(for: configuration.segmentBytes)
            ) { [eventLoop] in eventLoop.execute($0) }
            configuration.storage = files
            // Outside a cluster, the incarnation is the wall clock time. The node corrects it if the clock was set
            // back.
            if configuration.cluster == nil { configuration.incarnation = wallClockNanoseconds }
            node = Node(configuration, now: now)
            summary = try Self.recover(
                node, from: directory, salvages: data.salvages, isJournalGone: isJournalGone, progress: progress)
            storage = files
        } else {
            node = Node(configuration, now: now)
        }
        adopt(node)
        return summary
    }

    /// Takes over a new node and schedules its first tick.
    private func adopt(_ node: Node) {
        node.wake = { [unowned self] in scheduleTick() }
        node.onStorageFailure = { [storageFailure] error in storageFailure.withLockedValue { $0.fail(error) } }
        self.node = node
        // Starting may have appended records to the journal, and a tick is needed to write them.
        scheduleTick()
    }

    /// Replays the journal of a directory into a new node. With `salvages`, damaged parts are skipped instead of
    /// causing an error. With `isJournalGone`, the missing journal is reported as damage.
    private static func recover(
        _ node: Node, from directory: DataDirectory, salvages: Bool, isJournalGone: Bool,
        progress: (DataDirectory.Progress) -> Void
    ) throws -> RecoverySummary? {
        try node.recover(salvages: salvages) { visit throws(StorageError) in
            var recovered = try directory.recover(salvages: salvages, progress: progress, visit)
            if isJournalGone { recovered.damage = [.gone] }
            return recovered
        }
    }

    /// Waits until the disk fails; nil if the node ends first.
    package func awaitStorageFailure() async -> StorageError? {
        await withCheckedContinuation { continuation in
            storageFailure.withLockedValue { $0.wait(continuation) }
        }
    }

    /// Refuses new work, finishes the work accepted before, then ends the node.
    package func stop() async throws {
        isStopped.withLockedValue { $0 = true }
        try await eventLoop.submit { [self] in
            node?.shutDown(now: now)
            hasEnded = true
            alarm?.cancel()
        }.get()
        // All writes must be on the disk before the directory is released.
        await waitUntilWritten()
        storage?.close()
        storageFailure.withLockedValue { $0.end() }
    }

    private func waitUntilWritten() async {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                guard let node else { return continuation.resume() }
                node.whenWritten { continuation.resume() }
            }
        }
    }

    /// Ends the node as if its process had died: resets its sockets and writes nothing more. Returns its files; closing
    /// them blocks, so the caller does it off the loop.
    package func crash() -> FileStorage? {
        eventLoop.preconditionInEventLoop()
        isStopped.withLockedValue { $0 = true }
        hasEnded = true
        alarm?.cancel()
        storage?.abandon()
        let openHandlers = handlers.values
        handlers = [:]
        for handler in openHandlers { handler.abort() }  // order-free: the connections are independent
        node?.abandon(now: now)
        node = nil
        beforeTick = nil
        afterTick = nil
        storageFailure.withLockedValue { $0.end() }
        defer { storage = nil }
        return storage
    }

    /// Called when a socket has been accepted. Its handler is remembered so that `crash` can reset the socket.
    func opened(_ handler: ConnectionHandler) { handlers[ObjectIdentifier(handler)] = handler }

    func closed(_ handler: ConnectionHandler) { handlers[ObjectIdentifier(handler)] = nil }

    package var now: Instant { Instant(nanoseconds: DispatchTime.now().uptimeNanoseconds) }

    /// Pause between two ticks of a node that has more to do. The event loop runs all due tasks before it reads its
    /// sockets again, so without a pause all clients would wait until the last tick.
    private static let pauseNanoseconds: UInt64 = 10_000

    /// Runs a tick and schedules the next one: almost at once if work is left, otherwise at the node's next deadline.
    package func tick() {
        guard let node, !hasEnded else { return }
        let begin = now
        if meter.isMeasuring { meter.tickBegins(at: begin) }
        beforeTick?(node, begin)
        let outcome = node.tick(now: begin)
        if meter.isMeasuring { meter.tickEnds(at: now) }
        afterTick?(node)
        let nextTick = outcome.hasMore ? begin : outcome.nextDeadline
        if let nextTick { setAlarm(nextTick) }
    }

    /// Runs a tick after the event loop's current work. Several calls before then result in a single tick.
    func scheduleTick() {
        guard !isTickScheduled else { return }
        isTickScheduled = true
        eventLoop.execute { [self] in
            isTickScheduled = false
            tick()
        }
    }

    /// Schedules a tick for `deadline`, but at least `pause` nanoseconds from now. An earlier alarm is left in place.
    private func setAlarm(_ deadline: Instant, pause: UInt64 = NodeDriver.pauseNanoseconds) {
        let time = max(deadline, Instant(nanoseconds: now.nanoseconds + pause))
        if let alarmDeadline, alarmDeadline <= time { return }
        alarm?.cancel()
        alarmDeadline = time
        alarm = eventLoop.scheduleTask(deadline: NIODeadline.uptimeNanoseconds(time.nanoseconds)) { [self] in
            alarmDeadline = nil
            tick()
        }
        // In a debug build, setting the alarm may itself use up most of the pause. If less than half is left, set the
        // alarm again with twice the pause.
        let isPauseMostlyOver = now.nanoseconds + pause / 2 > time.nanoseconds
        if isPauseMostlyOver {
            alarmDeadline = nil
            setAlarm(deadline, pause: pause * 2)
        }
    }

    /// Begins a new measurement of the longest tick.
    func measureTicks() { meter.start() }

    /// Runs `work` on the event loop, followed by a tick. If the node has stopped, `work` is called with nil, possibly
    /// on the caller's thread.
    package func perform(_ work: @escaping @Sendable (Node?) -> Void) {
        // The work is queued while the lock is held, so that it runs before the shutdown that `stop` queues.
        let isAccepted = isStopped.withLockedValue { isStopped in
            if !isStopped {
                eventLoop.execute { [self] in
                    // A node's clock only advances when the node is called, so it is out of date after an idle period.
                    node?.advance(to: now)
                    work(hasEnded ? nil : node)
                    tick()
                }
            }
            return !isStopped
        }
        if !isAccepted { work(nil) }
    }
}

/// Holds the callers of `awaitStorageFailure` until the disk fails or the node ends.
private struct FailureWatch {
    private var error: StorageError?
    private var hasEnded = false
    private var waiting: [CheckedContinuation<StorageError?, Never>] = []

    /// Keeps a continuation until the disk fails or the node ends, or resumes it at once if that has happened.
    mutating func wait(_ continuation: CheckedContinuation<StorageError?, Never>) {
        if error != nil || hasEnded { return continuation.resume(returning: error) }
        waiting.append(continuation)
    }

    mutating func fail(_ error: StorageError) {
        self.error = error
        end()
    }

    mutating func end() {
        hasEnded = true
        for continuation in waiting { continuation.resume(returning: error) }
        waiting = []
    }
}
