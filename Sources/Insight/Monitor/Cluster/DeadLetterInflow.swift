import WarrenManagementModel
import WarrenTopology

/// The dead letters that other queues send to one queue. They are lost while it is unavailable.
struct DeadLetterInflow: Sendable {
    /// Dead letters are flowing if one has arrived within this many seconds, or if they keep a slower rhythm.
    private static let minPause = 120.0
    /// The dead letters of one routing key are followed to at most this many queues.
    private static let maxTargets = 64
    /// The most queues whose samples are requested at once.
    private static let queuesPerRequest = 40

    let target: QueueID
    /// The queues that do not keep their dead letters until they have arrived.
    let sources: [QueueID]
    /// Nil if the broker's figures do not show it.
    var isFlowing: Bool?

    /// The inflows of those `targets` that have any. `queues` are all queues, with their statistics.
    static func read(
        into targets: [QueueInfo], among queues: [QueueInfo], routing: RoutingTable, at endpoint: any Inspecting
    ) async throws(EndpointError) -> [DeadLetterInflow] {
        let broker = try await endpoint.capabilities()
        var sourcesByTarget: [QueueID: [QueueID]] = [:]
        for queue in queues {
            let rules = QueueRules(queue, on: broker.traits)
            guard let exchange = rules.deadLetterExchange, !rules.keepsDeadLetters else { continue }
            let routes = routing.deadLetterRoutes(
                of: queue.id, exchange: exchange, key: rules.deadLetterKey, limit: maxTargets)
            for name in Set(routes.flatMap(\.route.queues)) {
                sourcesByTarget[QueueID(vhost: queue.vhost, name: name.wrappedValue), default: []].append(queue.id)
            }
        }
        let fedTargets = targets.filter { sourcesByTarget[$0.id] != nil }
        let keepsSamples = broker.has(.keptCounters) && broker.keepsHistory
        let pasts = keepsSamples ? try await pasts(of: fedTargets.map(\.id), at: endpoint) : [:]
        let countsDeadLetters = !broker.has(.omitsArrivingDeadLetters)
        return fedTargets.map { target in
            let isFlowing =
                countsDeadLetters
                ? target.messageStats?.publish?.rate ?? 0 > 0
                : pasts[target.id].map { showsArrivals($0, in: target, on: broker.traits) }
            return DeadLetterInflow(target: target.id, sources: sourcesByTarget[target.id] ?? [], isFlowing: isFlowing)
        }
    }

    private static func pasts(of ids: [QueueID], at endpoint: any Inspecting) async throws(EndpointError)
        -> [QueueID: KeptCounters]
    {
        guard let samples = endpoint as? any Surveying else { return [:] }
        var pasts: [QueueID: KeptCounters] = [:]
        for start in stride(from: 0, to: ids.count, by: queuesPerRequest) {
            let batch = Array(ids.dropFirst(start).prefix(queuesPerRequest))
            for (queue, past) in try await samples.queuesWithPast(batch) { pasts[queue.id] = past }
        }
        return pasts
    }

    /// Whether a queue keeps getting messages that no publisher has sent.
    private static func showsArrivals(_ past: KeptCounters, in queue: QueueInfo, on broker: BrokerTraits) -> Bool {
        let samples = past.balanceSamples
        let surplus = samples.map { $0.held + $0.left - $0.entered }
        // A queue that expires or drops messages does not grow, so any that it holds must be recent.
        let rules = QueueRules(queue, on: broker)
        let isShortLived = rules.messageTTL.map { Double($0) / 1_000 <= Balance.span } ?? false
        let isPushedOut = rules.dropsHead && queue.messages ?? 0 >= rules.maxLength ?? .max
        if isShortLived || isPushedOut { return zip(samples, surplus).contains { $0.from >= -minPause && $1 > 0 } }
        return Loss(times: samples.map(\.from), differences: surplus)?.continues(minPause: minPause) ?? false
    }
}
