import Management
import Monitor
import Terminal

/// A part of a queue's detail.
enum QueuePane: String, CaseIterable, Sendable {
    case consumers, bindings, members, settings

    /// Its title with the number of its items.
    func title(_ state: ConsoleState) -> String {
        let count: Int? =
            switch self {
            case .consumers: state.targetRow?.queue.consumerDetails?.count
            case .bindings: Self.bindings(state)?.count
            case .members: state.targetRow.map { QueueMembers($0.queue).nodes.count }
            case .settings: Self.rules(state)?.count
            }
        return rawValue.uppercased() + (count.map { " \(Figures.exact($0))" } ?? "")
    }

    /// The first line that may have a link: below the column heads.
    var firstLine: Int { self == .consumers || self == .members ? 1 : 0 }

    /// Its lines.
    static func lines(_ pane: QueuePane, _ state: ConsoleState) -> [ObjectDetail.Line] {
        switch pane {
        case .consumers:
            guard let consumers = state.targetRow?.queue.consumerDetails else {
                return [.row("not loaded yet", .dim, nil)]
            }
            return consumers.isEmpty ? [.row("no consumers", .dim, nil)] : [heads] + consumers.map(line)
        case .bindings:
            if let error = state.monitor.detail.error { return [.row(error.message, .critical, nil)] }
            guard let bindings = bindings(state) else { return [.row("loading …", .dim, nil)] }
            return bindings.map { .row($0.line(to: .source), .text, $0.link(to: .source)) }
        case .members:
            guard let queue = state.targetRow?.queue else { return [.row("not loaded yet", .dim, nil)] }
            return QueueMembers(queue, detail(state)).lines
        case .settings:
            guard let rules = rules(state) else { return [.row("not loaded yet", .dim, nil)] }
            return rules.isEmpty ? [.row("no arguments and no policy", .dim, nil)] : rules
        }
    }

    private static func rules(_ state: ConsoleState) -> [ObjectDetail.Line]? {
        state.targetRow.map { SettingsInForce($0.queue, detail(state)?.policies ?? []).lines }
    }

    private static func bindings(_ state: ConsoleState) -> [BindingInfo]? { detail(state)?.incoming }

    /// The details of the open queue; nil until they arrive.
    private static func detail(_ state: ConsoleState) -> Detail? {
        guard let id = state.queues.opened?.id, let detail = state.monitor.detail.value,
            [.queue(id), .quorumQueue(id)].contains(detail.target)
        else { return nil }
        return detail
    }

    /// The line of a consumer: tag, prefetch, acknowledgement mode, user and channel.
    private static func line(_ consumer: ConsumerInfo) -> ObjectDetail.Line {
        let prefetch = consumer.prefetchCount.map { $0 == 0 ? "∞" : Figures.count($0) } ?? Figures.notProvided
        let acks = consumer.ackRequired.map { $0 ? "yes" : "auto" } ?? Figures.notProvided
        let channel = consumer.channelDetails
        let peer = both(channel?.peerHost, channel?.peerPort).map { "\($0):\($1)" } ?? channel?.connectionName
        let place = [peer, channel?.number.map { "(\($0))" }].compactMap { $0 }.joined(separator: " ")
        let status = consumer.active == false ? " waiting" : ""
        return .row(
            cells(consumer.consumerTag, prefetch, acks, channel?.user ?? Figures.notProvided, place + status), .text,
            channel?.name.map { ObjectDetail.Link(opens: .channel($0)) })
    }

    private static let heads = ObjectDetail.Line.row(cells("CONSUMER", "PREF", "ACK", "USER", "CHANNEL"), .dim, nil)

    private static func cells(
        _ tag: String, _ prefetch: String, _ acks: String, _ user: String, _ place: String
    ) -> String {
        func left(_ text: String, _ width: Int) -> String {
            TextWidth.padRight(TextWidth.cutMiddle(text, width), width)
        }
        return "\(left(tag, 24)) \(TextWidth.padLeft(prefetch, 5)) \(left(acks, 4)) \(left(user, 10)) \(place)"
    }
}

extension ConsoleState {
    /// The part of the open queue that receives the keys.
    var queuePane: QueuePane { QueuePane.allCases[queues.pane] }
}
