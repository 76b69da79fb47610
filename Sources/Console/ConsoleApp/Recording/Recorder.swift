import Foundation
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenOverviewPanels
import WarrenPanelKit
import WarrenRecording
import WarrenReports

/// Writes what a console has seen to disk: its events, and the recording if there is one.
struct Recorder {
    /// Nil if events are not kept.
    var events: EventFile?
    var writer: RecordingWriter?

    /// Writes the events and states that have not been saved yet. With `isLast`, it also writes the newest state and
    /// closes the recording.
    ///
    /// - Throws: If a file cannot be written. That file is not used again, so each failure is thrown only once.
    mutating func save(_ state: inout ConsoleState, isLast: Bool = false) throws {
        let newEvents = state.eventHistory.takeUnsaved()
        if isLast { state.past.finishPendingMoment() }
        defer { if isLast { writer?.close() } }
        try writer?.add(state.past, newEvents, of: state.brokerName)
        // `take()` sets `events` to nil. It is set again only after a successful write, so a failing file is dropped.
        guard !newEvents.isEmpty, let file = events.take() else { return }
        try file.append(newEvents, of: state.brokerName)
        events = file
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
                mailbox.post(.done("saved; view it with 'warren replay \(path)'"))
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

    /// Loads the events of earlier runs. The demo skips this, because each demo starts a new broker.
    mutating func restoreEvents(from file: EventFile) throws {
        if !settings.hasTour { eventHistory.restore(try file.load(of: brokerName)) }
    }

    /// Adds an event for a change that the user made or attempted.
    mutating func log(_ consoleOrder: ConsoleOrder, _ result: Result<OrderResult, EndpointError>) {
        guard !consoleOrder.onlyReads else { return }
        var event = LoggedEvent(
            time: wallTime, kind: .action, level: .plain, subject: consoleOrder.words.title,
            text: "you: \(consoleOrder.words.verb) \(consoleOrder.words.noun)")
        if case .failure(let error) = result {
            event.level = .warning
            event.text += error.leavesResultUnknown ? "; the result is unknown" : "; it failed"
        }
        eventHistory.add([event])
    }
}
