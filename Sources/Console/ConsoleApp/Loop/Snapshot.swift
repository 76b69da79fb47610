import WarrenChanges

/// The state of a broker and the text of a panel, taken once and without a terminal: what `warren snapshot` prints.
package struct Snapshot: Sendable {
    /// How long a broker may take for its answers.
    package static let defaultTimeout = Duration.seconds(15)

    let state: ConsoleState
    /// The panel as text, lines without blanks at their ends.
    package let text: String

    /// What the monitor knew.
    package var monitor: MonitorState { state.monitor }

    /// The objects that the panel shows, as JSON.
    ///
    /// - Throws: An `EncodingError` if a figure is no finite number.
    package func json() throws -> String { try SnapshotDocument(state).printableJSON() }

    /// Asks the endpoints and draws a panel at a size. The first endpoint that answers is used. With `watching` they
    /// are asked for so long, so that the panel has a history. Unless it `diagnoses`, the header counts no problems.
    ///
    /// Throws the endpoint's error if none answers, or if it refuses the user or the data that the panel is about.
    /// Throws ``EndpointError/timedOut(_:after:)`` if the answers do not come in time. If other data is refused, the
    /// text shows that.
    package static func capture(
        from endpoints: [PollingClient.Endpoint], settings: ConsoleSettings, size: Size,
        panel: PanelID = .queues, watching: Duration = .zero, diagnoses: Bool = true, timeout: Duration = defaultTimeout
    ) async throws(EndpointError) -> Snapshot {
        let (states, publish) = AsyncStream.makeStream(of: MonitorState.self)
        let visible = panel.resources
        // One page with all figures, because there is no later refresh that would fill them in.
        let client = PollingClient(
            endpoints: endpoints, visible: visible, queues: settings.queues, countsQueues: false, asksNodes: false,
            diagnosis: diagnoses ? settings.diagnosis : nil
        ) {
            publish.yield($0)
        }
        let start = client.now
        let polling = Task { await client.run() }
        let clock = Task {
            // If this task is cancelled, the answers have arrived: there is nothing to end.
            guard (try? await Task.sleep(for: watching + timeout)) != nil else { return }
            publish.finish()
        }
        defer {
            polling.cancel()
            clock.cancel()
        }
        for await state in states {
            switch state.status {
            case .unreachable(let error), .refused(let error): throw error
            case .connecting, .live, .stale: break
            }
            // On a large broker it takes long to read every suspect, so the text says how many are left.
            let hasVerdict =
                !diagnoses || state.problems.hasLooked
                || client.now - start >= timeout / 3 && !state.problems.notChecked.contains(.notRead)
            if state.isComplete(for: visible), hasVerdict, client.now - start >= watching {
                let snapshot = Snapshot(of: state, settings: settings, size: size, panel: panel)
                if let error = panel.type.refusal(snapshot.state) { throw error }
                return snapshot
            }
        }
        throw Task.isCancelled ? .cancelled : .timedOut(client.endpoint.address, after: timeout)
    }
}

extension Snapshot {
    init(of monitor: MonitorState, settings: ConsoleSettings, size: Size, panel: PanelID = .queues) {
        var state = ConsoleState(settings: settings, monitor: monitor, size: size, panel: panel)
        state.isSnapshot = true
        self.init(state: state, text: state.render().text)
    }
}
