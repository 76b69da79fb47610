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
                listsAllNodes: true, hasPolicies: true)
            countableQueues = overview.objectTotals.queues
            return
        }
        if let name = overview.productName, name != "RabbitMQ", overview.rabbitmqVersion == nil {
            self.init(product: .other(name), version: overview.productVersion ?? "")
            return
        }
        // `product.name` and `product.version` are settings, which commercial editions and hosts change.
        let version = overview.rabbitmqVersion ?? overview.productVersion ?? ""
        self.init(product: .rabbitMQ, version: version, sortsAndFilters: true, listsAllNodes: true, hasPolicies: true)
        listsWithoutStatistics = has(.queuesWithoutStatistics)
        countableQueues = overview.objectTotals.queues
        keepsHistory = overview.statisticsDisabled != true
    }
}
