import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels

/// The rows of the overview's boxes. They are chosen and sorted when new data arrives, not for each frame.
///
/// Rows are ordered by the magnitude of their mean traffic, and then by name. Exact rates would shuffle them every
/// second.
///
/// A new box is a type that conforms to ``BoxView``, a case of ``DashboardBox``, and a place in ``DashboardLayout``.
struct Dashboard: Sendable {
    /// An exchange with the places to which it routes.
    struct Route: Sendable {
        let exchange: ExchangeInfo
        /// Nil if its bindings are unknown.
        let branches: [Branch]?
    }

    /// One destination of an exchange (a queue or another exchange), with the routing keys that lead to it.
    struct Branch: Sendable {
        let keys: String
        let target: ObjectRef
        /// The messages per second that the target receives in total. No broker reports a rate per binding.
        let rate: Double?
    }

    /// The queues, with their retry and dead-letter queues folded in, and the most important first.
    private(set) var queues: [QueueRow] = [] {
        didSet {
            queueTargets = queues.map { .queue($0.id) }
            let inUse = queues.filter { $0.queue.messages != 0 || $0.queue.consumers != 0 }
            longestName = inUse.widest(\.id.name)
        }
    }
    /// How many queues are folded into the rows of ``queues``.
    private(set) var foldedCount = 0
    private(set) var queueTargets: [ObjectRef] = []
    /// The names of the highest-ranked queues. A name is truncated so that it stays distinct from these.
    var queueNames: [String] { queues.prefix(Self.maxNeighbours).map(\.id.name) }
    /// The width of the longest name among the queues that are in use.
    private(set) var longestName = 0
    /// The rows of the Unacked box. Stalled queues come first, then those nearest to their prefetch limit, and last
    /// those without unacked deliveries.
    private(set) var unacked: [QueueRow] = []
    /// The exchanges that have traffic or bindings: those that reach no queue first, then the busiest.
    private(set) var routes: [Route] = []

    /// The channels that publish or consume.
    private(set) var clients: [ChannelInfo] = []

    /// How many of the latest samples are averaged when rows are ranked.
    private static let meanSamples = 15
    private static let maxNeighbours = 100

    init() {}

    /// Builds the rows from the monitor's data. The `selected` queue always has a row of its own, so that the selection
    /// cannot jump to another queue just before a key press.
    init(_ monitor: MonitorState, queues rows: [QueueRow], selected: QueueID?, _ context: QueueContext) {
        // A retry queue is meant to hold messages, so it is left to the Queues panel unless it has a problem.
        func isListed(_ row: QueueRow) -> Bool {
            row.severityWithFamily > .info || row.id == selected || !row.isRetryQueue
        }
        let foldedRows = QueueFamily.fold(rows, context) { $0.id == selected }
        foldedCount = rows.count - foldedRows.count
        addQueues(foldedRows.filter(isListed))
        addUnacked(rows.filter { $0.mayHoldDeliveries && isListed($0) })
        addClients(monitor)
        addRoutes(monitor, rows, context.problems)
    }

    /// Fills ``queues``. Those in which messages wait come first, so that an empty queue never pushes a backlog out of
    /// the box. Then the most urgent come first, then the busiest, then the fullest.
    private mutating func addQueues(_ rows: [QueueRow]) {
        queues = Self.ordered(rows, name: \.id) { row in
            // Leave out the points for which no rates were requested, or they would count as no traffic.
            let traffic = Self.mean(row.points) { $0.hasOnlyCounts ? nil : max($0.publish ?? 0, $0.deliver ?? 0) }
            let hasDeadLetters = (row.family?.deadLetters.totalReady ?? 0) > 0
            // A queue that is down has no counts, and may hold any number of messages.
            let isTroubledAndNotEmpty = ([row] + (row.family?.members ?? [])).contains {
                $0.queue.messages != 0 && $0.isProblem
            }
            let holdsMessages = row.hasBacklog || hasDeadLetters || isTroubledAndNotEmpty
            return [
                holdsMessages ? 1 : 0, row.urgency, row.hasBacklog ? 1 : 0, Self.magnitude(traffic),
                Self.magnitude(row.queue.messagesReady.map(Double.init)),
            ]
        }
    }

    /// Fills ``unacked``. The ranks are coarse, so that small changes do not reorder the rows.
    private mutating func addUnacked(_ rows: [QueueRow]) {
        unacked = Self.ordered(rows, name: \.id) { row in
            let meanUnacked = Self.mean(row.points) { $0.unacknowledged } ?? 0
            let shareOfPrefetch = row.prefetch.map { min(max(0, meanUnacked) / Double($0), 1) } ?? 0
            let quartersOfPrefetch = Int(shareOfPrefetch * 4)
            let holdsAny = (row.queue.messagesUnacknowledged ?? 0) > 0
            let stalledRank = row.isStalled ? 1 : 0
            let holdingRank = holdsAny ? 1 : 0
            // Halving the magnitude in base 2 gives a rank that rises only when the count quadruples.
            let magnitudeInBase4 = Self.magnitude(meanUnacked) / 2
            return [stalledRank, holdingRank, quartersOfPrefetch, magnitudeInBase4]
        }
    }

    /// Fills ``clients`` with the channels that have published or have consumers, the busiest first.
    private mutating func addClients(_ monitor: MonitorState) {
        let activeChannels = (monitor.channels.value?.items ?? []).filter {
            ($0.messageStats?.publish?.value ?? 0) > 0 || ($0.consumerCount ?? 0) > 0
        }
        clients = Self.ordered(activeChannels, name: \.name) { channel in
            let points = monitor.history.object(.channel(channel.name))
            return [Self.magnitude(Self.mean(points) { ($0.incoming ?? 0) + ($0.outgoing ?? 0) })]
        }
    }

    /// Keeps the queues in the order of an earlier dashboard, so that they do not move while a dialog is open.
    mutating func keepOrder(of old: Dashboard) {
        let currentRows = Dictionary(queues.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
        queues = old.queues.compactMap { currentRows[$0.id] }
        unacked = old.unacked.compactMap { currentRows[$0.id] }
    }

    /// Fills ``routes`` with the exchanges that have traffic or bindings. ``queues`` must be filled first, because the
    /// branches of an exchange follow its order.
    private mutating func addRoutes(_ monitor: MonitorState, _ rows: [QueueRow], _ problems: ShownProblems) {
        let exchanges = monitor.exchanges.value?.items ?? []
        let wiring = monitor.wiring.value
        let (rates, queuePositions) = ratesAndPositions(monitor, rows)
        let defaultExchangeBranches = wiring.map(directBranches) ?? [:]
        /// One branch for each destination, and a last one for the alternate exchange; nil if the bindings are unknown.
        func branches(_ exchange: ExchangeInfo) -> [Branch]? {
            guard !exchange.name.isEmpty else { return defaultExchangeBranches[exchange.vhost.exact] }
            guard let bindings = wiring?.bindings(from: exchange.id) else { return nil }
            let byTarget = Dictionary(grouping: bindings) { binding -> ObjectRef in
                binding.destinationType == .queue ? .queue(binding.destinationID) : .exchange(binding.destinationID)
            }
            let hasKeys = exchange.type != "fanout"
            var branches = byTarget.map { target, bindings in
                let maxShownKeys = 3
                let keys = bindings.prefix(maxShownKeys).map(\.routingKey).filter { hasKeys && !$0.isEmpty }
                return Branch(keys: keys.joined(separator: " "), target: target, rate: rates[target])
            }
            // Use the order of the Queues box. The position is negated because the highest rank comes first.
            branches = Self.ordered(branches, name: \.target.id) { [-(queuePositions[$0.target] ?? queues.count)] }
            if let name = exchange.alternateExchange {
                let target = ObjectRef.exchange(ObjectID(vhost: exchange.vhost, name: name))
                branches.append(Branch(keys: "(else)", target: target, rate: rates[target]))
            }
            return branches
        }
        let allRoutes = exchanges.map { Route(exchange: $0, branches: branches($0)) }
        func traffic(_ route: Route) -> Double {
            Self.mean(monitor.history.object(.exchange(route.exchange.id))) { $0.incoming }
                ?? route.exchange.publishIn?.rate ?? 0
        }
        let routesInUse = allRoutes.filter { traffic($0) > 0 || $0.branches?.isEmpty == false }

        routes = Self.ordered(routesInUse, name: \.exchange.id) { route in
            let problemCount = problems[.exchange(route.exchange.id)].count
            return [problemCount, Self.magnitude(traffic(route))]
        }
    }

    /// The incoming rate of each exchange and bound queue, and the position of each bound queue in ``queues``.
    private func ratesAndPositions(_ monitor: MonitorState, _ rows: [QueueRow]) -> (
        rates: [ObjectRef: Double], queuePositions: [ObjectRef: Int]
    ) {
        let exchanges = monitor.exchanges.value?.items ?? []
        let wiring = monitor.wiring.value
        let targets = Set(wiring?.bindings.values.joined().map(\.destinationID) ?? [])
        var rates: [ObjectRef: Double] = [:]
        var queuePositions: [ObjectRef: Int] = [:]
        for exchange in exchanges { rates[.exchange(exchange.id)] = exchange.publishIn?.rate }
        for row in rows where targets.contains(row.id) { rates[.queue(row.id)] = row.inRate }
        for (position, row) in queues.enumerated() where targets.contains(row.id) {
            queuePositions[.queue(row.id)] = position
        }
        return (rates, queuePositions)
    }

    /// The branches of each vhost's default exchange. They lead to the queues that receive messages although they have
    /// no binding, because those messages can only have come through the default exchange.
    private func directBranches(_ wiring: Wiring) -> [ExactName: [Branch]] {
        guard wiring.hasAllBindings else { return [:] }
        let boundQueueIDs = Set(
            wiring.bindings.values.joined().filter { $0.destinationType == .queue }.map(\.destinationID))
        let unboundActiveQueues = queues.filter {
            !boundQueueIDs.contains($0.id) && (Self.mean($0.points) { $0.publish } ?? 0) > 0
        }
        return Dictionary(grouping: unboundActiveQueues, by: \.id.vhost.exact).mapValues { rows in
            rows.map { Branch(keys: "", target: .queue($0.id), rate: $0.queue.rate(\.publish)) }
        }
    }

    /// Sorts the items by their first rank, the highest first. Ties are broken by the following ranks, and then by
    /// name.
    private static func ordered<Item, Name: Comparable>(
        _ items: [Item], name: (Item) -> Name, ranks: (Item) -> [Int]
    ) -> [Item] {
        let names = items.map(name)
        let ranks = items.map(ranks)
        let sortedIndices = items.indices.sorted { first, second in
            if ranks[first] == ranks[second] { return names[first] < names[second] }
            return ranks[second].lexicographicallyPrecedes(ranks[first])
        }
        return sortedIndices.map { items[$0] }
    }

    /// The mean of a figure over the latest ``meanSamples`` points; nil if none of them has the figure.
    private static func mean<Point>(_ points: Ring<Point>, _ figure: (Point) -> Double?) -> Double? {
        var sum = 0.0
        var count = 0.0
        for point in points.suffix(meanSamples) {
            if let value = figure(point) {
                sum += value
                count += 1
            }
        }
        return count == 0 ? nil : sum / count
    }

    /// A rank that rises by one each time the value roughly doubles. It is 0 for nil or zero, 1 for a value below 1,
    /// 2 for one below 3, 3 for one below 7, and so on.
    private static func magnitude(_ value: Double?) -> Int {
        guard let value, value.isFinite, value > 0 else { return 0 }
        // Adding 1 keeps the exponent of a fraction from being negative.
        let doublings = Int((value + 1).exponent)
        let lowestRankAboveZero = 1
        return lowestRankAboveZero + doublings
    }
}

extension QueueRow {
    /// 0 without a problem, and up to 3 for a critical one.
    fileprivate var urgency: Int {
        if severityWithFamily == .critical { return 3 }
        if isStalled || overflows { return 2 }
        return severityWithFamily > .info ? 1 : 0
    }

    /// Whether it has unacknowledged deliveries, or consumers that can hold some.
    fileprivate var mayHoldDeliveries: Bool {
        if (queue.messagesUnacknowledged ?? 0) > 0 { return true }
        // The limit is nil if it is unknown or there are no consumers, and 0 if none can hold a delivery.
        return unackedLimit != nil && unackedLimit != .messages(0)
    }

    /// Whether messages wait in the queue. A few that only the latest sample shows are just passing through, and would
    /// shuffle the rows. A stream keeps its messages after they are read.
    fileprivate var hasBacklog: Bool {
        guard let ready = queue.messagesReady, ready > 0, queue.type != .stream else { return false }
        let maxPassingMessages = 10
        return ready > maxPassingMessages || points.suffix(2).allSatisfy { $0.ready != 0 }
    }

    /// How many deliveries its consumers may hold together; nil if that is unknown or unlimited.
    var prefetch: Int? { if case .messages(let limit)? = unackedLimit, limit > 0 { limit } else { nil } }
}
