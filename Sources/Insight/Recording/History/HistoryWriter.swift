import Foundation
import Synchronization
import WarrenBasics
import WarrenCluster
import WarrenConfig
package import WarrenDiagnosis
import WarrenFiles
import WarrenManagementModel
package import WarrenMonitor
import WarrenPOSIX

/// Adds what one run sees to a ``BrokerHistory``. It writes in the background, so a slow disk holds up no screen and
/// no check. After a failure it tries again each minute.
package final class HistoryWriter: Sendable {
    /// A longer time without a new state was not watched, as when the computer slept.
    package static let maxPause: Seconds = 30
    /// If the disk falls behind by this many states, further ones are skipped.
    private static let maxBacklog = 256
    /// How long ``close()`` waits for the disk.
    private static let closeTimeout = DispatchTimeInterval.seconds(5)

    private let queue = DispatchQueue(label: "warren.history", qos: .utility)
    private let backlog = Atomic(0)
    private let files: Mutex<HistoryFiles>

    /// `report` is called with a sentence when writing begins to fail, and when it works again.
    package init(_ history: BrokerHistory, report: @escaping @Sendable (String) -> Void) {
        files = Mutex(HistoryFiles(history, report: report))
    }

    /// Takes the monitor's newest state, and the events since the last call. Returns at once.
    package func add(_ state: MonitorState, _ events: [LoggedEvent]) {
        guard backlog.load(ordering: .relaxed) < Self.maxBacklog else { return }
        backlog.add(1, ordering: .relaxed)
        queue.async { [self] in
            files.withLock { $0.add(state, events) }
            backlog.subtract(1, ordering: .relaxed)
        }
    }

    /// Writes the last state and the run's knowledge, and waits for that.
    package func close() {
        let work = DispatchWorkItem { [self] in files.withLock { $0.close() } }
        queue.async(execute: work)
        _ = work.wait(timeout: .now() + Self.closeTimeout)
    }
}

/// Decides which states of a run are worth their bytes, and writes them.
struct HistoryFiles {
    /// The average that the recordings of a run may grow by: 30 MB a day, however large the broker is.
    private static let bytesPerSecond = 350.0
    /// The bytes that are set aside for the moments of events, which are written at once.
    private static let reserve = 250_000.0
    /// The shortest time between two moments, without and with an event. A run's first moment waits as long, so a
    /// check leaves only its last.
    private static let minIntervals: (usual: Seconds, withEvent: Seconds) = (30, 1)
    private static let knowledgeInterval: Seconds = 60
    /// On a large broker, the pause between two writes of the knowledge is this many times as long as one takes.
    private static let knowledgeCostFactor = 200.0
    private static let retryPause: Seconds = 60
    /// How often the modification time of a recording shows that it is still going on.
    private static let touchInterval: Seconds = 5
    /// The history leaves this much of a disk free. RabbitMQ blocks publishers below 50 MB by default.
    private static let minFreeBytes = 200 << 20
    /// While the history cannot be written, this many events wait.
    private static let maxWaitingEvents = 1_000

    private struct OpenSegment {
        let writer: RecordingWriter
        let start: Double
        var maker = MomentMaker()
        var touchedAt = -Double.infinity
    }

    private let history: BrokerHistory
    private let report: @Sendable (String) -> Void
    private var segment: OpenSegment?
    private var newestState: MonitorState?
    private var waitingEvents: [LoggedEvent] = []
    private var waitingKnowledge: Knowledge?
    private var credit = reserve
    /// Whether the newest state, or one since the last moment, has had an event.
    private var hasEvent = false
    /// These times are in seconds since 1970.
    private var momentAt: Double?
    private var knowledgeDueAt = -Double.infinity
    private var knowledgeAffordableAt = -Double.infinity
    private var hasWrittenKnowledge = false
    private var failedAt: Double?

    init(_ history: BrokerHistory, report: @escaping @Sendable (String) -> Void) {
        self.history = history
        self.report = report
    }

    mutating func add(_ state: MonitorState, _ events: [LoggedEvent]) {
        waitingEvents += events
        if let omission = waitingEvents.trim(to: Self.maxWaitingEvents, event: \.self) {
            waitingEvents.append(omission)
        }
        let now = state.wallTime
        guard state.hasData else { return attempt(at: now) { try $0.writeEvents(at: now) } }
        let previous = newestState
        let pause = previous.map { now - $0.wallTime } ?? 0
        if pause > HistoryWriter.maxPause || state.isPaused { attempt(at: now) { try $0.endSegment() } }
        newestState = state
        waitingKnowledge = state.knowledge ?? waitingKnowledge
        // A run that starts now must not report the same change again, and cannot find a loss that is over.
        if events.contains(where: { $0.kind == .change || $0.topic?.lost != nil }) { knowledgeDueAt = now }
        credit = min(credit + pause * Self.bytesPerSecond, 2 * Self.reserve)
        hasEvent = hasEvent || !events.isEmpty || previous.map(state.hasOtherCluster) == true
        attempt(at: now) { files in
            if !state.isPaused { try files.record(state, isFirst: previous == nil) }
            try files.writeEvents(at: now)
            if now >= max(files.knowledgeDueAt, files.knowledgeAffordableAt) { try files.writeKnowledge(at: now) }
        }
    }

    mutating func close() {
        guard let now = newestState?.wallTime else { return }
        attempt(at: now) { files in
            try files.writeEvents(at: now)
            try files.writeKnowledge(at: now)
            try files.endSegment()
        }
    }

    private mutating func attempt(at now: Double, _ write: (inout Self) throws -> Void) {
        guard now - (failedAt ?? -.infinity) >= Self.retryPause else { return }
        do {
            try write(&self)
            if segment != nil, failedAt.take() != nil { report("the history is being written again") }
        } catch {
            let reason = (error as? RecordingError)?.description ?? error.systemReason
            if failedAt == nil { report("the history in \(history.directory) cannot be written: \(reason)") }
            failedAt = now
            segment = nil
        }
    }

    private mutating func record(_ state: MonitorState, isFirst: Bool) throws {
        let now = state.wallTime
        if let start = segment?.start, now - start >= BrokerHistory.segmentTime { try endSegment() }
        if segment == nil { try beginSegment(from: isFirst ? max(state.wallClock, now - HistoryWriter.maxPause) : now) }
        let interval = now - (momentAt ?? segment?.start ?? now)
        let isUrgent = hasEvent && momentAt != nil && credit > 0 && interval >= Self.minIntervals.withEvent
        let isDue = interval >= Self.minIntervals.usual && (credit >= Self.reserve || momentAt == nil)
        if isUrgent || isDue { try writeMoment(state) }
        if isUrgent || isDue || now - (segment?.touchedAt ?? now) >= Self.touchInterval { touch(at: now) }
    }

    private mutating func beginSegment(from start: Double) throws {
        let files = FileManager.default
        try files.createDirectory(
            atPath: history.directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let writer = try RecordingWriter(path: history.pathOfSegment(from: start), limit: .max)
        history.prune(at: start)
        let freeBytes = try files.attributesOfFileSystem(forPath: history.directory)[.systemFreeSize] as? Int
        guard freeBytes ?? .max >= Self.minFreeBytes else {
            unlink(writer.path)
            throw RecordingError(description: "the disk has less than \(Figures.bytes(Self.minFreeBytes)) free")
        }
        segment = OpenSegment(writer: writer, start: start)
    }

    /// Writes the newest state, unless it is the last moment already, and closes the recording.
    private mutating func endSegment() throws {
        guard let state = newestState, let writer = segment?.writer else { return }
        if momentAt != state.wallTime { try writeMoment(state) }
        writer.close()
        touch(at: state.wallTime)
        segment = nil
    }

    private mutating func writeMoment(_ state: MonitorState) throws {
        guard var moment = segment?.maker.moment(of: state), let writer = segment?.writer else { return }
        // Earlier segments have the older traffic.
        let firstStep = QueueFlow.index(at: state.clusterLog.now - Milliseconds(seconds: BrokerHistory.segmentTime))
        moment.flows = moment.flows.keepingSteps { $1 >= firstStep }
        let sizeBefore = writer.size
        try writer.add(moment, of: history.broker)
        credit -= Double(writer.size - sizeBefore)
        momentAt = state.wallTime
        hasEvent = false
    }

    /// Sets the end of the time that the recording covers. If that fails, it ends with its last moment.
    private mutating func touch(at now: Double) {
        guard let path = segment?.writer.path else { return }
        let time = timeval(tv_sec: Int(now), tv_usec: 0)
        utimes(path, [time, time])
        segment?.touchedAt = now
    }

    private mutating func writeEvents(at now: Double) throws {
        guard !waitingEvents.isEmpty else { return }
        let lines = waitingEvents.map { EventFile.Line(broker: history.broker, event: $0, run: history.run) }
        try history.eventFile(at: now).append(lines)
        waitingEvents = []
    }

    private mutating func writeKnowledge(at now: Double) throws {
        // While this run cannot reach the broker, another may know better.
        guard let knowledge = waitingKnowledge, now - knowledge.seenAt < Self.knowledgeInterval else { return }
        let start = ContinuousClock.now
        let newPath = "\(history.knowledgePath).\(history.run)"
        defer { unlink(newPath) }
        let writer = try RecordingWriter(path: newPath, limit: .max)
        try writer.add(knowledge.lasting, of: history.broker)
        writer.close()
        if !hasWrittenKnowledge { history.setUnknownKnowledgeAside() }
        hasWrittenKnowledge = true
        guard rename(newPath, history.knowledgePath) == 0 else {
            throw RecordingError(description: String(cString: strerror(errno)))
        }
        waitingKnowledge = nil
        knowledgeDueAt = now + Self.knowledgeInterval
        knowledgeAffordableAt = now + Self.knowledgeCostFactor * ((.now - start) / .seconds(1))
    }
}
