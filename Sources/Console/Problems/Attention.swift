import ManagementModel
import Monitor

/// The problems of the loaded nodes, queues, exchanges and channels, the most serious first. One cause is one item.
struct Attention: Sendable {
    /// One problem.
    struct Item: Hashable, Sendable {
        /// The object that has the problem.
        var opens: ObjectRef
        var name: String
        /// What is wrong, short enough for a line of 80 columns.
        var brief: String
        /// What is wrong and why, in whole sentences that begin with the name.
        var text: String
        var role: ThemeRole
        /// A sentence more than ``brief``, for a wide screen.
        var advice = ""
        /// The actions that mend the problem, the best first.
        var remedies: [Action] = []
        /// Whether messages are dropped, which comes before everything else.
        var isLoss = false
        /// Whether a consumer is stuck or publishes are refused, which comes next.
        var isStuck = false
        /// Whether a queue grows towards its limit.
        var isGrowth = false
        /// How long the problem has lasted, if its own figures tell.
        var lasted: Duration?
        /// Whether dead letters wait in a queue, so that a move sends them back.
        var hasDeadLetters = false

        /// Tells two problems of one object apart.
        var kind: String { isLoss ? "loss" : isStuck ? "stuck" : isGrowth ? "growth" : role.rawValue }

        /// Its place in the list. A channel's messages may be lost, so it comes before queues that only wait.
        fileprivate var rank: Int {
            isLoss ? 0 : isStuck ? 1 : role == .critical ? 2 : opens.panel == .channels ? 3 : Self.lastRank
        }
        fileprivate static let lastRank = 4
    }

    /// The loaded queues and their own problems, which change only with the lists.
    struct Queues: Sendable {
        private(set) var rows: [QueueRow] = []
        fileprivate var items: [Item] = []

        init() {}

        init(_ state: ConsoleState) {
            rows = state.loadedQueues
            let targets = rows.contains(where: \.lacksConsumer) ? state.monitor.deadLetterQueues(of: rows) : []
            for row in rows where row.isProblem {
                if let worst = row.findings.first {
                    items.append(Item(row, worst, getsDeadLetters: targets.contains(row.id)))
                }
            }
        }
    }

    private(set) var queues = Queues()
    private(set) var items: [Item] = []
    /// The objects of the items.
    private(set) var targets: [ObjectRef] = []
    /// The objects that have a problem but no item, because the item of a node, a queue or an exchange tells its cause.
    private(set) var explained: Set<ObjectRef> = []
    /// Whether the broker's totals count dropped messages that no polled list explains yet.
    private(set) var hasUnexplainedLoss = false

    init() {}

    init(_ state: ConsoleState) { self.init(state.monitor, queues: Queues(state)) }

    init(_ monitor: MonitorState, queues loaded: Queues) {
        self.queues = loaded
        let queues = loaded.rows
        let exchanges = monitor.recent(monitor.exchanges)?.items
        let channels = monitor.recent(monitor.channels)?.items
        let outages = addNodes(monitor, queues: queues)
        explained = Set(outages.map(ObjectRef.queue))
        items += outages.isEmpty ? loaded.items : loaded.items.filter { !outages.contains($0.opens.id) }
        let isExplained = addExchanges(exchanges ?? [], publishers: channels ?? [], monitor)
        let isClusterAtFault = items.contains { $0.opens.panel == .nodes && $0.role == .critical }
        let isQueueAtFault = !outages.isEmpty || queues.contains { $0.isRefusing || $0.isDown }
        for channel in channels ?? [] {
            switch ChannelRows.finding(channel) {
            case .unconfirmed? where !isClusterAtFault && !queues.contains(where: \.isDown):
                add(channel, "waits for \(Figures.count(channel.messagesUnconfirmed)) confirms, and none arrives")
            case .refused? where !isQueueAtFault:
                add(channel, "~\(Figures.rate(channel.refusedRate))/s of its publishes are refused", isStuck: true)
            case .unroutable? where !isExplained:
                let isLoss = (channel.messageStats?.dropUnroutable?.rate ?? 0) > 0
                add(channel, Self.unroutable(channel.unroutableRate, from: nil, isLoss: isLoss), isLoss: isLoss)
            case .unconfirmed?, .refused?, .unroutable?: explained.insert(ChannelRows.row(channel).ref)
            default: break
            }
        }
        items = (0...Item.lastRank).flatMap { rank in items.filter { $0.rank == rank } }
        targets = items.map(\.opens)
        hasUnexplainedLoss =
            exchanges == nil && !items.contains { $0.opens.panel == .channels && $0.isLoss }
            && monitor.wantedQueues.vhost == nil
            && (monitor.overview.value?.messageStats.dropUnroutable?.rate ?? 0) > 0
    }

    /// Adds the nodes. Returns the queues that are down because of them.
    private mutating func addNodes(_ monitor: MonitorState, queues: [QueueRow]) -> Set<QueueID> {
        let context = NodeContext(monitor)
        var outages: Set<QueueID> = []
        for node in monitor.nodes.value ?? [] {
            let row = NodeRows.row(node, context)
            guard row.isProblem else { continue }
            var brief = Self.brief(node, context)
            if context.state(of: node)?.isServing == false {
                let hit = queues.filter {
                    $0.isDown && ($0.queue.node == node.name || $0.queue.members?.contains(node.name) == true)
                }
                outages.formUnion(hit.map(\.id))
                if let first = hit.first {
                    brief += "; \(hit.count == 1 ? "\(first.id.name) is" : "\(hit.count) queues are") unavailable"
                }
            }
            let isRepairable = context.state(of: node) != .running || context.faultyLinks(of: node.name)?.first != nil
            items.append(
                Item(
                    opens: row.ref, name: node.name, brief: brief, text: row.words, role: row.role,
                    remedies: isRepairable ? [.restartNode] : []))
        }
        for missing in monitor.counted?.counts.missing ?? []
        where !items.contains(where: { $0.opens == .node(missing.node) }) {
            items.append(
                Item(
                    opens: .node(missing.node), name: missing.node, brief: "gives no metrics (\(missing.reason))",
                    text: missing.sentence, role: .warning))
        }
        return outages
    }

    private static func brief(_ node: NodeInfo, _ context: NodeContext) -> String {
        switch context.state(of: node) {
        case .minority?: return "cut off from the majority"
        case .cutOff?: return "cut off from the majority: a partition"
        case .stopped?: return "stopped on purpose"
        case let state? where !state.isServing && state != .draining: return state.rawValue
        default: break
        }
        if let links = context.faultyLinks(of: node.name), !links.isEmpty {
            return "faulty links: " + links.joined(separator: ", ")
        }
        return switch NodeRows.alarms(node).first {
        case nil: "in maintenance: takes no clients"
        case "partition": "cannot reach " + node.partitions.joined(separator: ", ")
        case let alarm?: "\(alarm) alarm: all publishers are blocked"
        }
    }

    /// Adds the exchanges from which no message reaches a queue. Returns whether they explain the unroutable messages
    /// of the channels. The lists do not say which channel publishes to which exchange, so the rates are compared.
    private mutating func addExchanges(
        _ exchanges: [ExchangeInfo], publishers channels: [ChannelInfo], _ monitor: MonitorState
    ) -> Bool {
        let dropping = exchanges.filter(ExchangeRows.dropsAll)
        let publishers = channels.filter { ($0.unroutableRate ?? 0) > 0 }
        let published = dropping.reduce(0) { $0 + ($1.publishIn?.rate ?? 0) }
        let unroutable = publishers.reduce(0) { $0 + ($1.unroutableRate ?? 0) }
        // The rates are sampled at different moments, so they never add up exactly.
        let isExplained = !dropping.isEmpty && unroutable <= published * 1.5 + 1
        let clients = Set(publishers.map { $0.connectionDetails?.clientTitle ?? $0.title })
        let client = isExplained && dropping.count == 1 && clients.count == 1 ? clients.first : nil
        let totals = monitor.overview.value?.messageStats
        let stats = isExplained && !publishers.isEmpty ? publishers.map(\.messageStats) : [totals]
        let isReturned = stats.allSatisfy { ($0?.dropUnroutable?.rate ?? 0) == 0 && ($0?.unroutableRate ?? 0) > 0 }
        for exchange in dropping {
            let row = ExchangeRows.row(exchange, showsVhost: monitor.showsVhost)
            items.append(
                Item(
                    opens: row.ref, name: row.ref.name,
                    brief: Self.unroutable(exchange.publishIn?.rate, from: client, isLoss: !isReturned),
                    text: row.words, role: isReturned ? .warning : .critical, remedies: [.bind], isLoss: !isReturned))
        }
        return isExplained
    }

    private static func unroutable(_ rate: Double?, from client: String?, isLoss: Bool) -> String {
        "\(isLoss ? "drops" : "returns") \(Figures.rate(rate))/s\(client.map { " from \($0)" } ?? ""): no queue"
    }

    private mutating func add(_ channel: ChannelInfo, _ brief: String, isLoss: Bool = false, isStuck: Bool = false) {
        let row = ChannelRows.row(channel)
        items.append(
            Item(
                opens: row.ref, name: channel.title, brief: brief, text: row.words,
                role: isLoss ? .critical : .warning, isLoss: isLoss, isStuck: isStuck))
    }
}

extension Attention.Item {
    /// The problem of a queue, by its worst finding.
    fileprivate init(_ row: QueueRow, _ finding: QueueFinding, getsDeadLetters: Bool) {
        let words = RowWords(row)
        // The first two findings of a queue that drops or refuses messages are the effect and its cause.
        let text = [words.text, row.isLosing || row.isRefusing ? words.more : nil].compactMap { $0 }.joined(
            separator: " ")
        self.init(
            opens: .queue(row.id), name: row.id.name, brief: String(words.text.dropFirst(row.id.name.count + 2)),
            text: text, role: words.role, isLoss: row.isLosing, isStuck: row.isStalled || row.isRefusing)
        switch finding {
        case .down(let state): brief = state == "minority" ? "unavailable: in a minority" : "unavailable: \(state)"
        case .discards(let discard):
            (brief, advice) = (discard.brief, discard.remark)
            if case .full = discard.cause { remedies = [.move, .purgeQueue] }
        case .stalled(let unacked, let limit, let consumer, let quiet):
            let held = Figures.count(unacked) + (limit.map { " of \(Figures.count($0))" } ?? "")
            brief = consumer.map { "\($0) holds \(held) and does not ack" } ?? "consumers hold \(held) and do not ack"
            (remedies, lasted) = ([.closeConnection], quiet)
            advice = "Closing the connection requeues them."
        case .noConsumer(let ready):
            let waiting = getsDeadLetters ? ready.counting("dead letter") : "\(Figures.exact(ready)) ready"
            (brief, remedies, hasDeadLetters) = (waiting + " and no consumer", [.move, .browse], getsDeadLetters)
        case .deadLetters(let count, let target): brief = "\(Figures.exact(count)) dead letters wait for \(target)"
        case .collectsLog: (brief, remedies) = ("collects the log without a limit", [.purgeQueue])
        case .growing(let perSecond, _, let fullIn, _):
            (brief, remedies) = ("grows by \(Figures.rate(perSecond))/s; full in \(Figures.age(fullIn))", [.move])
            isGrowth = true
        case .lagging, .retrying, .delays, .sleeps, .draining, .mirrored: break
        }
        // A stuck consumer fills its queue. That is one cause, so the line has both.
        guard let overflow = row.discard?.overflow else { return }
        for case .stalled(_, _, let consumer, let quiet) in row.findings {
            brief = (consumer.map { "\($0) does not ack" } ?? "no consumer acks") + "; " + overflow
            (remedies, lasted) = ([.closeConnection, .move], quiet)
            advice = "Closing the connection requeues its deliveries."
        }
    }
}

extension Discard {
    /// The last of its sentences, which says where the messages go.
    fileprivate var remark: String { sentence.split(separator: ". ", maxSplits: 1).last.map { String($0) } ?? "" }

    /// What a full queue does with publishes now: "full: refuses ~100/s". Nil if it loses none.
    fileprivate var overflow: String? {
        guard case .full = cause, isLoss || isRefusal else { return nil }
        return "full: \(isLoss ? "drops" : "refuses") ~\(Figures.rate(perSecond))/s"
    }

    /// The sentence in few words. No broker counts these messages, so "~" marks the rate as derived.
    fileprivate var brief: String {
        let rate = perSecond.map { ", ~\(Figures.rate($0))/s" } ?? ""
        guard case .full(let limit) = cause else { return "messages expire and are dropped" + rate }
        let (now, next) =
            switch fate {
            case .dropped: ("drops its oldest", "will drop its oldest")
            case .deadLettered: ("dead-letters", "will dead-letter")
            case .refused: ("refuses publishes", "will refuse publishes")
            }
        return "full at \(limit): " + (perSecond == nil ? next : now + rate)
    }
}

extension QueueRow {
    /// Whether its state says that it does not serve clients.
    var isDown: Bool { findings.contains { if case .down = $0 { true } else { false } } }
}

extension MonitorState {
    /// The answer for a list that only some panels poll; nil if the broker's totals are much newer.
    func recent<Value>(_ sample: Sample<Value>) -> Value? {
        guard let (listed, counted) = both(sample.sampledAt, overview.sampledAt) else { return sample.value }
        return counted - listed <= max(sample.interval, .seconds(5)) * 2 ? sample.value : nil
    }

    /// Whether the broker has left queues out because of a filter, so that their problems are unknown.
    var hidesQueues: Bool {
        queues.value.map { $0.filteredCount < $0.totalCount } == true && !listedQueues.nameFilter.isEmpty
    }

    /// Whether all queues have been looked at, so that no queue can have an unseen problem.
    var hasCheckedAllQueues: Bool {
        guard let page = queues.value else { return false }
        return counted == nil && page.itemCount >= page.totalCount
    }
}

extension ConsoleState {
    /// All loaded queues with their findings, even if their list is filtered.
    fileprivate var loadedQueues: [QueueRow] {
        let (listed, unlisted) = (queues.loaded.compactMap(\.queueRow), monitor.counted?.offPage ?? [])
        let (wiring, context) = (monitor[.wiring].value, QueueContext(self))
        return (listed + unlisted.map { QueueRow(listed: $0, context) }).map { row in
            guard row.queue.consumers != 0, row.queue.consumerDetails == nil,
                let consumers = wiring?.consumers(of: row.queue)
            else { return row }
            var queue = row.queue
            queue.consumerDetails = consumers
            return QueueRow(listed: queue, context)
        }
    }
}
