import WarrenManagementModel
import WarrenTopology

/// Whether anything uses or needs a queue.
package enum QueueUse: Hashable, Sendable {
    /// It has messages, consumers or traffic, or is meant to stand empty until it is needed.
    case used
    /// It has been empty, without a consumer and without traffic, for all the time that was observed.
    case unused(for: Seconds)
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

    /// The queues that dead letters or unroutable messages may reach; nil while the routes or the settings of some
    /// queue are unknown.
    private var standbyQueues: Set<QueueID>? {
        let areSettingsKnown = !observed.queues.isScreened || has(.settings)
        guard let routing, has(.policies), areSettingsKnown else { return nil }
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
        return Set(targets)
    }
}

extension QueueFacts {
    /// - Parameter countsDeliveries: Whether the list of counts of a large broker includes the deliveries.
    fileprivate func use(standbys: Set<QueueID>?, countsDeliveries: Bool) -> QueueUse? {
        if latest.total > 0 || record.consumedAt != nil || hasHadTraffic || isMeantToIdle { return .used }
        guard let standbys, !isNewerThanRouting else { return nil }
        if standbys.contains(id) || role == .delay { return .used }
        guard record.rules != nil, record.consumerCount == 0, isServing,
            let quietTime = quietTime(countsDeliveries: countsDeliveries)
        else { return nil }
        return .unused(for: quietTime)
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
        if record.type == .stream || isOfMQTT || id.belongsToDelayedExchange { return true }
        // Frameworks publish their retries and failures themselves, so no setting leads to these queues.
        return [Purpose.errorQueue, .retryQueue, .delayQueue].contains { $0.matches(id.name) }
    }

    /// For how long the queue's counters have been seen to stand still; nil if the broker reports none.
    private func quietTime(countsDeliveries: Bool) -> Seconds? {
        guard let screening = record.screening else {
            return facts.hasCounters && history.last != nil ? history.span : nil
        }
        let showsAllTraffic = screening.entry.ready != nil && countsDeliveries && !record.mayChangeUnseen
        return showsAllTraffic ? facts.now - screening.changedAt : nil
    }
}
