import WarrenManagementModel
import WarrenTopology

/// Whether anything uses or needs a queue.
package enum QueueUse: Hashable, Sendable {
    /// It has messages, consumers or traffic, or is meant to stand empty until it is needed.
    case used
    /// It has been empty, without a consumer and without traffic, for all the time that was observed.
    case unused(for: Seconds)
    /// It looks unused, but its history has not been read yet.
    case awaitsHistory
}

extension Facts {
    /// The use of each queue. A queue is left out if the readings do not prove either answer. O(n).
    var queueUses: [QueueID: QueueUse] {
        let standbys = standbyQueues
        let queues = observed.queues.ids.compactMap(queue)
        // The metrics omit the counter of a queue that has had no delivery.
        let countsDeliveries = queues.contains { $0.record.screening?.entry.delivered != nil }
        var uses: [QueueID: QueueUse] = [:]
        for queue in queues { uses[queue.id] = queue.use(standbys: standbys, countsDeliveries: countsDeliveries) }
        return uses
    }

    /// The queues that shovels read or may publish to; nil unless all shovels and their targets are known.
    private var queuesOfShovels: [QueueID]? {
        // A user without the `monitoring` tag can never list the shovels, and has only the traffic to judge by.
        guard has(.shovels) || !observed.seesAllClients else { return nil }
        guard !observed.forwarding.shovels.values.contains(where: \.hidesItsTarget) else { return nil }
        let ends = observed.forwarding.shovels.values.flatMap { [$0.forwarder.source, $0.forwarder.destination] }
        // A URI that names a host may still lead to this broker.
        let namedQueues = ends.compactMap { $0?.isQueue == true ? $0?.id : nil }
        let routedQueues = observed.forwarding.shovels.values.compactMap(\.forwarder.destination).filter { !$0.isQueue }
            .flatMap {
                end -> [QueueID] in
                let route = routing?.route(from: end.id, keys: end.key.map { [Array($0.utf8)] })
                return (route?.queues ?? []).map { QueueID(vhost: end.id.vhost, name: $0.wrappedValue) }
            }
        return namedQueues + routedQueues
    }

    /// The queues that dead letters, unroutable messages or shovels may reach; nil while the routes or the settings of
    /// some queue are unknown.
    private var standbyQueues: Set<QueueID>? {
        let areSettingsKnown = !observed.queues.isScreened || has(.settings)
        guard let routing, has(.policies), areSettingsKnown, let queuesOfShovels else { return nil }
        struct Entrance: Hashable {
            let exchange: ObjectID
            /// Nil for any routing key.
            var key: ExactName?
        }
        var entrances: Set<Entrance> = []
        for (id, record) in observed.queues.records {
            guard let exchange = record.rules?.deadLetterExchange else { continue }
            let target = ObjectID(vhost: id.vhost, name: exchange)
            guard exchange.isEmpty, record.rules?.deadLetterKey == nil else {
                entrances.insert(Entrance(exchange: target, key: record.rules?.deadLetterKey?.exact))
                continue
            }
            // A dead letter keeps its routing key, by which the default exchange chooses a queue.
            for case let key? in routing.keys(into: id) where key.exact != id.name.exact {
                entrances.insert(Entrance(exchange: target, key: key.exact))
            }
        }
        for (id, exchange) in routing.exchanges {
            guard let alternate = exchange.alternate else { continue }
            entrances.insert(Entrance(exchange: ObjectID(vhost: id.vhost, name: alternate)))
        }
        let targets = entrances.flatMap { entrance in
            let route = routing.route(from: entrance.exchange, keys: entrance.key.map { [Array($0.wrappedValue.utf8)] })
            return route.queues.map { QueueID(vhost: entrance.exchange.vhost, name: $0.wrappedValue) }
        }
        return Set(targets + queuesOfShovels)
    }
}

extension QueueFacts {
    /// - Parameter countsDeliveries: Whether the list of counts of a large broker includes the deliveries.
    fileprivate func use(standbys: Set<QueueID>?, countsDeliveries: Bool) -> QueueUse? {
        if latest.stored > 0 || record.consumedAt != nil || hasHadTraffic || isMeantToIdle { return .used }
        guard let standbys, !isNewerThanRouting else { return nil }
        if standbys.contains(id) || role == .delay { return .used }
        guard record.rules != nil, record.consumerCount == 0, isServing else { return nil }
        // The clients of a node that has failed may be about to return, and their counters have gone with it.
        let isNodeAway = facts.observed.nodes.contains(where: \.state.isAway)
        guard !isNodeAway, facts.stableFor >= facts.periods.trend else { return nil }
        let quietTime = min(quietTime(countsDeliveries: countsDeliveries), facts.stableFor, nodeUptime ?? .infinity)
        let canReadHistory = facts.observed.keepsSamples && facts.hasCounters && !record.hasPast
        if canReadHistory, quietTime < facts.periods.history { return .awaitsHistory }
        // Any queue is quiet for a moment.
        return quietTime >= facts.patience ? .unused(for: quietTime) : nil
    }

    var nodeUptime: Seconds? {
        (record.info?.node).flatMap { facts.observed.resources[$0]?.latest.uptime }.map(Seconds.init(milliseconds:))
    }

    private var hasHadTraffic: Bool {
        let stats = record.info?.messageStats
        let hasRate = [stats?.publish, stats?.deliverGet, stats?.getEmpty].contains { $0?.rate ?? 0 > 0 }
        let haveCountsChanged = record.screening.map { $0.changedAt > record.firstSeen } ?? false
        return history.rows.count > 1 || hasRate || haveCountsChanged
    }

    /// Whether its type or its name says that it may wait for a long time without a consumer.
    private var isMeantToIdle: Bool {
        let isOfMQTT = QueueInfo(vhost: id.vhost, name: id.name).mqttClient != nil
        if record.type == .stream || isOfMQTT || id.isInternalDelayQueue { return true }
        // Frameworks publish their retries and failures themselves, so no setting leads to these queues.
        return [Purpose.errorQueue, .retryQueue, .delayQueue].contains { $0.matches(id.name) }
    }

    /// For how long the queue's counters are known to have stood still; 0 if the broker reports none.
    private func quietTime(countsDeliveries: Bool) -> Seconds {
        let observedTime = facts.hasCounters ? history.span : 0
        guard let screening = record.screening else {
            // Counters that are always current, and still at 0, go back to the start of the node.
            let wasNeverUsed = facts.observed.traits.has(.liveStatistics) && history.last == StatsSample(nil)
            return wasNeverUsed ? max(observedTime, nodeUptime ?? 0) : observedTime
        }
        let showsAllTraffic = screening.entry.ready != nil && countsDeliveries && !record.mayChangeUnseen
        return max(observedTime, showsAllTraffic ? facts.now - screening.changedAt : 0)
    }
}
