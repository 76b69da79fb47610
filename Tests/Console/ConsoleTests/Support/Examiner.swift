import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit

@testable import WarrenConsoleApp
@testable import WarrenMonitor

/// Gives the state of a monitor its problems, as if its lists had been read at their present rates for four minutes.
struct Examiner {
    private var diagnosis = Diagnosis()
    private var examinedAt: Seconds?
    /// What the broker reports as expiring.
    var certificates: [ExpiringCertificate] = []

    mutating func examine(_ monitor: inout MonitorState) {
        monitor.takeNodeStates()
        let now = monitor.time / .seconds(1)
        if let broker = monitor.capabilities { diagnosis.record(.broker(BrokerProfile(broker)), at: now) }
        diagnosis.record(.contact(failure: monitor.status.error?.message), at: now)
        for time in examinedAt == nil ? Array(stride(from: now - 240, through: now, by: 10)) : [now] {
            for reading in readings(monitor, at: time, ago: now - time) { diagnosis.record(reading, at: time) }
        }
        if let nodes = monitor.nodeReports { diagnosis.record(.nodes(nodes), at: now) }
        if let error = monitor.nodes.error { diagnosis.record(.failed(.nodes, reason: error.message), at: now) }
        for queue in monitor.queues.value?.items ?? [] { diagnosis.record(.unanswered(.queue(queue.id)), at: now) }
        diagnosis.evaluate(at: now)
        // The broker has no samples of its clients either.
        for request in diagnosis.requests { diagnosis.record(.unanswered(request), at: now) }
        diagnosis.evaluate(at: now)
        monitor.problems = diagnosis.log
        examinedAt = now
    }

    private func readings(_ monitor: MonitorState, at time: Seconds, ago: Seconds) -> [Reading] {
        guard let overview = monitor.overview.value, let queues = monitor.queues.value?.items else { return [] }
        func count(_ figure: Measured?) -> Measured? {
            figure.map { Measured(Int(min(max($0.rate ?? 0, 0), 1e9) * (time + 1_000)), rate: $0.rate) }
        }
        func count(_ stats: MessageStats?) -> MessageStats? {
            guard var stats else { return nil }
            for path in [\MessageStats.publish, \.confirm, \.deliverGet, \.ack, \.dropUnroutable, \.returnUnroutable] {
                stats[keyPath: path] = count(stats[keyPath: path])
            }
            return stats
        }
        func past(_ queue: QueueInfo) -> QueueInfo {
            var queue = queue
            guard var stats = count(queue.messageStats), let ready = queue.messagesReady, (0..<1 << 40).contains(ready)
            else { return queue }
            let growth = (stats.publish?.rate ?? 0) - (stats.deliverGet?.rate ?? 0)
            if stats.ack?.rate ?? 0 > 0 { stats.ack?.value = stats.deliverGet?.value ?? 0 }
            // Without a limit or a TTL, what is not delivered is ready.
            if queue.arguments["x-max-length"] == nil, queue.arguments["x-message-ttl"] == nil {
                queue.messagesReady =
                    growth * 2 > stats.publish?.rate ?? 0 || growth > 5
                    ? max(ready / 100 + 1, ready - Int(min(growth * ago, 1e9))) : ready
                queue.messages = queue.messages.map { $0 &- ready &+ (queue.messagesReady ?? 0) }
                stats.publish?.value = (stats.deliverGet?.value ?? 0) + (queue.messagesReady ?? 0)
                // Until the backlog began to grow, messages came only as fast as they were delivered.
                let deliveryRate = stats.deliverGet?.rate
                if growth * ago >= Double(ready) { stats.publish?.rate = deliveryRate }
            }
            queue.messageStats = stats
            return queue
        }
        let channels = (monitor.channels.value?.items ?? []).map { listed in
            var channel = listed
            channel.messageStats = count(listed.messageStats)
            return channel
        }
        let exchanges = (monitor.exchanges.value?.items ?? [ExchangeInfo(vhost: "/", name: "")]).map { listed in
            var exchange = listed
            exchange.publishIn = count(listed.publishIn) ?? Measured(0, rate: 0)
            exchange.publishOut = count(listed.publishOut)
            return exchange
        }
        var vhost = VhostInfo(name: "/")
        // The overview's other counters have nothing to do with the queues, whose list they would contradict.
        vhost.messageStats = MessageStats()
        vhost.messageStats?.dropUnroutable = count(overview.messageStats.dropUnroutable)
        vhost.messageStats?.returnUnroutable = count(overview.messageStats.returnUnroutable)
        let wiring = monitor.wiring.value
        let consumers = queues.flatMap { queue in
            (wiring?.consumers(of: queue) ?? queue.consumerDetails ?? []).map { listed in
                var consumer = listed
                consumer.queue = queue.id
                return consumer
            }
        }
        return [
            .overview(overview), .vhosts([vhost]), .queues(queues.map(past)), .policies([]), .exchanges(exchanges),
            .bindings(Array((wiring?.bindings ?? [:]).values.joined())),
            .connections(monitor.connections.value?.items ?? []),
            .consumers(consumers), .channels(channels), .limits(vhosts: [], users: []), .shovels([]),
            .federationLinks([]),
            .streamReaders([]), .streamPublishers([]), .logins([]), .certificates(certificates),
        ]
    }
}

extension MonitorState {
    /// Takes the states of the nodes from the faults or from the list, unless an observer has written the log.
    mutating func takeNodeStates() {
        guard !clusterLog.isPolled else { return }
        if let faults = faults.value { return clusterLog.merge(faults) }
        guard let listed = nodes.value else { return }
        clusterLog.setStates(
            listed.map { node in
                if node.running == false { return (node.name, .down) }
                return (node.name, node.beingDrained == true ? .draining : .running)
            })
        clusterLog.cluster.isSplit = listed.contains { !$0.partitions.isEmpty }
    }

    /// The same state with the problems of its lists.
    var examined: MonitorState {
        var monitor = self
        var examiner = Examiner()
        examiner.examine(&monitor)
        return monitor
    }
}

extension ConsoleState {
    /// The lines of "Needs attention" as "KIND NAME".
    var alarms: [String] { verdict.alarms.map { "\($0.problem.kind.rawValue) \($0.problem.subject.name)" } }
}
