package import WarrenManagementModel

/// A queue in a ``BrokerView``. What it knows of the queue's use comes from the counters, if it was read with them.
package struct ViewedQueue: QueueUsage, Sendable {
    package let info: QueueInfo
    package let rules: QueueRules
    private let view: BrokerView

    init(_ info: QueueInfo, in view: BrokerView) {
        self.info = info
        self.view = view
        rules = QueueRules(info, on: view.broker.traits)
    }

    package var id: QueueID { info.id }

    /// The routes of its dead letters; empty if it has no dead-letter exchange.
    package var deadLetterRoutes: [DeadLetterRoute] { view.routing.deadLetterRoutes(of: id, rules) }
    package var deadLetterTargets: [ViewedQueue] { deadLetterRoutes.targets(of: id).compactMap { view[$0] } }
    package var deadLetterSources: [ViewedQueue] { view.deadLetterSources(of: id) }

    package var hasConsumers: Bool { info.consumers ?? listedConsumers?.count ?? 0 > 0 }
    package var hadConsumers: Bool { hasConsumers }
    package var wasConsumed: Bool { hasConsumers || settledCount > 0 }
    package var wasPublishedTo: Bool { info.messageStats?.publish?.value ?? 0 > 0 }
    package var isReadByApplication: Bool { hasConsumers }
    package var hasLostUnreadMessages: Bool { info.messageStats?.publish?.value ?? 0 > info.messages ?? .max }
    package var listedConsumers: [ConsumerInfo]? { view.consumers.map { $0[id] ?? [] } }
    package var isOnlyPolled: Bool { info.isOnlyPolled(listedConsumers: listedConsumers?.count ?? 0) }

    private var settledCount: Int {
        let stats = info.messageStats
        return [stats?.ack, stats?.deliverNoAck, stats?.getNoAck].reduce(0) { $0 &+ ($1?.value ?? 0) }
    }
}

extension QueueInfo {
    /// Whether clients both publish to the queue and consume it, which makes it a work queue under any name.
    package var isUsedForWork: Bool { self.consumers ?? 0 > 0 && self.messageStats?.publish?.value ?? 0 > 0 }
}
