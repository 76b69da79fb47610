import WarrenManagementModel
import WarrenTopology

/// The dead letters that other queues send to one queue. They are lost while it is unavailable.
struct DeadLetterInflow: Sendable {
    /// Dead letters are flowing if one has arrived within this many seconds, or if they keep a slower rhythm.
    private static let minPause = 120.0
    /// From this share of its limit in bytes, a queue counts as full.
    private static let fullShare = 0.9
    let target: QueueID
    /// The queues that do not keep their dead letters until they have arrived.
    let sources: [QueueID]
    /// Nil if the broker's figures do not show it.
    var isFlowing: Bool?

    /// The inflows of those `targets` that have any. `queues` are all queues, with their statistics.
    static func read(
        into targets: [QueueInfo], among queues: [QueueInfo], in view: BrokerView, at endpoint: any Inspecting
    ) async throws(EndpointError) -> [DeadLetterInflow] {
        let broker = view.broker
        var sourcesByTarget: [QueueID: [QueueID]] = [:]
        for queue in queues {
            guard let source = view[queue.id], !source.rules.keepsDeadLetters else { continue }
            let routes = source.deadLetterRoutes
            let mayReachAnyQueue = routes.contains { $0.queues == nil }
            let reached =
                mayReachAnyQueue
                ? targets.map(\.id).filter { $0.vhost.exact == queue.vhost.exact && $0 != queue.id }
                : routes.flatMap { $0.queueIDs(in: queue.vhost) }
            for id in Set(reached) { sourcesByTarget[id, default: []].append(queue.id) }
        }
        let fedTargets = targets.filter { sourcesByTarget[$0.id] != nil }
        let pasts = try await endpoint.reader.samples(of: fedTargets.map(\.id)).mapValues(\.past)
        let countsDeadLetters = !broker.has(.omitsArrivingDeadLetters)
        return fedTargets.map { target in
            let isFlowing =
                countsDeadLetters
                ? target.messageStats?.publish?.rate ?? 0 > 0
                : pasts[target.id].flatMap { showsArrivals($0, in: target, on: broker.traits) }
            return DeadLetterInflow(target: target.id, sources: sourcesByTarget[target.id] ?? [], isFlowing: isFlowing)
        }
    }

    /// Whether a queue keeps getting messages that no publisher has sent; nil if its samples cannot show that.
    static func showsArrivals(_ past: KeptCounters, in queue: QueueInfo, on broker: BrokerTraits) -> Bool? {
        let samples = past.balanceSamples
        guard samples.count > 1 else { return queue.messages == 0 ? false : nil }
        let surplus = samples.map { $0.held + $0.left - $0.entered }
        let recentSurplus = zip(samples, surplus).filter { $0.0.from >= -minPause }.map(\.1)
        // A queue with a short TTL does not grow, so any message that it holds must be recent.
        let rules = QueueRules(queue, on: broker)
        if let ttl = rules.messageTTL, Double(ttl) / 1_000 <= Balance.span { return recentSurplus.contains { $0 > 0 } }
        // Without clients the figures have no noise, so each rise counts, even if old messages expire as fast.
        let hasClients = Set(samples.map { $0.entered + $0.left }).count > 1
        if !hasClients, zip(recentSurplus, recentSurplus.dropFirst()).contains(where: <) { return true }
        if Loss(times: samples.map(\.from), differences: surplus)?.continues(minPause: minPause) == true { return true }
        return rules.dropsHead && isNearLimit(queue, rules) ? nil : false
    }

    /// Whether a new message may push an old one out, so that the queue's length does not change.
    private static func isNearLimit(_ queue: QueueInfo, _ rules: QueueRules) -> Bool {
        if let limit = rules.maxLength, queue.messages ?? 0 >= limit { return true }
        guard let limit = rules.maxBytes else { return false }
        return Double(queue.messageBytes ?? limit) >= fullShare * Double(limit)
    }
}
