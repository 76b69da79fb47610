import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenOverviewPanels
import WarrenPanelKit
import WarrenRecording
import WarrenReports

/// Writes what a console has seen to disk: to the broker's history, and to a recording.
struct Recorder {
    /// Each is nil if it is not kept.
    var history: HistoryWriter?
    var writer: RecordingWriter?
    /// The time of the last state that the history has got.
    private(set) var savedAt: Duration?

    /// Writes the newest state, and the events and the moments that have not been saved yet. With `isLast`, it also writes
    /// the newest state as a moment, and closes the files.
    ///
    /// - Throws: If the recording cannot be written. It ends then, so that is thrown only once.
    mutating func save(_ state: inout ConsoleState, isLast: Bool = false) throws {
        if isLast { state.past.finishPendingMoment() }
        defer { if isLast { close() } }
        let events = state.eventHistory.takeUnsaved()
        if state.liveMonitor.time != savedAt || !events.isEmpty { history?.add(state.liveMonitor, events) }
        savedAt = state.liveMonitor.time
        let writer = writer.take()
        try writer?.add(state.past, events, of: state.brokerName)
        self.writer = writer
    }

    func close() {
        history?.close()
        writer?.close()
    }
}

/// Saves the history that a console has in memory.
struct SavePast: Hashable, Sendable {
    let past: StateHistory
    let events: [LoggedEvent]
    let broker: String

    /// Ignores `past`. The conformance is needed only because ``Effect`` is hashable.
    static func == (left: Self, right: Self) -> Bool { left.events == right.events && left.broker == right.broker }
    func hash(into hasher: inout Hasher) { hasher.combine(broker) }

    /// Writes a new file in the working directory, and posts the result.
    func write(_ mailbox: Mailbox<ConsoleEvent>) {
        Task {
            let path = "warren-\(Date().formatted(.iso8601.dateSeparator(.omitted).timeSeparator(.omitted))).jsonl.gz"
            do throws(RecordingError) {
                let writer = try RecordingWriter(path: path)
                try writer.add(past, events, of: broker)
                writer.close()
                mailbox.post(.done("saved; view it with 'warren replay \(path.shellWord)'"))
            } catch {
                mailbox.post(.trouble("\(error)"))
            }
        }
    }
}

extension ConsoleState {
    var eventHistory: EventHistory {
        get { self[EventsPanel.self].history }
        set { self[EventsPanel.self].history = newValue }
    }

    /// Inserts the events of earlier runs.
    mutating func restore(_ events: [LoggedEvent]) {
        eventHistory.restore(events)
        updateList(of: .events)
        updateList(of: .timeline)
    }

    /// Adds an event for a change that the user made or attempted.
    mutating func log(_ consoleOrder: ConsoleOrder, _ result: Result<OrderResult, EndpointError>) {
        guard !consoleOrder.onlyReads else { return }
        var event = LoggedEvent(
            time: wallTime, kind: .action, level: .plain, subject: consoleOrder.words.title,
            text: "you asked to \(consoleOrder.words.request)")
        if case .failure(let error) = result {
            event.level = .warning
            event.text += error.leavesResultUnknown ? "; the result is unknown" : "; it failed"
        }
        event.vhost = liveMonitor.vhostToName(consoleOrder.target.vhost)
        let key = "\(event.text) \(event.vhost ?? "")"
        event.topic = LoggedEvent.Topic(
            .change, key: key, headline: event.text.capitalizedFirst, since: wallTime, until: wallTime)
        eventHistory.add([event])
    }
}

extension ConsoleSettings {
    /// The events of earlier runs, with the gaps up to now. It reads files, so it may take a moment.
    func earlierEvents() -> [LoggedEvent] {
        history?.events(
            until: Date().timeIntervalSince1970, limit: EventHistory.maxEvents, on: LocalClock(offset: utcOffset))
            ?? []
    }
}
