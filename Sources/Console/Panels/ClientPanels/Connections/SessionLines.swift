import Foundation
import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

extension ObjectDetail {
    /// Puts the sessions and links of an AMQP 1.0 connection before the other lines.
    mutating func prepend(sessionsOf connection: ConnectionInfo, _ state: any PanelContext) {
        // Sessions are requested only when the user opens the connection, not for the preview under the list.
        guard connection.hasSessions, state.list.opened == .connection(connection.name) else { return }
        lines = SessionLines(connection, state).lines + [.empty, .head("CONNECTION")] + lines
        needsWholeWidth = true
    }
}

extension DetailTarget {
    /// The request for a connection's AMQP 1.0 sessions; nil if it has none, or the broker does not list them.
    static func sessions(of ref: ObjectRef, _ state: any PanelContext) -> DetailTarget? {
        let connection = state.monitor.connections.value?.items.first { $0.name == ref.id.name }
        guard connection?.hasSessions == true, state.monitor.capabilities?.has(.sessions) == true else { return nil }
        return .sessions(ref.id.name)
    }
}

/// The sessions of an AMQP 1.0 connection, each with a table of its links.
private struct SessionLines {
    private(set) var lines: [ObjectDetail.Line] = []
    private let vhost: String?
    private let addressWidth: Int

    /// Lists the sessions that the monitor has fetched for `connection`. If there are none to show, a note says why.
    init(_ connection: ConnectionInfo, _ state: any PanelContext) {
        vhost = connection.vhost
        addressWidth = min(56, max(12, state.panelSize.columns / 2 - 10))
        let detail = state.monitor.detail.value.flatMap { $0.target == .sessions(connection.name) ? $0 : nil }
        if let endpoint = state.monitor.capabilities, !endpoint.has(.sessions) {
            showNote("\(endpoint.productTitle) does not list them; RabbitMQ 4.1 and later do")
        } else if let error = state.monitor.detail.error {
            showNote(error.message, .critical)
        } else if let sessions = detail?.sessions, !sessions.isEmpty {
            for session in sessions { add(session) }
        } else {
            showNote(detail == nil ? "loading …" : "the client has not opened a session")
        }
    }

    private mutating func showNote(_ text: String, _ role: ThemeRole = .dim) {
        lines = [.head("SESSIONS"), .row(text, role, nil)]
    }

    private mutating func add(_ session: SessionInfo) {
        if !lines.isEmpty { lines.append(.empty) }
        let unsettled = session.unsettled.map(\.grouped) ?? Figures.notProvided
        lines.append(
            .head("SESSION \(Figures.count(session.number))  deliveries not settled by the client: \(unsettled)"))
        guard !session.incoming.isEmpty || !session.outgoing.isEmpty else {
            return lines.append(.row("no links", .dim, nil))
        }
        lines.append(.row(tableRow("CLIENT", "ADDRESS", ["CREDIT", "UNCONF", "COUNT"], "LINK"), .dim, nil))
        // Outgoing and incoming are seen from the broker, whereas the table says what the client does.
        for link in session.outgoing { add(link, "consumes") }
        for link in session.incoming { add(link, "publishes") }
    }

    private mutating func add(_ link: SessionInfo.Link, _ direction: String) {
        let figures = [link.credit, link.unconfirmed, link.deliveryCount].map(Figures.count)
        let hasTimedOut = link.hasTimedOut == true
        let name = link.name ?? Figures.notProvided
        let text = tableRow(
            hasTimedOut ? "timed out" : direction, link.address ?? "(named by each message)", figures, name)
        let target = vhost.flatMap { link.object(in: $0) }
        lines.append(.row(text, hasTimedOut ? .warning : .text, target.map { ObjectDetail.Link(opens: $0) }))
    }

    /// One row of a session's table of links, padded to the column widths. The name gets the remaining room.
    private func tableRow(_ direction: String, _ address: String, _ figures: [String], _ name: String) -> String {
        TextTable.line(
            [direction, address] + figures + [TextWidth.cutMiddle(name, max(6, addressWidth - 17))],
            widths: [9, addressWidth] + figures.map { max(6, $0.count) }, figures: 2..<figures.count + 2)
    }
}

extension SessionInfo.Link {
    /// The queue or exchange at the broker's end of the link; nil if the address names none.
    ///
    /// It accepts RabbitMQ's addresses of version 2 (`/queues/q`, `/exchanges/e/key`), which are percent-encoded, and
    /// of the deprecated version 1 (`q`, `/queue/q`, `/amq/queue/q`, `/exchange/e`, `/topic/key`). See
    /// https://www.rabbitmq.com/docs/amqp#addresses.
    func object(in vhost: String) -> ObjectRef? {
        if let queue { return .queue(QueueID(vhost: vhost, name: queue)) }
        guard let address else { return nil }
        guard address.hasPrefix("/") else { return .queue(QueueID(vhost: vhost, name: address)) }
        let parts = address.split(separator: "/", omittingEmptySubsequences: false).dropFirst().map(String.init)
        func id(inPart index: Int) -> ObjectID? {
            let name = parts.indices.contains(index) ? parts[index].removingPercentEncoding : nil
            return name.map { ObjectID(vhost: vhost, name: $0) }
        }
        switch parts.first {
        case "queues", "queue": return id(inPart: 1).map(ObjectRef.queue)
        case "amq": return id(inPart: 2).map(ObjectRef.queue)
        case "exchanges", "exchange": return id(inPart: 1).map(ObjectRef.exchange)
        case "topic": return .exchange(ObjectID(vhost: vhost, name: "amq.topic"))
        default: return nil
        }
    }
}
