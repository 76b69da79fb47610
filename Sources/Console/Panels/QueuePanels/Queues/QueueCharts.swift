/// The charts of one queue over the last minute: its depth and its rates.
enum QueueCharts {
    static func all(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let points = monitor.history.queue(ref.id)
        return [
            TimeChart(
                subject: .queue(ref.id),
                [
                    TimeChart.Series("Ready", .depth, points, at: \.time, \.ready, .count)
                ]),
            TimeChart(
                [
                    TimeChart.Series("Unacked", .unacked, points, at: \.time, \.unacknowledged, .count)
                ]),
            TimeChart(
                [
                    TimeChart.Series("In", .publish, points, at: \.time, { $0.rate(\.publish) }),
                    TimeChart.Series("Out", .deliver, points, at: \.time, { $0.rate(\.deliver) }),
                    TimeChart.Series("Acked", .ack, points, at: \.time, { $0.rate(\.ack) }),
                ]),
        ]
    }
}

extension QueuePoint {
    /// A rate. RabbitMQ leaves out the rate of an event that never happened, so a missing rate is 0 if others are
    /// there.
    fileprivate func rate(_ path: KeyPath<QueuePoint, Double?>) -> Double? {
        self[keyPath: path] ?? (publish == nil && deliver == nil && ack == nil ? nil : 0)
    }
}
