import WarrenAdminPanels
import WarrenChanges
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenFiles
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
package import WarrenTerminal

/// The state of a broker and the text of a panel, taken once and without a terminal: what `warren snapshot` prints.
package struct Snapshot: Sendable {
    /// The default time limit for reading all the data of a snapshot from the broker.
    package static let defaultTimeout = Duration.seconds(15)

    let state: ConsoleState
    /// What is printed in place of the screen, if anything.
    var replacementText: String?
    /// What the reader has left out of the list.
    var listGaps: [String] = []

    /// The panel as text, without trailing spaces.
    package var text: String { replacementText ?? state.render().text }

    /// The state of the broker when the snapshot was taken.
    package var monitor: MonitorState { state.monitor }

    /// The objects that the panel shows, as JSON.
    ///
    /// - Throws: An `EncodingError` if a number is infinite or NaN.
    package func json() throws -> String { try SnapshotDocument(state).printableJSON() }

    /// Whether the panel is a list, so that it has a ``table``.
    package var isList: Bool { state.panel.listing != nil }

    /// The panel's list as lines of a plain-text table, in which no name is truncated.
    package var table: [String] {
        if state.panel == .permissions { return PermissionsPanel.plainMatrix(state) }
        return state.table(of: state.list).plainLines(state.list.rows)
    }

    /// A note that says which objects are missing from the list; nil if the list is complete.
    package var gap: String? {
        if let scope = state.panel.listing?.scope(state), !scope.isWhole {
            return "only \(state.panel.count(scope.loaded, of: scope.total)) are listed"
        }
        if !listGaps.isEmpty { return listGaps.joined(separator: "; ") }
        if state.panel == .queues, let count = monitor.queues.value?.unreadableCount, count > 0 {
            return "\(count.grouped) of the queues cannot be read"
        }
        // Everything that the broker lists is loaded, but the user's permissions may hide some objects.
        return state.monitor.hidden(from: state.panel)
    }

    /// Says that the filter could not judge some objects; nil if it could judge all.
    package var undecidedNote: String? { state.list.undecidedNote }

    /// Says for how long the listed queues have had no traffic; nil unless they are all unused.
    package var unusedNote: String? { QueuesPanel.unusedNote(state.queues) }

    /// Whether ``keepingQueues(matching:)`` needs a snapshot with ``DiagnosisOptions/findsQueueUses`` for this filter.
    package static func needsQueueUses(filter: String) -> Bool { QueuesPanel.needsQueueUses(filter: filter) }

    /// Returns this snapshot of the Queues panel with only the queues that match `filter`, which has the same syntax as
    /// the console's `/` filter.
    ///
    /// - Throws: ``InvalidFilter`` if the filter cannot be parsed or applied.
    package func keepingQueues(matching filter: String) throws(InvalidFilter) -> Snapshot {
        guard !filter.isEmpty else { return self }
        var state = state
        state.queues.filter = filter
        state.updateList(of: .queues)
        if let error = state.queues.filterError { throw InvalidFilter(description: error) }
        let queues = state.queues.rows.compactMap(\.queue)
        state.monitor.queues = state.monitor.queues.map { _ in Page(whole: queues) }
        return Snapshot(state: state)
    }

    package struct InvalidFilter: Error, CustomStringConvertible {
        package let description: String
    }

    /// Returns this snapshot with its whole list, which is read from `endpoint` if the panel has loaded only a page.
    package func withAllPages(from endpoint: any Inspecting) async throws(EndpointError) -> Snapshot {
        guard state.panel.listing?.scope(state)?.isWhole == false else { return self }
        var state = state
        let vhost = state.pageRequest.vhost
        let gaps = ListGaps()
        let reader = endpoint.reader.noting(gaps)
        switch state.panel {
        case .queues:
            let list = try state.pageRequest.ordered(try await reader.queues(in: vhost, with: .statistics))
            state.monitor.queues = state.monitor.queues.map { _ in list }
        case .exchanges:
            let list = Page(whole: try await reader.exchanges(in: vhost))
            state.monitor.exchanges = state.monitor.exchanges.map { _ in list }
        case .connections:
            let list = Page(whole: try await reader.connections(in: vhost))
            state.monitor.connections = state.monitor.connections.map { _ in list }
        case .channels:
            let list = Page(whole: try await reader.channels(in: vhost))
            state.monitor.channels = state.monitor.channels.map { _ in list }
        default: break
        }
        state.updateList(of: state.panel)
        return Snapshot(state: state, listGaps: gaps.clauses)
    }

    /// Whether the diagnosis has progressed enough to be printed. Examining every suspicious object is slow on a large
    /// broker, so a partial diagnosis is accepted after a third of the timeout, or half of it if some lists are missing. The output then says how many objects
    /// were not examined.
    private static func hasDiagnosis(_ state: MonitorState, after elapsed: Duration, timeout: Duration) -> Bool {
        let isComplete = state.problems.hasLooked && !state.queueUses.values.contains(.awaitsHistory)
        if isComplete { return true }
        let hasFirstAnswers = !state.problems.notChecked.contains(.notRead)
        return elapsed >= (hasFirstAnswers ? timeout / 3 : timeout / 2)
    }

    /// Reads the first endpoint that answers, and draws a panel at a size. If `diagnoses` is false, the header counts
    /// no problems.
    ///
    /// - Throws: The endpoint's error if no endpoint answers, or if it refuses the user or the panel's main data, and
    ///   ``EndpointError/timedOut(_:after:)`` after `timeout`. If only other data is refused, the text says so.
    package static func capture(
        from endpoints: [PollingClient.Endpoint], settings: ConsoleSettings, size: Size,
        panel: PanelID = .queues, diagnoses: Bool = true, timeout: Duration = defaultTimeout
    ) async throws(EndpointError) -> Snapshot {
        let (states, publish) = AsyncStream.makeStream(of: MonitorState.self)
        // The queues are the most expensive list, and the rows of most other lists do not depend on them.
        let needsOnlyRows = !diagnoses && panel.noun != nil && panel != .queues
        let visible = needsOnlyRows ? panel.type.polls : panel.resources
        // Request a single page with all its statistics, because there is no later refresh that would fill them in.
        let client = PollingClient(
            endpoints: endpoints, visible: visible, queues: settings.queues, countsQueues: false, asksNodes: false,
            pollsHiddenQueues: false,
            diagnosis: diagnoses ? settings.diagnosis : nil
        ) {
            publish.yield($0)
        }
        let start = client.now
        let polling = Task { await client.run() }
        let timer = Task {
            // At the timeout, end the stream and with it the loop below. If this task is cancelled first, do nothing.
            guard (try? await Task.sleep(for: timeout)) != nil else { return }
            publish.finish()
        }
        defer {
            polling.cancel()
            timer.cancel()
        }
        for await state in states {
            switch state.status {
            case .unreachable(let error), .refused(let error): throw error
            case .connecting, .live, .stale: break
            }
            let hasVerdict = !diagnoses || hasDiagnosis(state, after: client.now - start, timeout: timeout)
            if state.isComplete(for: visible), hasVerdict {
                let snapshot = Snapshot(of: state, settings: settings, size: size, panel: panel)
                if let error = panel.type.refusal(snapshot.state) { throw error }
                return snapshot
            }
        }
        throw Task.isCancelled ? .cancelled : .timedOut(client.endpoint.address, after: timeout)
    }
}

extension Snapshot {
    /// The Queues panel with all its rows, read with few requests. It shows only the problems of queues that
    /// need no clients' figures.
    package static func queues(at endpoint: any Inspecting, settings: ConsoleSettings, size: Size)
        async throws(EndpointError) -> Snapshot
    {
        let gaps = ListGaps()
        let monitor = try await QueueListing.read(
            settings.queues, at: endpoint, options: settings.diagnosis, noting: gaps)
        var snapshot = Snapshot(of: monitor, settings: settings, size: size)
        snapshot.listGaps = gaps.clauses
        return snapshot
    }

    /// Draws a panel from a state of the monitor. For the Events panel, it first loads the events of earlier runs.
    init(of monitor: MonitorState, settings: ConsoleSettings, size: Size, panel: PanelID = .queues) {
        var state = ConsoleState(settings: settings, monitor: monitor, size: size, panel: panel, isSnapshot: true)
        if panel == .events || panel == .timeline { state.restore(settings.earlierEvents()) }
        self.init(state: state)
    }
}
