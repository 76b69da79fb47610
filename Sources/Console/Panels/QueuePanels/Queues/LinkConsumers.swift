import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The consumers of a queue that are links of AMQP 1.0 clients. They have credit instead of a prefetch, and no channel.
enum LinkConsumers {
    /// Lists a queue's consumers in two tables: the ordinary ones, which `ordinaryTable` lays out, and then the AMQP
    /// 1.0 links. A last line counts the links whose details are missing from `links`.
    static func lines(
        _ consumers: [ConsumerInfo], _ links: QueueLinks?, ordinaryTable: ([ConsumerInfo]) -> [ObjectDetail.Line]
    ) -> [ObjectDetail.Line] {
        let linkCount = consumers.count(where: \.isLink)
        guard linkCount > 0 else { return ordinaryTable(consumers) }
        let ordinaryConsumers = consumers.filter { !$0.isLink }
        var lines: [ObjectDetail.Line] = ordinaryConsumers.isEmpty ? [] : ordinaryTable(ordinaryConsumers) + [.empty]
        lines.append(.row(cells("AMQP 1.0 LINK", "CREDIT", "COUNT", "USER", "CLIENT"), .dim, nil))
        lines += (links?.found ?? []).map(line)
        let unknownLinkCount = linkCount - (links?.found.count ?? 0)
        if unknownLinkCount > 0 {
            lines.append(.row("\(unknownLinkCount.counting("link")): \(whyUnknown(links))", .dim, nil))
        }
        return lines
    }

    /// Extends `target`, the request for a queue's detail, so that it also fetches the queue's AMQP 1.0 links. Returns
    /// `target` unchanged if the queue has no links, or the broker cannot list them.
    static func request(_ target: DetailTarget, _ id: QueueID, _ monitor: MonitorState) -> DetailTarget {
        guard let queue = monitor.queue.value, queue.id == id, monitor.capabilities?.has(.sessions) == true,
            let consumers = queue.consumerDetails, consumers.contains(where: \.isLink)
        else { return target }
        return .withLinks(target, of: id)
    }

    private static func line(_ found: QueueLinks.Found) -> ObjectDetail.Line {
        let link = found.link
        let connection = found.connection
        let text = cells(
            link.name ?? Figures.notProvided, Figures.count(link.credit), Figures.count(link.deliveryCount),
            connection.user ?? Figures.notProvided, connection.title)
        let opensConnection = ObjectDetail.Link(opens: .connection(connection.name))
        if link.hasTimedOut == true { return .row(text + " timed out", .warning, opensConnection) }
        return .row(text, .text, opensConnection)
    }

    /// Explains why the client of a link is not known.
    private static func whyUnknown(_ links: QueueLinks?) -> String {
        guard let links else { return "client not loaded; RabbitMQ 4.1 and later report it" }
        if let error = links.error { return error.message }
        return links.isPartial
            ? "client not among the first \(QueueLinks.maxConnections) AMQP 1.0 connections"
            : "client is new, or hidden from this user"
    }

    private static func cells(
        _ name: String, _ credit: String, _ count: String, _ user: String, _ client: String
    ) -> String {
        let figures = TextWidth.padLeft(credit, 6) + TextWidth.padLeft(count, 6)
        return "\(name.cell(22)) \(figures) \(user.cell(10)) \(client)"
    }
}
