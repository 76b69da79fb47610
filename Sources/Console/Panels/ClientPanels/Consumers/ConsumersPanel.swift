import WarrenConsoleKit
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Every consumer, with the unacknowledged deliveries of its channel.
package struct ConsumersPanel: ListPanel {
    package static let title = PanelTitle(tab: "Consumers", key: "9", summary: "every consumer")
    package static let polls: Set<Resource> = [.list(.consumers)]
    package static let actions = PanelActions(both: [.closeConnection])

    package static let listing = Listing(
        ConsumerRows.columns, items: { $0.monitor[.consumers] }, ref: { $0.ref }, unlisted: { _ in nil },
        rows: { consumers, state in
            consumers.map { listedConsumer in
                var consumer = listedConsumer.extendingAckWait(from: state.monitor.history)
                let clientProblems =
                    consumer.info.channelDetails?.connectionName.map { state.problems[.connection($0)] } ?? []
                // Of the client's problems, keep those that it causes as a consumer of this queue.
                let problems = clientProblems.filter {
                    $0.subject.type == .queue && $0.subject.id == consumer.info.queue && $0.kind != .silentPublisher
                }
                consumer.isBlamed = !problems.isEmpty
                return ConsumerRows.row(consumer, showsVhost: state.monitor.showsVhost).explained(by: problems)
            }
        })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        consumer(ref, state.monitor).map { ObjectDetail($0) }
    }

    /// Brokers count messages for each channel, not for each consumer, so these are the charts of the channel.
    package static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        guard let name = consumer(ref, monitor)?.channel?.name else { return [] }
        let points = monitor.history.object(.channel(name))
        return [
            TimeChart(
                "Its channel",
                subject: .channel(name),
                [
                    .init("delivered", .deliver, points, at: \.time, \.outgoing),
                    .init("acked", .ack, points, at: \.time, \.acknowledged),
                ]),
            TimeChart(
                "Unacked",
                [
                    .init("unacked", .unacked, points, at: \.time, \.level, .count)
                ]),
        ]
    }

    package static func clients(_ state: any PanelContext) -> [Client] {
        guard let ref = state.list.target, let details = consumer(ref, state.monitor)?.info.channelDetails,
            let client = Client(details)
        else { return [] }
        return [client]
    }

    /// The queue of a listed consumer.
    package static func queue(of ref: ObjectRef, _ monitor: MonitorState) -> QueueID? {
        consumer(ref, monitor)?.info.queue
    }
}

private func consumer(_ ref: ObjectRef, _ monitor: MonitorState) -> ListedConsumer? {
    monitor[.consumers].value?.items.first { $0.id == ref.id }?.extendingAckWait(from: monitor.history)
}
