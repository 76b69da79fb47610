import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels

/// On a broker with many queues, chooses those that the overview reads in full: the fullest, those with the most
/// unacked messages, and the busiest.
///
/// The message counts that are polled for all queues include no rates, so only the broker can rank by rate. RabbitMQ
/// collects the statistics of every queue to do so. The ranking is therefore requested rarely, and only the queues'
/// names are kept.
struct QueueRanking: Sendable {
    /// How many of the busiest queues are requested.
    static let busiestCount = 20
    private static let minInterval: Duration = .seconds(120)
    /// The pause before the next request is at least this many times as long as the broker took to answer the last one.
    private static let replyTimeFactor = 100

    private var fullest: [QueueID] = []
    /// The time of the poll that ``fullest`` is based on.
    private var countedAt: Duration?
    private var busiest: [QueueID] = []
    private var vhost: String?
    /// When the pending request was sent; nil if none is pending.
    private var askedAt: Duration?
    /// The earliest time for the next request.
    private var dueAt = Duration.zero
    /// When the broker last ranked by rate; nil if it has not.
    private(set) var rankedAt: Duration?

    /// The queues whose statistics should be requested even if they are not on the screen.
    var candidates: [QueueID] { busiest + fullest }

    /// Updates the ranking by message counts, and returns a request to rank by rate if one is due.
    mutating func update(_ monitor: MonitorState, at now: Duration) -> [PanelEffect] {
        if vhost != monitor.wantedQueues.vhost {
            self = QueueRanking()
            vhost = monitor.wantedQueues.vhost
        }
        // `counted` is nil if the broker has few enough queues to list them all. No ranking is needed then.
        guard let counted = monitor.counted else { return [] }
        if countedAt != monitor.queues.sampledAt {
            countedAt = monitor.queues.sampledAt
            fullest = counted.fullest
        }
        let isDue = askedAt == nil && now >= dueAt
        let isPolling = monitor.status == .live && !monitor.isPaused
        let hasPublishes = (monitor.overview.value?.messageStats.publish?.rate ?? 0) > 0
        guard isDue, isPolling, hasPublishes else { return [] }
        askedAt = now
        return [.request(RankByRate(vhost: vhost))]
    }

    /// Stores the broker's ranking by rate. `queues` is nil if the broker could not sort; the Queues box then says that
    /// the rates are not ranked.
    mutating func receive(_ queues: [QueueID]?, vhost: String?, at now: Duration) {
        // Ignore an answer to a request that was sent before the user switched to another vhost.
        guard vhost == self.vhost, let askedAt else { return }
        self.askedAt = nil
        // The longer the ranking has kept the broker busy, the later it is requested again.
        let replyTime = now - askedAt
        dueAt = now + max(Self.minInterval, replyTime * Self.replyTimeFactor)
        if let queues {
            busiest = queues
            rankedAt = now
        }
    }
}

/// Asks for the queues with the most publishes.
struct RankByRate: PanelRequest {
    let vhost: String?

    func send(_ context: BrokerServices) {
        Task {
            let queues = await busiest(at: context.endpoint)
            context.post([
                OverviewPanel.update { overview, state in
                    overview.ranking.receive(queues, vhost: vhost, at: state.now)
                    return []
                }
            ])
        }
    }

    /// The queues with the highest publish rates, without idle ones; nil if the request fails or the broker cannot
    /// sort.
    private func busiest(at endpoint: any Inspecting) async -> [QueueID]? {
        let request = QueuePageRequest(
            pageSize: QueueRanking.busiestCount, sort: .publishRate, descending: true, vhost: vhost)
        guard let page = try? await endpoint.queues(request), !page.isUnsorted else { return nil }
        return page.items.filter { ($0.rate(\.publish) ?? 0) > 0 }.map(\.id)
    }
}
