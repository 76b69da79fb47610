import Management
import Monitor

/// Everything loaded that needs attention: nodes, queues, exchanges and channels, the most serious first.
struct Attention: Hashable, Sendable {
    /// One problem.
    struct Item: Hashable, Sendable {
        /// `!` for a problem, `^` for a queue that grows.
        var sign: String
        var text: String
        var role: ThemeRole
        /// Whether it is a stuck consumer, which comes before everything else.
        var isStuck = false
        /// The object that Enter opens.
        var opens: ObjectRef

        /// Its place in the list. A channel's messages may be lost, so it comes before queues that only wait.
        fileprivate var rank: Int { isStuck ? 0 : role == .critical ? 1 : opens.panel == .channels ? 2 : Self.lastRank }
        fileprivate static let lastRank = 3
    }

    var items: [Item] = []

    init(_ state: ConsoleState) {
        let monitor = state.monitor
        let context = NodeContext(monitor)
        for node in monitor.nodes.value ?? [] {
            let row = NodeRows.row(node, context)
            if row.isProblem { items.append(Item(sign: "!", text: row.words, role: row.role, opens: row.ref)) }
        }
        for missing in monitor.counted?.census.missing ?? []
        where !items.contains(where: { $0.opens == .node(missing.node) }) {
            items.append(Item(sign: "!", text: missing.sentence, role: .warning, opens: .node(missing.node)))
        }
        // All loaded queues, even if their list is filtered.
        let isFiltered = !state.queues.filter.isEmpty || state.queues.problemsOnly
        let rows =
            isFiltered
            ? (monitor.queues.value?.items ?? []).map { QueueRow(listed: $0, monitor) }
            : state.queues.rows.compactMap(\.queueRow)
        for row in rows where row.isProblem {
            let words = RowWords(row)
            let grows = if case .growing? = row.findings.first { true } else { false }
            items.append(
                Item(
                    sign: grows ? "^" : "!", text: words.text, role: words.role, isStuck: row.isStalled,
                    opens: .queue(row.id)))
        }
        for exchange in monitor.exchanges.value?.items ?? [] where ExchangeRows.dropsAll(exchange) {
            let row = ExchangeRows.row(exchange, showsVhost: monitor.showsVhost)
            items.append(Item(sign: "!", text: row.words, role: row.role, opens: row.ref))
        }
        for channel in monitor.channels.value?.items ?? [] {
            // A full prefetch is listed with its queue.
            guard let finding = ChannelRows.finding(channel), finding != .full else { continue }
            let row = ChannelRows.row(channel)
            items.append(Item(sign: "!", text: row.words, role: .warning, opens: row.ref))
        }
        items = (0...Item.lastRank).flatMap { rank in items.filter { $0.rank == rank } }
    }
}

/// How many channels publish with confirms, and how many without.
struct ConfirmSummary: Hashable, Sendable {
    /// Channels that publish with confirms, and those of them whose confirms do not arrive.
    var confirming = 0
    var late = 0
    /// Channels that publish without confirms or transactions, and their publish rate.
    var unsafe = 0
    var unsafeRate = 0.0

    /// Nil while channels are not loaded.
    init?(_ page: Page<ChannelInfo>?) {
        guard let page else { return nil }
        for channel in page.items {
            let rate = channel.messageStats?.publish?.rate ?? 0
            if channel.confirm == true {
                confirming += 1
                if ChannelRows.finding(channel) == .unconfirmed { late += 1 }
            } else if rate > 0, channel.transactional != true {
                unsafe += 1
                unsafeRate += rate
            }
        }
    }

    /// One line.
    var text: String {
        let safe = "confirms: \(confirming == 1 ? "1 channel" : "\(Figures.exact(confirming)) channels"), \(late) late"
        guard unsafe > 0 else { return safe }
        let who =
            unsafe == 1
            ? "1 channel (\(Figures.rate(unsafeRate))/s) publishes"
            : "\(unsafe) channels (\(Figures.rate(unsafeRate))/s) publish"
        return "\(safe) │ \(who) without confirms"
    }
}
