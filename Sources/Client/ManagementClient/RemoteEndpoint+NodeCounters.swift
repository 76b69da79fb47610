import Synchronization
package import WarrenManagementModel

extension RemoteEndpoint: NodeCounting {
    /// Reads `/metrics` of every node. If the nodes count by exchange, it also reads those counts before and after
    /// that, because no single request has both.
    package func nodeCounters() async -> [NodeCounters] {
        guard let overview = recent.withLock({ $0.metricsOverview }), !countersScraper.addresses.isOff else {
            return []
        }
        let broker = EndpointCapabilities(remote: overview).traits
        let before = broker.has(.metricsByQueue) ? await scrapeCounters([.exchanges], overview) : []
        // Do not wait a second time for nodes that cannot be reached.
        if broker.has(.metricsByQueue), before.isEmpty { return [] }
        let totals = await scrapeCounters([], overview)
        let after = before.isEmpty ? [] : await scrapeCounters([.exchanges], overview)
        return totals.compactMap { metrics in
            guard var counters = NodeCounters(metrics, on: broker) else { return nil }
            if let first = before.first(where: { $0.node == metrics.node }),
                let second = after.first(where: { $0.node == metrics.node })
            {
                counters.exchanges = NodeCounters.Exchanges(before: first, after: second)
                counters.replyTime += (first.replyTime + second.replyTime) / .seconds(1)
            }
            return counters
        }
    }

    /// The metrics of the nodes that answer. All vhosts are kept, because the nodes' totals include all of them.
    private func scrapeCounters(_ families: [Series.Family], _ overview: Overview) async -> [NodeMetrics] {
        (try? await countersScraper.scrape(families, overview, vhosts: nil))?.nodes ?? []
    }
}
