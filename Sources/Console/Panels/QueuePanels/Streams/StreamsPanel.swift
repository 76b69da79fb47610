package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Every stream, with its readers and publishers.
package struct StreamsPanel: ListPanel, BackgroundPanel {
    package static let title = PanelTitle(tab: "Streams", summary: "every stream, with offsets and readers")
    package static let needs: [Precondition] = [.streams]
    package static let polls: Set<Resource> = [.list(.streams)]
    package static let noTarget = "no stream is selected"
    package static let actions = PanelActions(both: [.readStream])

    package static let listing = Listing(
        StreamRows.columns, items: { $0.monitor[.streams].page() }, ref: { .stream($0.queue.id) },
        unlisted: { .stream($0) },
        rows: { streams, state in streams.map { StreamRows.row($0, showsVhost: state.monitor.showsVhost) } })

    var firstOffset: FirstOffset?

    package init() {}

    package static func refusal(_ state: any PanelContext) -> EndpointError? {
        state.monitor.capabilities?.hasStreams == false ? noStreams : state.monitor[.streams].refusal
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let stream = state.monitor.stream(ref.id) else { return nil }
        let selectedQueue = state.monitor.queue.value
        let first = state[Self.self].firstOffset
        // The first offset and the selected queue may still belong to the stream that was open before.
        return ObjectDetail(
            stream, first: first?.stream == ref.id ? first : nil,
            consumers: selectedQueue?.id == ref.id ? selectedQueue?.consumerDetails : nil, state)
    }

    /// Requests a stream's first offset from time to time while its detail view is open, unless the stream is empty.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        guard state.list.opened != nil, let id = state.targetStream else { return [] }
        let messageCount = state.monitor.stream(id)?.queue.messages ?? 0
        guard messageCount > 0 else { return [] }
        if let previousLookup = firstOffset, previousLookup.stream == id {
            guard let dueAt = previousLookup.dueAt, dueAt <= state.now, !state.monitor.isPaused else { return [] }
            // A nil due time marks the read as in progress.
            firstOffset?.dueAt = nil
        } else {
            firstOffset = FirstOffset(id)
        }
        return [.read(.findFirstOffset(id))]
    }
}

extension PolledList<[StreamInfo]> {
    package static let streams = Self(
        "streams", isSupported: \.hasStreams, rowCount: \.count,
        fetch: { endpoint, vhost throws(EndpointError) in
            guard let endpoint = endpoint as? any StreamInspecting else { throw noStreams }
            return try await endpoint.streams(vhost: vhost)
        })
}

extension EndpointCapabilities {
    fileprivate var hasStreams: Bool { queueTypes.contains(.stream) }
}

extension Precondition {
    fileprivate static let streams = feature { endpoint in
        endpoint.hasStreams ? nil : "\(endpoint.product.name) has no streams; RabbitMQ and LavinMQ have them"
    }
}

extension Action {
    /// Reads the selected stream. In the Queues panel, this action replaces ``browse`` if the queue is a stream.
    static let readStream = Action(
        name: "read", defaultKeys: ["m"], label: "browse",
        description: "browse the stream from an offset or a time; removes nothing",
        group: .list, needsSelection: true, footerRank: 2, naming: .target,
        run: { state in
            state.act(on: state.targetStream ?? state.targetQueue) {
                [.form(.read($0, utcOffset: state.clock.offset, at: state.now))]
            }
        })
}

private let noStreams = EndpointError.refused("the streams", reason: "it has none")

extension MonitorState {
    fileprivate func stream(_ id: QueueID) -> StreamInfo? { self[.streams].value?.first { $0.queue.id == id } }
}

/// The first offset of the open stream. No broker reports it over HTTP, so the console reads the first message.
struct FirstOffset: Sendable {
    /// The offset is read rarely, because it changes only when a segment is deleted and each read opens a connection.
    static let interval: Duration = .seconds(30)

    let stream: QueueID
    /// When to read it again; nil while a read is in progress.
    var dueAt: Duration?
    /// The result of the latest read, and when it arrived; nil until the first read has finished.
    private(set) var answer: (offset: Result<Int?, EndpointError>, at: Duration)?

    init(_ stream: QueueID) { self.stream = stream }

    mutating func record(_ offset: Result<Int?, EndpointError>, at now: Duration) {
        answer = (offset, now)
        dueAt = now + Self.interval
    }
}

extension PanelContext {
    /// The selected or open stream of the Streams panel.
    var targetStream: QueueID? { target(as: ObjectRef.stream) }
}
