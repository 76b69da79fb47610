import Foundation
import WarrenBasics
import WarrenCluster
import WarrenDiagnosis
import WarrenDrillModel
import WarrenManagementModel
import WarrenMonitor

/// One line of a recording: what has changed since the previous line. Times are on the monitor's clock.
///
/// Only the fields named here are written, so a file can contain neither messages nor credentials.
struct RecordingLine: Codable {
    /// The first line of a file.
    struct Head: Codable {
        static let format = "warren recording"
        static let version = 1

        var format = Self.format
        var version = Self.version
        var broker: String
    }

    /// A ``Sample`` as it is stored in the file. `at` is when it was sampled and `every` is its polling interval.
    struct Part<Value: Codable & Sendable & Equatable>: Codable, Equatable {
        var value: Value?
        var at: Milliseconds?
        var every: Milliseconds
        var stale: Bool

        private enum CodingKeys: CodingKey { case value, at, every, stale }

        init(_ sample: Sample<Value>) {
            value = sample.value
            stale = sample.isStale
            at = sample.sampledAt?.wholeMilliseconds
            every = sample.interval.wholeMilliseconds
        }

        /// The sample for a replay. A missing value is marked as not recorded, and the interval is at least the
        /// shortest one that a monitor uses.
        var sample: Sample<Value> {
            var sample = Sample(
                value: value, sampledAt: at.map(Duration.init(recorded:)), isStale: stale,
                error: value == nil ? .notRecorded : nil)
            sample.interval = max(Duration(recorded: every), PollingLimits.embeddedTimelineInterval)
            return sample
        }
    }

    /// The endpoint in use.
    struct Source: Codable, Equatable {
        var address, product, version, status: String
        var listsAllNodes, injectsFaults, recordsTimeline: Bool
        var vhost: String?
        /// Seconds since 1970 at time 0.
        var wallClock: Double
    }

    var time: Milliseconds
    var source: Source?
    var overview: Part<Overview>?
    var nodes: Part<[NodeInfo]>?
    /// The page of queues, with each queue replaced by its row number.
    var queues: Part<Page<Int>>?
    /// The queues that are new or whose settings have changed, keyed by row number.
    var shapes: [Int: QueueInfo]?
    /// The figures of the queues whose figures have changed, keyed by row number.
    var figures: [Int: [Double?]]?
    var depthsAt: Milliseconds?
    var exchanges: Part<Page<ExchangeInfo>>?
    var channels: Part<Page<ChannelInfo>>?
    var connections: Part<Page<ConnectionInfo>>?
    var wiring: Part<Wiring>?
    var faults: Part<FaultState>?
    var leadership: Part<[QueueLeadership]>?
    var cluster: [ClusterNode]?
    /// The state of the cluster without its nodes, which are stored in `cluster`.
    var network: Cluster?
    /// `sides` and `signals` are written for other programs. A replay does not read them.
    var sides: [[String]]?
    var signals: [NodeSignal]?
    var probe: ProbeReading?
    var aftermath: Aftermath?
    var timeline: ClusterTimeline?
    var flows: [QueueFlow]?
    var precision: Milliseconds?
    var events: [LoggedEvent]?
    var problems: ProblemLog?
    /// Only in the file from which the next run starts.
    var knowledge: Knowledge?
}

extension RecordingLine {
    /// Leaves out what this version does not know. The later lines build on the queues and the timeline, so those must
    /// be understood.
    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        func required<Value: Decodable>(_ key: CodingKeys) throws -> Value? {
            try fields.decodeIfPresent(Value.self, forKey: key)
        }
        time = try fields.decode(Milliseconds.self, forKey: .time)
        source = try required(.source)
        overview = try required(.overview)
        nodes = try required(.nodes)
        queues = try required(.queues)
        shapes = try required(.shapes)
        figures = try required(.figures)
        depthsAt = try required(.depthsAt)
        exchanges = try required(.exchanges)
        channels = try required(.channels)
        connections = try required(.connections)
        wiring = try required(.wiring)
        faults = try required(.faults)
        leadership = try required(.leadership)
        timeline = try required(.timeline)
        precision = try required(.precision)
        problems = try required(.problems)
        knowledge = try required(.knowledge)
        cluster = try fields.decodeIfKnown(.cluster)
        network = try fields.decodeIfKnown(.network)
        sides = try fields.decodeIfKnown(.sides)
        signals = try fields.decodeKnownElements(.signals)
        probe = try fields.decodeIfKnown(.probe)
        aftermath = try fields.decodeIfKnown(.aftermath)
        flows = try fields.decodeKnownElements(.flows)
        events = try fields.decodeKnownElements(.events)
    }
}

extension RecordingLine.Part {
    /// A report needs none of these, and they make up most of a recording.
    private static var listsOfClients: Set<String> { ["exchanges", "channels", "connections", "wiring"] }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let name = decoder.codingPath.last?.stringValue ?? ""
        let isSkipped =
            Self.listsOfClients.contains(name) && decoder.userInfo.contains { $0.key == CodingUserInfoKey.skipsLists }
        value = isSkipped ? nil : try container.decodeIfKnown(.value)
        at = try container.decodeIfPresent(Milliseconds.self, forKey: .at)
        every = try container.decode(Milliseconds.self, forKey: .every)
        stale = try container.decode(Bool.self, forKey: .stale)
    }
}

extension CodingUserInfoKey {
    /// If it is set, the lists of exchanges and clients are not decoded.
    static let skipsLists = CodingUserInfoKey(rawValue: "skipsLists")
}

/// Turns moments into lines.
struct RecordingEncoder {
    /// Limits how often changed problems are written while their number stays the same. The pause in seconds is their
    /// number divided by this, so 50 problems are written at most every 5 s.
    private static let problemsPerSecondOfPause = 10

    private var lastMoment: Moment?
    /// The queues of the previous line. Each keeps its row number for as long as it is listed.
    private var rows: [QueueID: (number: Int, record: CompactQueue)] = [:]
    private var rowOrder: [Int] = []
    private var lastRowNumber = 0
    /// The time, number and revision of the problems that were written last.
    private var writtenProblems: (time: Duration, count: Int, revision: Int)?

    /// Returns the line for the next moment, with only the parts that have changed since the previous moment.
    mutating func line(for moment: Moment) -> RecordingLine {
        let state = moment.state
        let previousState = lastMoment?.state
        // Returns the current value of a part of the state, or nil if it is the same as in the previous line.
        func changed<Value: Equatable>(_ read: (MonitorState) -> Value) -> Value? {
            previousState.map(read) == read(state) ? nil : read(state)
        }
        var line = RecordingLine(time: state.time.wholeMilliseconds)
        line.source = changed(RecordingLine.Source.init)
        line.overview = changed { .init($0.overview) }
        line.nodes = changed { .init($0.nodes) }
        line.exchanges = changed { .init($0.exchanges) }
        line.channels = changed { .init($0.channels) }
        line.connections = changed { .init($0.connections.map(Self.keepingOnlyNamingProperties)) }
        line.wiring = changed { .init($0.wiring) }
        line.faults = changed { .init($0.faults) }
        line.leadership = changed { .init($0.leadership) }
        line.network = changed { state in
            var network = state.cluster
            network.nodes = []
            return network
        }
        line.cluster = changed(\.cluster.nodes)
        line.sides = changed(\.cluster.sides)
        let previousTime = previousState?.time.wholeMilliseconds ?? 0
        let previousSignals = previousState?.signals ?? []
        // Write only the signals that are new since the previous line. The history may have dropped that line's
        // signals, so also check when each answer came.
        line.signals = state.signals.filter { !previousSignals.contains($0) && $0.to >= previousTime }
        // Flatten the double optional, so that both an unchanged probe and a missing one are left out.
        line.probe = changed(\.probe) ?? nil
        line.depthsAt = state.depthsReadAt?.wholeMilliseconds
        line.timeline = moment.timeline
        line.flows = moment.flows.isEmpty ? nil : moment.flows
        line.precision = changed(\.clusterLog.precision)
        line.aftermath = changed(\.aftermath)
        addQueues(of: moment, to: &line)
        if shouldWriteProblems(of: state) {
            line.problems = state.problems
            writtenProblems = (state.time, state.problems.open.count, state.problems.revision)
        }
        lastMoment = moment
        return line
    }

    /// Returns whether this line should include the problems. They are written at once if their number has changed.
    /// Other changes are written after a pause that grows with the number of problems.
    private func shouldWriteProblems(of state: MonitorState) -> Bool {
        guard let writtenProblems else { return true }
        guard writtenProblems.revision != state.problems.revision else { return false }
        let count = state.problems.open.count
        let agesPerProblem = 10
        let size = count + (state.problems.ages?.count ?? 0) / agesPerProblem
        let pause = Duration.seconds(size / Self.problemsPerSecondOfPause)
        return writtenProblems.count != count || state.time - writtenProblems.time >= pause
    }

    /// Adds the shapes and figures of the queues that have changed, and the page if it or its order has changed. The
    /// line refers to each queue by a row number, which the queue gets when it first appears.
    private mutating func addQueues(of moment: Moment, to line: inout RecordingLine) {
        let previousRows = rows
        let previousOrder = rowOrder
        var shapes: [Int: QueueInfo] = [:]
        var figures: [Int: [Double?]] = [:]
        rows = [:]
        rowOrder = []
        for record in moment.queues {
            let previousRow = previousRows[record.shape.queue.id]
            if previousRow == nil { lastRowNumber += 1 }
            let number = previousRow?.number ?? lastRowNumber
            if previousRow?.record.shape !== record.shape { shapes[number] = record.shape.queue }
            if previousRow?.record.figures != record.figures { figures[number] = record.figures }
            rows[record.shape.queue.id] = (number, record)
            rowOrder.append(number)
        }
        line.shapes = shapes.isEmpty ? nil : shapes
        line.figures = figures.isEmpty ? nil : figures
        guard rowOrder != previousOrder || moment.state.queues != lastMoment?.state.queues else { return }
        line.queues = .init(moment.state.queues.map { $0.withItems(rowOrder) })
    }

    /// Removes all client properties except those that name the client, because the rest may contain anything, even
    /// secrets.
    private static func keepingOnlyNamingProperties(_ page: Page<ConnectionInfo>) -> Page<ConnectionInfo> {
        let namingKeys = ["connection_name", "client_id", "product"]
        var connections = page.items
        for index in connections.indices {
            let properties = connections[index].clientProperties
            connections[index].clientProperties = properties.filter { namingKeys.contains($0.key) }
        }
        return page.withItems(connections)
    }
}

/// Turns lines into moments.
struct RecordingDecoder {
    /// A damaged file may have any precision, so it is clamped to this range.
    private static let precisionRange: ClosedRange<Milliseconds> = 1...1_000_000
    /// A step of a queue's traffic with a higher number would be centuries away, and is dropped.
    private static let maxStep: UInt = 2_000_000_000

    private(set) var moments: [Moment] = []
    private(set) var events: [LoggedEvent] = []
    private var state = MonitorState(endpoints: [])
    private var rows: [Int: CompactQueue] = [:]
    private var rowOrder: [Int] = []
    private var hasRecordedProblems = false

    /// Collects the events of a line, applies its changes to the state so far, and appends the result as a moment.
    mutating func add(_ line: RecordingLine) {
        events += line.events ?? []
        // A line without a timeline has only events, and is not a moment.
        guard let timeline = line.timeline else { return }
        state.isRecorded = true
        // Time must not run backwards, even in a damaged file.
        state.time = max(state.time, Duration(recorded: line.time))
        line.source?.apply(to: &state)
        applyLists(of: line)
        applyProblems(of: line)
        state.probe = line.probe ?? state.probe
        state.aftermath = line.aftermath ?? state.aftermath
        applyCluster(of: line)
        state.depthsReadAt = line.depthsAt.map(Duration.init(recorded:))
        state.watched = timeline.queues.map { QueueID(vhost: $0.vhost, name: $0.name) }
        state.timeline.sampledAt = state.time
        state.detail.error = .notRecorded
        let queues = applyQueues(of: line)
        let flows = (line.flows ?? []).keepingSteps { _, step in step.magnitude < Self.maxStep }
        moments.append(Moment(state: state, queues: queues, timeline: timeline, flows: flows))
    }

    private mutating func applyLists(of line: RecordingLine) {
        func update<Value>(_ part: RecordingLine.Part<Value>?, _ path: WritableKeyPath<MonitorState, Sample<Value>>) {
            if let part { state[keyPath: path] = part.sample }
        }
        update(line.overview, \.overview)
        update(line.nodes, \.nodes)
        update(line.exchanges, \.exchanges)
        update(line.channels, \.channels)
        update(line.connections, \.connections)
        update(line.faults, \.faults)
        update(line.leadership, \.leadership)
        update(line.wiring, \.wiring)
    }

    private mutating func applyProblems(of line: RecordingLine) {
        // Earlier versions of Warren did not record problems. For such a file, derive them from the nodes.
        hasRecordedProblems = hasRecordedProblems || line.problems != nil
        if let problems = line.problems {
            state.problems = problems
        } else if !hasRecordedProblems {
            state.problems = ProblemLog(nodes: state.nodes.value ?? [], at: state.time / .seconds(1))
        }
    }

    /// Updates the cluster from a line. Its nodes are recorded in `line.cluster` and the rest of it in `line.network`.
    /// Either may be absent because it has not changed.
    private mutating func applyCluster(of line: RecordingLine) {
        let nodes = line.cluster ?? state.clusterLog.cluster.nodes
        state.clusterLog.cluster = line.network ?? state.clusterLog.cluster
        state.clusterLog.cluster.nodes = nodes
        // A damaged file may have links that do not have exactly two ends.
        state.clusterLog.cluster.cutLinks.removeAll { $0.between.count != 2 }
        state.clusterLog.cluster.unconfirmedLinks.removeAll { $0.count != 2 }
        let precision = line.precision ?? state.clusterLog.precision
        state.clusterLog.precision = min(max(precision, Self.precisionRange.lowerBound), Self.precisionRange.upperBound)
    }

    /// Applies the line's changes to the queues, and returns all queues in their listed order.
    private mutating func applyQueues(of line: RecordingLine) -> [CompactQueue] {
        if let page = line.queues {
            rowOrder = page.value?.items ?? []
            state.queues = page.sample.map { $0.withItems([]) }
        }
        let previousRows = rows
        rows = [:]
        var queues: [CompactQueue] = []
        // A damaged file may list a row twice, or list one whose shape it never gave. Such rows are skipped.
        for number in rowOrder where rows[number] == nil {
            let newShape = line.shapes?[number].map(CompactQueue.Shape.init)
            guard let shape = newShape ?? previousRows[number]?.shape else { continue }
            let figures = line.figures?[number] ?? previousRows[number]?.figures ?? []
            let queue = CompactQueue(shape: shape, figures: figures)
            rows[number] = queue
            queues.append(queue)
        }
        return queues
    }
}

extension RecordingLine.Source {
    /// A damaged file may have any time, so it is capped at this many seconds since 1970.
    private static let maxWallClock = 1e11

    fileprivate init(_ state: MonitorState) {
        let broker = state.capabilities
        address = state.endpoint
        product = broker?.product.name ?? ""
        version = broker?.version ?? ""
        status =
            switch state.status {
            case .live: "live"
            case .stale: "stale"
            case .connecting, .unreachable, .refused: "unreachable"
            }
        listsAllNodes = broker?.listsAllNodes == true
        injectsFaults = state.injectsFaults
        recordsTimeline = state.recordsTimeline
        vhost = state.listedQueues.vhost
        wallClock = state.wallClock
    }

    /// Restores the endpoint, its status and its capabilities in the state of a replay.
    fileprivate func apply(to state: inout MonitorState) {
        state.capabilities = EndpointCapabilities(
            product: .init(name: product), version: version,
            listsAllNodes: listsAllNodes, injectsFaults: injectsFaults, recordsTimeline: recordsTimeline)
        switch status {
        case "live": state.status = .live
        case "stale": state.status = .stale
        default: state.status = .unreachable(.unreachable(address, reason: "as recorded"))
        }
        state.endpoint = address
        state.wallClock = min(max(wallClock, 0), Self.maxWallClock)
        state.listedQueues.vhost = vhost
        state.wantedQueues.vhost = vhost
    }
}

extension Page {
    /// The page with other items and the same totals. If `items` is empty, the old item count is kept, because a
    /// ``Moment`` stores a page of queues without its items.
    fileprivate func withItems<Other>(_ items: [Other]) -> Page<Other> {
        var other = Page<Other>(
            items: items, page: page, pageSize: pageSize, filteredCount: filteredCount, totalCount: totalCount)
        other.itemCount = items.isEmpty ? itemCount : items.count
        return other
    }
}

extension Duration {
    fileprivate var wholeMilliseconds: Milliseconds { Milliseconds(Milliseconds(self).count.rounded()) }
}
