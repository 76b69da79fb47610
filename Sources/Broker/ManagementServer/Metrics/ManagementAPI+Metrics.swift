internal import HTTPTypes
internal import WarrenManagementModel

/// `/metrics`: the figures of the answering node for Prometheus (https://www.rabbitmq.com/docs/prometheus).
extension ManagementAPI {
    /// One line for each metric, with the sum over all queues or clients.
    func summedMetrics(_ request: APIRequest) async throws -> APIReply {
        try await text(of: Scrape(isSummed: true)).reply
    }

    /// One line for each queue, channel and connection.
    func metricsPerObject(_ request: APIRequest) async throws -> APIReply { try await text(of: Scrape()).reply }

    /// Per-object metrics for the families and virtual hosts that the query names. Both parameters may be repeated.
    func detailedMetrics(_ request: APIRequest) async throws -> APIReply {
        let families = request.values(of: "family")
        let vhosts = request.values(of: "vhost")
        var text = try await self.text(
            of: Scrape(families: families, vhosts: vhosts.isEmpty ? nil : Set(vhosts.map(\.exact))))
        // The cluster's metrics cover every virtual host, including those that the user may not access.
        try await unrestricted.addClusterMetrics(families, to: &text)
        return text.reply
    }

    /// Writes the metrics that `scrape` asks for. The node's queues and clients are read only if those metrics need
    /// them.
    private func text(of scrape: Scrape) async throws -> MetricsText {
        var figures = try await ownNode().figures(ofQueues: scrape.readsQueues, ofClients: scrape.readsClients)
        figures.node = addingProcessStatistics(to: [figures.node])[0]
        return scrape.text(of: figures)
    }

    /// Adds the requested metrics about the whole cluster: its vhosts and its exchanges. As in RabbitMQ, the `vhost`
    /// parameter of the query does not filter them.
    private func addClusterMetrics(_ families: [String], to text: inout MetricsText) async throws {
        let prefix = "rabbitmq_cluster_"
        if families.contains("vhost_status") {
            let isServing = try await ownNode().condition().isServing
            let status = Metric<VhostInfo>("vhost_status", "1 if the node serves the vhost") { _ in isServing ? 1 : 0 }
            text.add([status], of: try await endpoint.vhosts(), prefix: prefix) { ["vhost": $0.name] }
        }
        let metrics = try await exchangeMetrics(in: families)
        guard !metrics.isEmpty else { return }
        // The default exchange and internal exchanges are left out.
        let exchanges = try await all(endpoint.exchanges, vhost: nil).filter { !$0.name.isEmpty && $0.internal != true }
        text.add(metrics, of: exchanges, prefix: prefix) {
            ["vhost": $0.vhost, "exchange": $0.name, "type": $0.type ?? ""]
        }
    }

    /// The metrics of exchanges that belong to the requested families.
    private func exchangeMetrics(in families: [String]) async throws -> [Metric<ExchangeInfo>] {
        var metrics: [Metric<ExchangeInfo>] = []
        if families.contains("exchange_bindings") {
            let bindings = try await endpoint.bindings(.all(vhost: nil))
            let bindingsBySource = Dictionary(grouping: bindings) { ObjectID(vhost: $0.vhost, name: $0.source) }
            let counts = bindingsBySource.mapValues { $0.count }
            metrics.append(Metric("exchange_bindings", "Bindings from the exchange") { counts[$0.id] ?? 0 })
        }
        if families.contains("exchange_names") { metrics.append(Metric("exchange_name", "Always 1") { _ in 1 }) }
        return metrics
    }
}

/// Which metrics of a node are asked for.
private struct Scrape {
    /// Whether each metric is summed over all queues or clients, instead of having a line for each of them.
    var isSummed = false
    /// The requested metric families. Nil means all families, plus the metrics that belong to no family.
    var families: [String]?
    /// The virtual hosts of the queues; nil for all.
    var vhosts: Set<ExactName>?

    var readsQueues: Bool {
        wants(MetricFamilies.ofQueues) || wants(MetricFamilies.ofPublishing) || wants(MetricFamilies.ofReplicas)
    }
    var readsClients: Bool {
        wants(MetricFamilies.ofConnections) || wants(MetricFamilies.ofChannels) || wants(MetricFamilies.ofMessages)
    }

    /// Whether any metric of these families is requested.
    private func wants(_ candidates: [MetricFamilies.Family<some Any>]) -> Bool {
        !requestedMetrics(candidates).isEmpty
    }

    /// The metrics of those `candidates` that were requested. A metric that belongs to two families is returned only
    /// once.
    private func requestedMetrics<Subject>(_ candidates: [MetricFamilies.Family<Subject>]) -> [Metric<Subject>] {
        var seenNames: Set<String> = []
        let requestedFamilies = candidates.filter { families?.contains($0.name) ?? true }
        return requestedFamilies.flatMap(\.metrics).filter { seenNames.insert($0.name).inserted }
    }

    /// Writes the requested metrics of the node, its queues, its replicas and its clients.
    func text(of figures: NodeFigures) -> MetricsText {
        var text = MetricsText()
        let isDetailed = families != nil
        let prefix = isDetailed ? "rabbitmq_detailed_" : "rabbitmq_"
        func add<Subject>(
            _ candidates: [MetricFamilies.Family<Subject>], _ subjects: [Subject],
            _ labels: (Subject) -> MetricsText.Labels
        ) {
            if isSummed {
                text.addSums(requestedMetrics(candidates), of: subjects, prefix: prefix)
            } else {
                text.add(requestedMetrics(candidates), of: subjects, prefix: prefix, labels: labels)
            }
        }
        text.add(requestedMetrics(MetricFamilies.ofNode), of: [figures], prefix: prefix) { _ in [:] }
        let queues = figures.queues.filter { vhosts?.contains($0.id.vhost.exact) ?? true }
        add(MetricFamilies.ofQueues, queues) { ["vhost": $0.id.vhost, "queue": $0.id.name] }
        add(MetricFamilies.ofPublishing, queues) { ["queue_vhost": $0.id.vhost, "queue": $0.id.name] }
        let replicas = figures.replicas.filter { vhosts?.contains($0.queue.vhost.exact) ?? true }
        add(MetricFamilies.ofReplicas, replicas) { ["vhost": $0.queue.vhost, "queue": $0.queue.name] }
        // The label "channel" is no mistake: RabbitMQ uses it for a connection's name too.
        add(MetricFamilies.ofConnections, figures.connections) { ["channel": $0.name] }
        add(MetricFamilies.ofChannels, figures.channels) { ["channel": $0.name] }
        // For sums, use the node's lifetime totals. A sum over the open channels would fall when one closes, and
        // Prometheus would take that for a restart.
        let counts =
            isSummed
            ? [("", figures.overview.messageStats)]
            : figures.channels.map { ($0.name, $0.messageStats ?? MessageStats()) }
        add(MetricFamilies.ofMessages, counts) { ["channel": $0.channel] }
        if !isDetailed {
            text.add(MetricFamilies.totals, of: [figures], prefix: prefix) { _ in [:] }
            text.add(MetricFamilies.global, of: [figures], prefix: prefix) { _ in ["protocol": "amqp091"] }
            let drops = [("rabbit_classic_queue", figures.classicDrops), ("rabbit_quorum_queue", figures.quorumDrops)]
            text.add(MetricFamilies.drops, of: drops, prefix: prefix) {
                ["queue_type": $0.queueType, "dead_letter_strategy": "disabled"]
            }
        }
        addVersionsAndNames(of: figures, to: &text)
        return text
    }

    /// Adds RabbitMQ's two info metrics. Their value is always 1, and the information is in their labels.
    private func addVersionsAndNames(of figures: NodeFigures, to text: inout MetricsText) {
        text.add([Metric("build_info", "Versions") { _ in 1 }], of: [figures.overview], prefix: "rabbitmq_") {
            [
                "product_name": $0.productName ?? "", "product_version": $0.productVersion ?? "",
                "rabbitmq_version": $0.rabbitmqVersion ?? "",
            ]
        }
        text.add([Metric("identity_info", "Names") { _ in 1 }], of: [figures.overview], prefix: "rabbitmq_") {
            ["rabbitmq_node": $0.node ?? "", "rabbitmq_cluster": $0.clusterName ?? ""]
        }
    }
}

extension MetricsText {
    fileprivate var reply: APIReply {
        APIReply(status: 200, headers: [.contentType: "text/plain; version=0.0.4; charset=utf-8"], body: bytes)
    }
}
