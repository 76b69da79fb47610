import WarrenManagementModel

extension EndpointCapabilities {
    /// Derives what a remote broker can do from the product and version in its overview. A broker that names no product
    /// is taken to be RabbitMQ.
    init(remote overview: Overview) {
        if let version = overview.lavinmqVersion {
            self.init(product: .lavinMQ, version: version, sortsAndFilters: true, hasPolicies: true)
            countableQueues = overview.objectTotals.queues
            keepsHistory = true
            return
        }
        if let version = overview.warrenVersion {
            self.init(
                product: .warren, version: version, statisticsInterval: .seconds(1), sortsAndFilters: true,
                listsAllNodes: true)
            countableQueues = overview.objectTotals.queues
            return
        }
        let version = overview.productVersion ?? overview.rabbitmqVersion ?? ""
        switch overview.productName {
        case "RabbitMQ", nil:
            self.init(
                product: .rabbitMQ, version: version, sortsAndFilters: true, listsAllNodes: true, hasPolicies: true)
            // The query parameters `disable_stats` and `enable_queue_totals` were tested on 3.10.8, and are not used
            // with versions before 3.10.
            listsWithoutStatistics = isAtLeast(3, 10)
            // With statistics disabled, RabbitMQ keeps no history, and a queue list with `columns=` has no counts.
            guard overview.statisticsDisabled != true else { return }
            countableQueues = overview.objectTotals.queues
            keepsHistory = true
        case let name?:
            self.init(product: .other(name), version: version)
        }
    }
}
