import WarrenMonitor
import WarrenRecording
import WarrenReports

/// Writes a watcher's recording without ever holding the watcher up, because the file may be a pipe that nobody reads.
struct BackgroundRecorder {
    private let writer: RecordingWriter
    private let broker: String
    private let warn: @Sendable (String) -> Void
    private let outlet = Outlet()
    private var past = StateHistory()
    private var waitingEvents: [LoggedEvent] = []

    init(_ writer: RecordingWriter, of broker: String, warn: @escaping @Sendable (String) -> Void) {
        self.writer = writer
        self.broker = broker
        self.warn = warn
    }

    /// While a write is blocked, the moments and the events wait in memory, within their usual limits.
    mutating func add(_ state: MonitorState, _ events: [LoggedEvent]) {
        past.record(state)
        waitingEvents += events
        if let omission = waitingEvents.trim(to: EventHistory.maxEvents, event: \.self) {
            waitingEvents.append(omission)
        }
        if outlet.isIdle { write() }
    }

    /// Writes the last moment, and closes the file.
    mutating func close() {
        past.finishPendingMoment()
        write()
        outlet.run { [writer] _ in writer.close() }
        outlet.finish()
    }

    private mutating func write() {
        let events = exchange(&waitingEvents, with: [])
        outlet.run { [writer, past, broker, warn] _ in
            do { try writer.add(past, events, of: broker) } catch { warn("\(error)") }
        }
    }
}
