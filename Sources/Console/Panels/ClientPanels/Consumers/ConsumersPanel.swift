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
                let problems = problemsCaused(by: consumer, state)
                consumer.isBlamed = !problems.isEmpty
                return ConsumerRows.row(consumer, showsVhost: state.monitor.showsVhost).explained(by: problems)
            }
        })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard var shown = consumer(ref, state.monitor) else { return nil }
        shown.isBlamed = !problemsCaused(by: shown, state).isEmpty
        return ObjectDetail(shown)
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

    package static func queue(of ref: ObjectRef, _ monitor: MonitorState) -> QueueID? {
        consumer(ref, monitor)?.info.queue
    }
}

private func consumer(_ ref: ObjectRef, _ monitor: MonitorState) -> ListedConsumer? {
    monitor[.consumers].value?.items.first { $0.id == ref.id }?.extendingAckWait(from: monitor.history)
}

/// The problems that the consumer's client causes on the queue that it consumes. Problems that the client causes as a
/// publisher, or on other queues, are left out.
private func problemsCaused(by consumer: ListedConsumer, _ state: any PanelContext) -> [Problem] {
    guard let connection = consumer.info.channelDetails?.connectionName else { return [] }
    return state.problems[.connection(connection)].filter { problem in
        let isOnConsumedQueue = problem.subject.type == .queue && problem.subject.id == consumer.info.queue
        let blamesPublisher = problem.kind == .silentPublisher
        return isOnConsumedQueue && !blamesPublisher
    }
}
