import Foundation
package import WarrenChanges
import WarrenRecording

/// Takes what a console has seen to the disk: its events, and the recording if there is one.
struct Recorder {
    /// Nil if events are not kept.
    var events: EventFile?
    var writer: RecordingWriter?

    /// Writes what is new. A file that fails is given up, so each failure is thrown once.
    mutating func save(_ state: inout ConsoleState, isLast: Bool = false) throws {
        let news = state[EventsPanel.self].takeUnsaved()
        if isLast { state.past.close() }
        defer { if isLast { writer?.close() } }
        try writer?.add(state.past, news, of: state.brokerName)
        guard !news.isEmpty, let file = events.take() else { return }
        try file.append(news, of: state.brokerName)
        events = file
    }
}

extension RecordingWriter {
    /// Records what the overview of a console would show, until the task is cancelled. Then it closes the file.
    ///
    /// - Parameter probe: Whether to run the broker's probe. That is a change, so it is written to `log` first.
    /// - Throws: `EndpointError` if the broker refuses the user or never answers, and ``RecordingError``.
    package func record(_ broker: ConsoleBroker, probe: Bool, log: ActionLog, tell: (String) -> Void) async throws {
        let (states, publish) = AsyncStream.makeStream(of: MonitorState.self, bufferingPolicy: .bufferingNewest(64))
        let client = PollingClient(
            endpoints: broker.endpoints, interval: broker.interval,
            visible: PanelID.overview.resources.union(PanelID.failover.resources), queues: broker.settings.queues,
            diagnosis: broker.settings.diagnosis
        ) { publish.yield($0) }
        var state = ConsoleState(
            settings: broker.settings, monitor: MonitorState(endpoints: broker.endpoints.map(\.address)),
            size: Size(columns: 120, rows: 40))
        var recorder = Recorder(writer: self)
        // Tasks of their own: after the cancellation the probe still deletes its queues, and reports that.
        let polling = Task { await client.run() }
        defer { polling.cancel() }
        if probe, let name = state.probeName {
            try log.append(ActionRecord(.startProbe(name), endpoint: client.endpoint.address, time: Date()))
            await client.probe(broker.probe, named: name)
        }
        var failure: (any Error)?
        do {
            for await monitor in states {
                if case .refused(let error) = monitor.status { throw error }
                if case .unreachable(let error) = monitor.status, monitor.capabilities == nil { throw error }
                for case .monitor(let command) in state.update(.monitor(monitor), at: client.now) {
                    client.send(command)
                }
                for event in state[EventsPanel.self].unsaved { tell(state.line(of: event)) }
                try recorder.save(&state)
            }
        } catch {
            failure = error
        }
        await client.probe(nil, named: nil)
        try recorder.save(&state, isLast: true)
        if let failure { throw failure }
    }
}

/// Saves the past that a console has in its memory.
struct SavePast: Hashable, Sendable {
    let past: StateHistory
    let events: [LoggedEvent]
    let broker: String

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

    /// Lists the events of earlier runs, except in the demo: each demo is another broker.
    mutating func restoreEvents(from file: EventFile) throws {
        if !settings.hasTour { self[EventsPanel.self].restore(try file.load(of: brokerName)) }
    }

    /// An event as one line without control characters.
    func line(of event: LoggedEvent) -> String {
        "\(clock.time(event.time, decimals: 1))  \(event.subject): \(event.text)".visible
    }

    /// Notes a change that the user has made, or tried to.
    mutating func log(_ mutation: Mutation, _ result: Result<MutationResult, EndpointError>) {
        guard !mutation.onlyReads else { return }
        var event = LoggedEvent(
            time: wallTime, kind: .action, level: .plain, subject: mutation.words.title,
            text: "you: \(mutation.words.verb) \(mutation.words.noun)")
        if case .failure(let error) = result {
            event.level = .warning
            event.text += error.leavesResultUnknown ? "; the result is unknown" : "; it failed"
        }
        self[EventsPanel.self].add([event])
    }
}
