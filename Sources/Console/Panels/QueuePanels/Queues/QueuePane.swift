import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// A part of a queue's detail.
package enum QueuePane: String, CaseIterable, Sendable {
    case consumers, bindings, members, settings, messages, path

    /// The pane's title with the number of its items, such as "CONSUMERS 3".
    package func title(_ state: any PanelContext) -> String {
        let count: Int? =
            switch self {
            case .consumers: state.targetRow?.queue.consumerDetails?.count
            case .bindings: Self.bindings(state)?.count
            case .members: state.targetRow.map { QueueMembers($0.queue).nodes.count }
            case .messages: state.targetRow?.queue.messages
            case .path: nil
            case .settings: state.targetRow.map { SettingsInForce.count(of: $0.queue) }
            }
        return rawValue.uppercased() + (count.map { " \($0.grouped)" } ?? "")
    }

    /// The index of the pane's first line that the user can select. It is 1 if the pane begins with column headings.
    var firstLine: Int { self == .consumers || self == .members ? 1 : 0 }

    /// The pane's lines, wrapped to the width inside the panel's border.
    package func detail(_ state: any PanelContext) -> ObjectDetail {
        ObjectDetail(lines: Self.lines(self, state)).wrapped(to: state.panelSize.columns - 4)
    }

    package static func lines(_ pane: QueuePane, _ state: any PanelContext) -> [ObjectDetail.Line] {
        switch pane {
        case .consumers:
            return consumerLines(state)
        case .bindings:
            return bindingLines(state)
        case .members:
            guard let queue = state.targetRow?.queue else { return [.row("not loaded yet", .dim, nil)] }
            return QueueMembers(queue, detail(state)).lines
        case .messages:
            guard let queue = state.targetRow?.queue else { return [.row("not loaded yet", .dim, nil)] }
            return QueueMessages(queue, state.monitor.capabilities).lines
        case .path:
            return pathLines(state)
        case .settings:
            guard let settings = settingsLines(state) else { return [.row("not loaded yet", .dim, nil)] }
            return settings.isEmpty ? [.row("no arguments and no policy", .dim, nil)] : settings
        }
    }

    private static func consumerLines(_ state: any PanelContext) -> [ObjectDetail.Line] {
        guard let consumers = state.targetRow?.queue.consumerDetails else {
            return [
                .row(state.monitor.areStatisticsOff ? "unknown: statistics are off" : "not loaded yet", .dim, nil)
            ]
        }
        if consumers.isEmpty { return [.row("no consumers", .dim, nil)] }
        let borderAndSpacingWidth = 6
        return LinkConsumers.lines(consumers, detail(state)?.links) {
            consumerTable($0, width: state.panelSize.columns - borderAndSpacingWidth)
        }
    }

    private static func bindingLines(_ state: any PanelContext) -> [ObjectDetail.Line] {
        if let error = state.monitor.detail.error { return [.row(error.message, .critical, nil)] }
        guard let bindings = bindings(state) else { return [.row("loading …", .dim, nil)] }
        return bindings.map { .row($0.line(to: .source), .text, $0.link(to: .source)) }
    }

    private static func pathLines(_ state: any PanelContext) -> [ObjectDetail.Line] {
        guard state.canReadPaths else {
            return [
                .row("not shown in a replay, or for more than \(QueuePath.maxQueues.grouped) queues", .dim, nil)
            ]
        }
        let path = state[QueuesPanel.self].path
        // The stored path may still belong to the queue that was open before.
        let answer = path?.queue == state.targetQueue ? path?.lines : nil
        switch answer {
        case .success(let lines)?: return lines
        case .failure(let error)?: return [.row(error.message, .critical, nil)]
        case nil: return [.row("loading …", .dim, nil)]
        }
    }

    private static func settingsLines(_ state: any PanelContext) -> [ObjectDetail.Line]? {
        state.targetRow.map {
            SettingsInForce($0.queue, detail(state)?.policies ?? [], on: state.monitor.capabilities?.traits ?? .unknown)
                .lines
        }
    }

    private static func bindings(_ state: any PanelContext) -> [BindingInfo]? { detail(state)?.incoming }

    /// The details of the open queue; nil until they arrive.
    private static func detail(_ state: any PanelContext) -> Detail? {
        guard let id = state.queues.opened?.id, let detail = state.monitor.detail.value,
            [.queue(id), .quorumQueue(id)].contains(detail.target)
        else { return nil }
        return detail
    }

    /// A heading and one line for each consumer, at most `room` columns wide. Each line links to the consumer's
    /// channel.
    private static func consumerTable(_ consumers: [ConsumerInfo], width room: Int) -> [ObjectDetail.Line] {
        let rows = [["CLIENT", "PREFETCH", "ACK", "USER", "TAG"]] + consumers.map(cells)
        let channelLinks = consumers.map { consumer in
            consumer.channelDetails?.name.map { ObjectDetail.Link(opens: .channel($0)) }
        }
        let links: [ObjectDetail.Link?] = [nil] + channelLinks
        // Truncate the consumer tags on a narrow screen. Then pad the lines to equal length, so that an even narrower
        // box cuts them all at the same column.
        let lines = TextTable.lines(rows, figures: 1..<2).map { TextWidth.cutEnd($0, room) }
        let width = lines.widest { $0 }
        return lines.enumerated().map { index, line in
            .row(TextWidth.padRight(line, width), index == 0 ? .dim : .text, links[index])
        }
    }

    /// A consumer's client, prefetch, ack mode, user and tag. A prefetch of 0 means no limit.
    private static func cells(_ consumer: ConsumerInfo) -> [String] {
        let channel = consumer.channelDetails
        let channelNumber: String? = channel?.number.map { "(\($0))" }
        let waitingNote: String? = consumer.active == false ? "waiting" : nil
        let client = [channel?.clientTitle, channelNumber, waitingNote].compactMap { $0 }.joined(separator: " ")
        let prefetch = consumer.prefetchCount.map { $0 == 0 ? "∞" : Figures.count($0) } ?? Figures.notProvided
        let ackMode = consumer.ackRequired.map { $0 ? "yes" : "auto" } ?? Figures.notProvided
        return [client, prefetch, ackMode, channel?.user ?? Figures.notProvided, consumer.consumerTag]
    }
}

extension PanelContext {
    /// Whether a ``QueuePath`` can be read. That requires a live broker with at most ``QueuePath/maxQueues`` queues.
    var canReadPaths: Bool { !isReplay && (monitor.overview.value?.objectTotals.queues ?? 0) <= QueuePath.maxQueues }

    /// The pane of the open queue that receives key presses.
    var queuePane: QueuePane { QueuePane.allCases[queues.pane] }
}
