package import WarrenManagementModel

/// One answer about the recent traffic of a queue.
package struct FlowReading: Sendable {
    /// RabbitMQ's default for `consumer-disconnected-timeout`. The API does not show a node's own default.
    private static let defaultDisconnectedTimeout = 60_000

    let id: QueueID
    /// One sample for each step, newest first.
    package let samples: [QueueFlow.Sample]
    /// The time of the newest sample on the broker's clock; nil if the broker has only reported its current rates.
    let timestamp: Milliseconds?
    package let consumers: QueueFlow.Consumers?

    package init(id: QueueID, samples: [QueueFlow.Sample], timestamp: Milliseconds?, consumers: QueueFlow.Consumers?) {
        self.id = id
        self.samples = samples
        self.timestamp = timestamp
        self.consumers = consumers
    }

    package static func currentSample(of queue: QueueInfo) -> [QueueFlow.Sample] {
        guard !queue.isDown, let stats = queue.messageStats, let ready = queue.messagesReady else { return [] }
        func rate(_ counters: Measured?...) -> Double { counters.compactMap { $0?.rate }.reduce(0, +) }
        let sample = QueueFlow.Sample(
            published: rate(stats.publish), delivered: rate(stats.deliverGet ?? stats.deliver),
            finished: rate(stats.ack, stats.deliverNoAck, stats.getNoAck),
            depth: queue.type == .stream ? 0 : ready &+ (queue.messagesUnacknowledged ?? 0))
        return [sample]
    }

    /// Turns cumulative counters into one sample for each step between two of their values.
    package static func samples(of queue: QueueInfo, _ kept: KeptCounters) -> [QueueFlow.Sample] {
        guard !queue.isDown, let readyCounts = kept.figures["messages_ready"] else { return [] }
        let valueCount = kept.figures.values.map(\.count).min() ?? 0
        func sum(_ names: [String], at index: Int) -> Double {
            names.compactMap { kept.figures[$0]?[index] }.map(Double.init).reduce(0, +)
        }
        return (0..<valueCount).dropLast().map { index in
            func rate(_ names: String...) -> Double {
                max(0, sum(names, at: index) - sum(names, at: index + 1)) / QueueFlow.step.inSeconds
            }
            // The messages of a stream stay there after they are read, so they do not wait.
            let depth =
                queue.type == .stream ? 0 : readyCounts[index] &+ (kept.figures["messages_unacknowledged"]?[index] ?? 0)
            // Dead letters and some protocols arrive without being counted, and show only in the depth.
            let countsPublishes = sum(["publish"], at: 0) > 0
            return QueueFlow.Sample(
                published: rate(countsPublishes ? "publish" : "messages"), delivered: rate("deliver_get"),
                finished: rate("ack", "deliver_no_ack", "get_no_ack"), depth: depth)
        }
    }

    package static func consumers(of queue: QueueInfo, on broker: EndpointCapabilities) -> QueueFlow.Consumers? {
        guard let consumers = queue.consumerDetails else { return nil }
        let key = "consumer-disconnected-timeout"
        let settings = [queue.arguments["x-" + key], queue.effectivePolicyDefinition?[key]]
        let timeout =
            settings.compactMap { $0?.integerValue }.map { Int(clamping: $0) }.min() ?? defaultDisconnectedTimeout
        let waits = queue.type == .quorum && broker.has(.awaitsDisconnectedConsumers)
        return QueueFlow.Consumers(
            activeNodes: Set(consumers.filter { $0.active != false }.compactMap(\.channelDetails?.node)).sorted(),
            hasStandby: consumers.contains { $0.activityStatus == "waiting" },
            disconnectedTimeout: waits ? Milliseconds(timeout) : nil)
    }
}

/// Collects the traffic of the watched queues. Each reading reaches back to the one before, so the time in which the
/// broker's lists hang is filled in afterwards.
package struct FlowWatch: Sendable {
    /// A step is reported about this long after it began: channels emit their counts once a step, and the management
    /// plugin collects them once a step.
    static let reportingDelay = QueueFlow.step * 2
    /// RabbitMQ keeps its finest samples for this long. They are kept here for as long, also around each failure.
    package static let retention = Milliseconds(seconds: Double(KeptCounters.span))
    /// Each reading repeats this much of the one before.
    private static let overlap = QueueFlow.step * 4
    /// The traffic around this many of the nodes' events is kept.
    private static let maxKeptEvents = 40
    /// However often nodes fail, no more steps are kept than make up an hour.
    package static let maxKeptSteps = 720

    package private(set) var flows: [QueueFlow] = []
    private var askedAt: [QueueID: Milliseconds] = [:]
    /// The number of steps by which the log's clock is ahead of the broker's. Keeping it the same makes all readings
    /// of a sample fall into the same step.
    private var clockOffset: Int?

    package init() {}

    /// How far back the next reading of a queue has to reach. A node that has returned may bring old samples with it.
    package func span(of queue: QueueID, _ log: ClusterLog) -> Milliseconds {
        guard let start = askedAt[queue].map({ $0 - Self.overlap }) else { return Self.retention }
        let hasNodeReturned = log.nodes.contains { $0.isServing && $0.since ?? -.infinity > start }
        return hasNodeReturned ? Self.retention : min(log.now - start, Self.retention)
    }

    /// Adds a reading that was requested at `time`, unless its answer was too late to be dated.
    ///
    /// - Parameter complete: Adds to a queue's sample of one step what the broker does not count.
    package mutating func record(
        _ reading: FlowReading, askedAt time: Milliseconds, _ log: ClusterLog,
        complete: (inout QueueFlow.Sample, QueueID, _ step: Int) -> Void = { _, _, _ in }
    ) {
        guard log.now - time <= Self.reportingDelay else { return }
        askedAt = askedAt.filter { time - $0.value < Self.retention }
        if !reading.samples.isEmpty { askedAt[reading.id] = time }
        let newestIndex = newestIndex(of: reading, askedAt: time)
        let completeSince = log.lastLossOfStatistics
        var flow = QueueFlow(id: reading.id)
        flow.consumers[QueueFlow.index(at: time)] = reading.consumers
        for (age, var sample) in reading.samples.enumerated() {
            let index = newestIndex - age
            complete(&sample, reading.id, index)
            // A sample that lacks a node can show that messages moved, but not that they did not.
            if sample.isMoving || QueueFlow.start(of: index + 1) > completeSince { flow.samples[index] = sample }
        }
        flows.merge([flow])
        let keptTimes = [log.now] + log.events.filter { $0.queue == nil }.suffix(Self.maxKeptEvents).map(\.at)
        let steps = Set(flows.flatMap { Array($0.samples.keys) + $0.consumers.keys })
        let wantedSteps = steps.filter { index in
            keptTimes.contains { (QueueFlow.start(of: index) - $0).magnitude <= Self.retention }
        }
        let keptSteps = Set(wantedSteps.sorted().suffix(Self.maxKeptSteps))
        if keptSteps != steps { flows = flows.keepingSteps { keptSteps.contains($1) } }
    }

    private mutating func newestIndex(of reading: FlowReading, askedAt time: Milliseconds) -> Int {
        guard let timestamp = reading.timestamp else { return QueueFlow.index(at: time - QueueFlow.step) }
        let expectedIndex = QueueFlow.index(at: time - Self.reportingDelay)
        let brokerIndex = QueueFlow.index(at: timestamp)
        if let clockOffset, abs(brokerIndex + clockOffset - expectedIndex) <= 1 { return brokerIndex + clockOffset }
        clockOffset = expectedIndex - brokerIndex
        return expectedIndex
    }
}

extension ClusterLog {
    /// The broker's samples from before this time lack the counts of a node, which has stopped or is out of reach.
    fileprivate var lastLossOfStatistics: Milliseconds {
        let losses = nodes.flatMap { periods(ofNode: $0.name) }.filter { period in
            let isOutOfReach = period.end == nil && period.state?.isServing == false
            return isOutOfReach || period.state == .down || period.state == .stopped
        }
        let restarts = events.filter { $0.kind == .restarted }
        return (losses.map(\.from) + restarts.map(\.at)).max() ?? -.infinity
    }
}
