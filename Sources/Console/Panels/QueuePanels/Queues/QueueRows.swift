import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// A column of the queue list. Its `plain` form needs only a `QueueInfo`, so that the monitor can filter 100,000 queues
/// without building their rows.
private struct QueueColumn {
    let plain: Column<QueueInfo>
    /// The field by which the broker sorts the column.
    let sortField: QueueSortField?
    /// The key by which the console sorts a column that is computed from the queue's history; nil for other columns.
    let historySort: QueueHistorySort?
    /// The column as the list shows it: `plain`, plus the warning marks and colours for the queue's problems.
    let shown: Column<QueueRow>

    /// A column that needs only what the broker reports. `decorate` adds what the list shows beyond that, such as
    /// warning marks.
    init(
        _ plain: Column<QueueInfo>, by sortField: QueueSortField? = nil,
        _ decorate: (Column<QueueRow>) -> Column<QueueRow> = { $0 }
    ) {
        self.plain = plain
        self.sortField = sortField
        historySort = nil
        shown = decorate(plain.reading { $0.queue })
    }

    /// A column that needs the queue's history, so that neither the broker nor the monitor can sort or filter by it.
    init(ofRow shown: Column<QueueRow>, by historySort: QueueHistorySort? = nil) {
        // The value cannot be derived from a `QueueInfo`, so `plain` is a hidden column without a value.
        plain = .searched { _ in nil }
        sortField = nil
        self.historySort = historySort
        self.shown = shown
    }
}

/// Queues as rows of a list.
enum QueueRows {
    /// The screen width from which the extra columns are shown.
    private static let wide = 100

    private static let all: [QueueColumn] = [
        .init(
            .name("NAME", 10, "the queue's name") { $0.name }
                .field("name", "the queue's full name").searched.wider((70, 16)).keptWhole, by: .name),
        .init(.field("vhost", "the vhost it is in", text: { $0.vhost })),
        // Lets a filter's text match the vhost of a plain `QueueInfo`. Rows get such a column from `Listing` instead.
        .init(.searched { $0.vhost }) { _ in .searched { _ in nil } },
        .init(
            .text("TYPE", 8, 7, "classic, mirrored (classic with mirrors), quorum, stream or MQTT (QoS 0)") {
                $0.type?.rawValue
            }
            .field("type", "classic, quorum or stream").searched.styled(.dim), by: .type
        ) { $0.written(\.typeWord) },
        .init(
            .text("STATE", 8, 1, "the queue's state, unless it is running or idle: flow, down, minority …") { $0.state }
                .field("state", "running, idle, flow, down, minority …")
                .styled(.critical) { !$0.isServing }, by: .state
        ) { $0.written { [nil, "running", "idle"].contains($0.queue.state) ? "" : $0.queue.state }.hiddenIfEmpty },
        .init(
            .count("READY", 6, 0, "messages waiting for a consumer") { $0.messagesReady }.field("ready").dimmedIfZero,
            by: .messagesReady
        ) {
            $0.written { $0.readyText + ($0.overflows && !$0.isPurgePending ? "!" : "") }
                .styled { $0.overflows ? $0.severity.role : nil }.styled(.stale, if: \.isPurgePending)
        },
        .init(ofRow: .folded("RETRY", priority: 6, "messages in its retry queues", \.family?.retries).id("retry")),
        .init(
            ofRow: .folded("DEAD", priority: 0, "messages in its dead-letter queues", \.family?.deadLetters)
                .id("dead")),
        .init(
            ofRow: .number("TREND", 10, 6, "ready messages over the last minute, each queue on its own scale") { row in
                // A trend is sorted by its size relative to the backlog.
                row.outlook.netRate.map { $0 / Double(max(1, row.queue.messagesReady ?? 0)) }
            }.aligned(right: false).wider((160, 16)).written { _ in "" }.styled {
                $0.isProblem ? $0.severity.role : .depth
            }.trends { $0.trend(endingAt: $0.seenAt)($1) }.id("trend"), by: .trend),
        .init(
            ofRow: .age("AGE", 6, 2, "how long its oldest message has waited; ≥ if it may be much longer", \.ageSeconds)
                .written(\.ageText).styled(.warning, if: \.waitsTooLong).upTo(\.maxAgeSeconds).field("age"),
            by: .age),
        .init(ofRow: .field("net", "change in ready messages over the last minute", count: \.outlook.netPerMinute)),
        .init(
            ofRow: .number("FORECAST", 12, 5, "when it will be full or empty if the trend continues", \.outlook.urgency)
                .aligned(right: false).written(\.outlook.text).styled(\.outlookRole).id("outlook").plainTitle(
                    "OUTLOOK"), by: .outlook),
        .init(
            .count(
                "UNACK", unackedWidth, 0,
                "unacknowledged deliveries / prefetch limit of all consumers; ! if they are stuck"
            ) { $0.messagesUnacknowledged }.field("unacked", "deliveries not acknowledged").dimmedIfZero,
            by: .messagesUnacknowledged
        ) {
            $0.written { fittedToUnackedColumn($0.unackedText + ($0.isStalled ? "!" : "")) }
                .styled(.warning, if: \.isStalled)
        },
        .init(
            .number("IN/s", 5, 1, "messages published into it per second; – if not reported") {
                $0.rate(\.publish)
            }.field("in")
                .dimmedIfZero, by: .publishRate
        ) { $0.written { Figures.rate($0.inRate) } },
        .init(
            .number("OUT/s", 6, 1, "messages delivered per second; – if not reported") { $0.rate(\.deliverGet) }
                .field("deliver")
                .dimmedIfZero, by: .deliverRate
        ) { $0.written { Figures.rate($0.outRate) } },
        .init(
            .number("ACK/s", 6, 8, "acknowledgements per second") { $0.rate(\.ack) }.field("ack").minTableWidth(90)
                .dimmedIfZero,
            by: .ackRate
        ) { $0.written { Figures.rate($0.ackRate) } },
        .init(
            .count("CONS", 5, 1, "consumers attached; ! if messages are ready and there is no consumer") {
                $0.consumers
            }
            .field("consumers", "consumers attached").dimmedIfZero, by: .consumers
        ) {
            $0.written { Figures.count($0.queue.consumers) + ($0.lacksConsumer ? "!" : "") }
                .styled(.warning, if: \.lacksConsumer)
        },
        .init(
            .count("TOTAL", 6, 8, "total of ready, unacknowledged and held") { $0.messages }.minTableWidth(wide)
                .dimmedIfZero
                .field("total", "all messages: ready, unacknowledged, delayed, dead letters"), by: .messages),
        .init(
            .count("HELD", 5, 9, "messages that a quorum queue delays or keeps as dead letters", \.heldBack)
                .minTableWidth(140)
                .field("held", "delayed messages and dead letters together")
                .written { $0.heldBack > 0 ? Figures.count($0.heldBack) : "" }.hiddenIfEmpty),
        .init(
            .field("delayed", "messages that are scheduled, or wait for a delayed retry", count: { $0.messagesDelayed })
        ),
        .init(.field("returned", "ready messages that were delivered before", count: { $0.messagesReturned })),
        .init(
            .field(
                "dead-letters", "dead letters that their target has not confirmed", count: { $0.messagesDeadLettered })),
        .init(.field("members-down", "members of a quorum queue or stream that are down", count: \.membersDown)),
        .init(
            .bytes("BYTES", 6, 10, "size of the message bodies") { $0.messageBytes }.field("bytes").minTableWidth(wide)
                .dimmedIfZero),
        .init(
            .bytes("MEM", 6, 9, "memory of the queue's process") { $0.memory }.field("memory").minTableWidth(wide)
                .styled(.dim) { $0.memory == nil }, by: .memory),
        .init(
            .text("NODE", 16, 11, "the node that stores or leads the queue") { $0.leader ?? $0.node }.field("node")
                .minTableWidth(wide).styled(.dim), by: .node),
        .init(
            .text("POLICY", 12, 12, "the policy that applies") { $0.policy }.field("policy").minTableWidth(wide).styled(
                .dim)),
        .init(
            .picture("UTIL", 5, 13, "consumer utilisation: the share of time the queue could deliver immediately")
                .aligned(right: true).minTableWidth(wide).styled(.dim) { $0.consumerUtilisation == nil }
                .written { $0.consumerUtilisation.map { Figures.percent(min($0, 1)) + "%" } }.id("utilisation")),
        .init(
            ofRow: .field(
                "unused", "true if it is empty, has no consumer or traffic, and has no part in retries or dead letters",
                flag: { row in row.use.map { $0 != .used } })),
        .init(.field("durable", "whether it survives a restart", flag: { $0.durable })),
        .init(.field("auto-delete", "whether it is deleted when its last consumer leaves", flag: { $0.autoDelete })),
        .init(.field("exclusive", "whether it belongs to one connection", flag: { $0.exclusive })),
    ]

    static let columns = all.map(\.shown)

    /// The columns for queues as the broker reports them.
    static let plainColumns = all.map(\.plain)

    /// The field by which the broker sorts each column that is shown.
    static let sortFields = all.filter(\.shown.isShown).map(\.sortField)
    /// The key by which the console sorts each column that is shown.
    static let historySorts = all.filter(\.shown.isShown).map(\.historySort)

    static func rows(_ queues: [QueueInfo], _ state: any PanelContext) -> [Row<QueueRow>] {
        let selectedID = state.monitor.queue.value?.id
        let consumers = state.monitor.queue.value?.consumerDetails
        let context = QueueContext(state)
        // The vhost is also shown whenever the queues belong to more than one.
        let showsVhost = state.monitor.showsVhost || queues.contains { $0.vhost.exact != queues[0].vhost.exact }
        let rows = queues.map { queue in
            var queue = queue
            // The broker's list has no consumers, so add those that were fetched separately for the selected queue.
            if let consumers, queue.id == selectedID { queue.consumerDetails = consumers }
            return QueueRow(queue, context)
        }
        // A row has no description, because the listing makes one for the selected queue only.
        return rows.map { row in
            let severity = row.severity
            return Row(
                .queue(row.id), row, showsVhost: showsVhost, role: severity > .info ? severity.role : .dim,
                isUrgent: severity == .critical || row.isStalled || row.overflows)
        }
    }

    // MARK: Cells

    private static let unackedWidth = 8

    /// Shortens a text of the form "count/limit" to the count alone if it is too wide for the UNACK column. A trailing
    /// "!", which marks a stalled queue, is kept.
    private static func fittedToUnackedColumn(_ text: String) -> String {
        // A text is never wider than its number of bytes, and counting those is cheaper than measuring it.
        guard text.utf8.count > unackedWidth, TextWidth.of(text) > unackedWidth, let slash = text.firstIndex(of: "/")
        else { return text }
        return String(text[..<slash]) + (text.hasSuffix("!") ? "!" : "")
    }

    // MARK: Totals and export

    /// The totals of the listed queues, not of the whole broker. A queue without figures adds nothing.
    static func totals(_ rows: [ObjectRow]) -> String {
        let queues = rows.compactMap(\.queueRow).unfolded.map(\.queue)
        func sum(_ figure: (QueueInfo) -> Int?) -> Int? {
            let figures = queues.compactMap(figure)
            let isUnreported = figures.isEmpty && !rows.isEmpty
            return isUnreported ? nil : figures.reduce(0, &+)
        }
        let ready = sum { $0.messagesReady }
        let unacked = sum { $0.messagesUnacknowledged }
        return "ready \(Figures.count(ready))  unacked \(Figures.count(unacked))"
    }

    /// The heading of each exported column, and its field. Other programs read the file, so the headings are
    /// independent of those on the screen.
    private static let exported: KeyValuePairs = [
        "vhost": "vhost", "name": "name", "type": "type", "state": "state", "durable": "durable",
        "auto_delete": "auto-delete", "exclusive": "exclusive", "ready": "ready", "unacked": "unacked",
        "messages": "total", "bytes": "bytes", "consumers": "consumers", "publish_rate": "in",
        "deliver_rate": "deliver",
        "ack_rate": "ack", "memory": "memory", "node": "node", "policy": "policy",
    ]

    /// The queues with exact figures, and with their arguments.
    static func export(_ rows: [ObjectRow]) -> TableExport {
        let columns = exported.compactMap { heading, fieldName in
            plainColumns.first { $0.field?.name == fieldName }?.titled(heading)
        }
        // This column is never drawn, so its width and its priority are 0.
        let arguments = Column<QueueInfo>.text("arguments", 0, 0, "the arguments of its declaration") { queue in
            queue.arguments.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
        }
        let queues = rows.compactMap(\.queueRow).unfolded.map(\.queue)
        return TableExport(name: "queues", columns: columns + [arguments], items: queues)
    }
}

extension RelatedObjects {
    /// A single table of the loaded queues for which `passes` is true. The result is empty if there are none.
    package static func queues(
        _ title: String, _ state: any PanelContext, where passes: (QueueInfo) -> Bool = { _ in true }
    )
        -> Self
    {
        let loadedQueues = state.monitor.queues.value?.items ?? []
        let scope = state.monitor.hasAllQueues ? "" : " among \(loadedQueues.count.grouped) loaded"
        let queues = loadedQueues.filter(passes)
        guard !queues.isEmpty else { return Self() }
        return Self(lists: [List(title + scope, queues, QueueRows.columns) { QueueRow($0, QueueContext(state)) }])
    }
}

extension QueuesPanel {
    /// A queue in the fields of the HTTP API, and the age of its oldest message if that is known.
    private struct Document: Encodable {
        private enum Key: String, CodingKey { case age = "oldest_message_age_at_least" }

        let row: QueueRow

        func encode(to encoder: any Encoder) throws {
            try row.queue.encode(to: encoder)
            var container = encoder.container(keyedBy: Key.self)
            try container.encodeIfPresent(row.age?.seconds, forKey: .age)
        }
    }

    /// Writes the list like any other, with the age added to each queue.
    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        listing.write(state, state.panel.name, &document)
        let context = QueueContext(state)
        document.add(state.panel.name, state.monitor.queues.value?.items.map { Document(row: QueueRow($0, context)) })
    }
}
