import WarrenManagementModel

extension EndpointCapabilities {
    /// What a remote endpoint can do, by the product and version its overview names.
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
            // `disable_stats` and `enable_queue_totals` were probed on 3.10.8; earlier versions are not supported.
            listsWithoutStatistics = isAtLeast(3, 10)
            // Without statistics RabbitMQ keeps no samples, and its list with columns has no counts.
            guard overview.statisticsDisabled != true else { return }
            countableQueues = overview.objectTotals.queues
            keepsHistory = true
        case let name?:
            self.init(product: .other(name), version: version)
        }
    }
}
