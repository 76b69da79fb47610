import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

extension PanelID { static let consumers = PanelID(ConsumersPanel.self) }

/// Every consumer, with the unacknowledged deliveries of its channel.
struct ConsumersPanel: ListPanel {
    static let title = PanelTitle(name: "consumers", tab: "Consumers", key: "9", summary: "every consumer")
    static let polls: Set<Resource> = [.list(.consumers)]
    static let hides = HiddenObjects.otherUsers
    static let actions = PanelActions(both: [.closeConnection])

    static let listing = Listing(
        "consumer", ConsumerRows.columns, items: { $0.monitor[.consumers] }, ref: { $0.ref }, unlisted: { _ in nil },
        rows: { consumers, state in
            consumers.map { listed in
                var consumer = listed.withQueueClock(state.monitor.history)
                let ofClient =
                    consumer.info.channelDetails?.connectionName.map { state.problems[.connection($0)] } ?? []
                let problems = ofClient.filter {
                    $0.subject.type == .queue && $0.subject.id == consumer.info.queue && $0.kind != .silentPublisher
                }
                consumer.isBlocked = !problems.isEmpty
                return ConsumerRows.row(consumer, showsVhost: state.monitor.showsVhost).explained(by: problems)
            }
        })

    static func detail(_ ref: ObjectRef, _ state: ConsoleState) -> ObjectDetail? {
        consumer(ref, state.monitor).map { ObjectDetail($0) }
    }

    /// Brokers count messages for each channel, not for each consumer, so these are the charts of the channel.
    static func charts(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        guard let name = consumer(ref, monitor)?.channel?.name else { return [] }
        let points = monitor.history.object(.channel(name))
        return [
            TimeChart(
                subject: .channel(name),
                [
                    TimeChart.Series("Channel out", .deliver, points, at: \.time, \.outgoing),
                    TimeChart.Series("Channel acks", .ack, points, at: \.time, \.acknowledged),
                ]),
            TimeChart(
                [
                    TimeChart.Series("Channel holds", .unacked, points, at: \.time, \.level, .count)
                ]),
        ]
    }

    static func client(_ ref: ObjectRef, _ monitor: MonitorState) -> Client? {
        let details = consumer(ref, monitor)?.info.channelDetails
        return details.flatMap(Client.init)
    }
}

private func consumer(_ ref: ObjectRef, _ monitor: MonitorState) -> ListedConsumer? {
    monitor[.consumers].value?.items.first { $0.id == ref.id }?.withQueueClock(monitor.history)
}
