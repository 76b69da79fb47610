internal import Foundation
internal import Synchronization
internal import WarrenEngine
package import WarrenManagementModel

/// The timeline of events, and the confirms of watched queues.
extension RunningCluster: TimelineRecording {
    /// Adds the totals of Warren's own publishers and consumers to the timeline. `counts` is called each time the
    /// timeline is read.
    package func countClients(_ counts: @escaping @Sendable () -> ClusterTimeline.Clients) {
        clients.withLock { $0 = counts }
    }

    /// Chooses the queues whose confirms every node records. A queue that was already watched keeps the time at which
    /// its recording began.
    package func watch(_ queues: [QueueID]) async throws(EndpointError) {
        guard queues.count <= ClusterTimeline.watchedMax else {
            throw .refused("the watch", reason: "at most \(ClusterTimeline.watchedMax) queues are watched")
        }
        await watchLock.acquire()
        defer { watchLock.release() }
        for node in nodes { await node.watch(queues) }
        let now = ClusterEvents.now
        watchedSince.withLock { startTimes in
            var newStartTimes: [QueueID: Instant] = [:]
            for queue in queues { newStartTimes[queue] = startTimes[queue] ?? now }
            startTimes = newStartTimes
        }
    }

    /// Events and confirms of the last `seconds`, including those recorded by nodes that have died since.
    package func timeline(seconds: Int) async throws(EndpointError) -> ClusterTimeline {
        // Both clocks are read at the same moment, so that event times can be converted to wall-clock time.
        let now = ClusterEvents.now
        let wallClock = Date().timeIntervalSince1970
        let start = Self.startOfTimeline(seconds: seconds, endingAt: now)
        var readings: [TimelineReading] = []
        for node in nodes { readings.append(await node.reading(from: start, to: now)) }
        // Read the start times after the readings, so that they are at least as recent. A queue that began to be
        // watched in between has no start time yet, or one later than `now`.
        let watchedSince = watchedSince.withLock { $0 }
        var queues: [ClusterTimeline.Queue] = []
        // All nodes watch the same queues, so any reading can supply the list.
        let watchedQueues = readings.first?.confirms.map(\.queue) ?? []
        let views = await views(of: watchedQueues)
        for (id, description) in zip(watchedQueues, describe(watchedQueues, in: views)) {
            var queue = description
            for reading in readings {
                for (countedQueue, counts) in reading.confirms where countedQueue == id { queue.addConfirms(counts) }
            }
            queue.dropConfirms(before: watchedSince[id] ?? now, timelineStart: start)
            queues.append(queue)
        }
        let nodeStates = nodes.map { ClusterTimeline.Node(name: $0.name, state: $0.state.nodeState) }
        let metadataLeader = views.first(where: \.leadsMetadata)?.node
        let events = Self.merge(timeline.since(start), readings, of: queues, metadataLeader: metadataLeader)
        let countClients = clients.withLock { $0 }
        return ClusterTimeline(
            now: now.milliseconds, wallClock: wallClock, nodes: nodeStates, queues: queues, events: events,
            clients: countClients?())
    }

    /// The moment `seconds` before `now`, rounded down to the start of a bucket (the interval in which confirms are
    /// counted).
    private static func startOfTimeline(seconds: Int, endingAt now: Instant) -> Instant {
        let allowedSeconds = min(max(1, seconds), ClusterTimeline.secondsMax)
        // The clock may have been running for less time than was asked for.
        let spanNanoseconds = min(UInt64(allowedSeconds) * 1_000_000_000, now.nanoseconds)
        return TimelineReading.start(from: Instant(nanoseconds: now.nanoseconds - spanNanoseconds))
    }

    /// One node's view of the watched queues.
    private struct View: Sendable {
        let node: String
        let leadsMetadata: Bool
        /// One element for each queue that was asked for; nil if the node does not know the queue.
        let queues: [ClusterTimeline.Queue?]
    }

    /// Asks each serving node for its view of the queues; if none serves, asks each running node.
    private func views(of ids: [QueueID]) async -> [View] {
        let runningNodes = nodes.filter { $0.state.phase == .running }
        let servingNodes = runningNodes.filter(\.state.isServing)
        var views: [View] = []
        let nodesToAsk = servingNodes.isEmpty ? runningNodes : servingNodes
        for node in nodesToAsk {
            let name = node.name
            let view: View? = await node.ask { node, reply in
                reply(View(node: name, leadsMetadata: node.leadsMetadata, queues: ids.map(node.timelineQueue)))
            }
            if let view { views.append(view) }
        }
        return views
    }

    /// Describes each watched queue as the best-informed node sees it. Only running nodes count as online or as the
    /// leader. A queue that no node knows is described as a classic queue without members.
    private func describe(_ ids: [QueueID], in views: [View]) -> [ClusterTimeline.Queue] {
        let runningNodes = nodes.filter { $0.state.phase == .running }
        return ids.enumerated().map { index, id in
            var viewsOfQueue: [(node: String, queue: ClusterTimeline.Queue)] = []
            for view in views {
                if let queue = view.queues[index] { viewsOfQueue.append((node: view.node, queue: queue)) }
            }
            let bestView = Self.bestInformed(of: viewsOfQueue)
            var queue = bestView?.queue ?? ClusterTimeline.Queue(vhost: id.vhost, name: id.name, type: .classic)
            queue.online = queue.members.filter { name in runningNodes.contains { $0.name == name } }
            if let leader = queue.leader, !queue.online.contains(leader) { queue.leader = nil }
            return queue
        }
    }

    private static func bestInformed(of views: [(node: String, queue: ClusterTimeline.Queue)]) -> (
        node: String, queue: ClusterTimeline.Queue
    )? {
        // Prefer the leader's own view, because it is the first to know that it leads. Next prefer any node that
        // knows a leader, because a node without a replica of a quorum queue never does.
        let leadersView = views.first { $0.node == $0.queue.leader }
        let viewWithLeader = views.first { $0.queue.leader != nil }
        return leadersView ?? viewWithLeader ?? views.first
    }

    /// Merges all events into one list in time order. Several nodes report the loss of the same leader: this becomes
    /// one event, with the sum of their waiting publishes.
    private static func merge(
        _ clusterEvents: [ClusterTimeline.Event], _ readings: [TimelineReading], of queues: [ClusterTimeline.Queue],
        metadataLeader: String?
    ) -> [ClusterTimeline.Event] {
        let mergedReports = mergeReports(in: readings, of: queues, metadataLeader: metadataLeader)
        let nodeEvents = mergedReports.map { event, waiting -> ClusterTimeline.Event in
            guard waiting > 0 else { return event }
            var event = event
            event.text = waiting == 1 ? "1 publish waits" : "\(waiting) publishes wait"
            return event
        }
        let allEvents = clusterEvents + consequences(of: clusterEvents, for: queues) + nodeEvents
        return allEvents.sorted { ($0.at, $0.node) < ($1.at, $1.node) }
    }

    /// The nodes' events in time order, each with the number of publishes that were waiting then. Reports of the same
    /// loss of a leader become one event, and their numbers are added up.
    private static func mergeReports(
        in readings: [TimelineReading], of queues: [ClusterTimeline.Queue], metadataLeader: String?
    ) -> [(event: ClusterTimeline.Event, waiting: Int)] {
        var mergedReports: [(event: ClusterTimeline.Event, waiting: Int)] = []
        let reports = readings.flatMap(\.events).sorted {
            ($0.event.at, $0.event.node) < ($1.event.at, $1.event.node)
        }
        for (index, report) in reports.enumerated() {
            let event = report.event
            if event.kind == .leaderLost {
                let isAboutMetadata = event.queue == nil
                let currentLeader = isAboutMetadata ? metadataLeader : leader(ofQueueIn: event, among: queues)
                let lostLeader = event.node
                let didElectionFollow = reports[index...].contains {
                    $0.event.kind == .leaderElected && $0.event.hasSameQueue(as: event)
                }
                // A node that is cut off reports the leader as lost, even if that leader has led all along.
                let isFalseAlarm = currentLeader == lostLeader && !didElectionFollow
                if isFalseAlarm { continue }
            }
            let sameLossIndex = mergedReports.lastIndex { isSameLeaderLoss($0.event, event) }
            if let sameLossIndex {
                mergedReports[sameLossIndex].waiting += report.waitingPublishes
            } else {
                mergedReports.append((event, report.waitingPublishes))
            }
        }
        return mergedReports
    }

    /// The current leader of the queue that an event is about; nil if the queue has none or is not among `queues`.
    private static func leader(ofQueueIn event: ClusterTimeline.Event, among queues: [ClusterTimeline.Queue]) -> String?
    {
        queues.first { $0.name.exact == event.queue.exact && $0.vhost.exact == event.vhost.exact }?.leader
    }

    private static func isSameLeaderLoss(_ earlier: ClusterTimeline.Event, _ event: ClusterTimeline.Event) -> Bool {
        guard event.kind == .leaderLost, earlier.kind == .leaderLost else { return false }
        let isSameLeader =
            earlier.hasSameQueue(as: event) && earlier.node == event.node && earlier.term == event.term
        return isSameLeader && event.at - earlier.at < sameLossSpan
    }

    /// Derives `available` and `unavailable` events for unreplicated classic queues from the events of their home node.
    private static func consequences(
        of events: [ClusterTimeline.Event], for queues: [ClusterTimeline.Queue]
    ) -> [ClusterTimeline.Event] {
        let unreplicatedQueues = queues.filter { $0.type == .classic && $0.members.count == 1 }
        return unreplicatedQueues.flatMap { queue in
            let homeNodeEvents = events.filter { $0.node == queue.members.first }
            return homeNodeEvents.compactMap { consequence(of: $0, for: queue) }
        }
    }

    /// What an event of a queue's home node means for the queue; nil if its availability does not change.
    private static func consequence(of event: ClusterTimeline.Event, for queue: ClusterTimeline.Queue)
        -> ClusterTimeline.Event?
    {
        func queueEvent(_ kind: ClusterTimeline.Event.Kind) -> ClusterTimeline.Event {
            ClusterTimeline.Event(at: event.at, kind: kind, node: event.node, vhost: queue.vhost, queue: queue.name)
        }
        switch event.kind {
        case .nodeDown, .minority:
            var outage = queueEvent(.unavailable)
            outage.text = "404 until it returns"
            return outage
        case .nodeServing: return queueEvent(.available)
        // A resumed node serves at once, without an event `nodeServing`.
        case .nodeUp where event.fault == .node(event.node, .resume): return queueEvent(.available)
        default: return nil
        }
    }

    /// Reports of a lost leader that are less than this far apart refer to the same loss.
    private static let sameLossSpan: Milliseconds = 5_000
}

extension LocalNode {
    /// The node's recorded events and confirms, even while it is paused or dead.
    func reading(from start: Instant, to now: Instant) async -> TimelineReading {
        await onLoop { [self] in recorder.reading(from: start, to: now) }
    }
}

extension ClusterTimeline.Event {
    fileprivate func hasSameQueue(as other: ClusterTimeline.Event) -> Bool {
        queue.exact == other.queue.exact && vhost.exact == other.vhost.exact
    }
}

extension ClusterTimeline.Queue {
    /// `confirms` has one count per time interval (bucket). This drops the buckets from before the queue was watched,
    /// whose zeros would suggest that nothing was confirmed, and moves `start` to the first remaining bucket.
    fileprivate mutating func dropConfirms(before watchStart: Instant, timelineStart: Instant) {
        let queueStart = max(timelineStart, TimelineReading.start(from: watchStart))
        start = queueStart.milliseconds
        let unwatchedBuckets = Int(queueStart.milliseconds(since: timelineStart)) / ClusterTimeline.bucketMilliseconds
        confirms = Array(confirms.dropFirst(unwatchedBuckets))
    }

    /// Adds one node's counts of confirms to the totals, bucket by bucket.
    fileprivate mutating func addConfirms(_ counts: [Int]) {
        if confirms.isEmpty {
            confirms = counts
            return
        }
        for index in confirms.indices where counts.indices.contains(index) { confirms[index] += counts[index] }
    }
}
