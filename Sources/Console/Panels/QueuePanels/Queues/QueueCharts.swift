import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

/// The charts of one queue: its rates and its backlog.
package enum QueueCharts {
    package static func all(_ ref: ObjectRef, _ monitor: MonitorState) -> [TimeChart] {
        let points = monitor.history.queue(ref.id)
        // Leave the points that have only message counts out of the rate chart.
        let ratePoints = points.filter { !$0.hasOnlyCounts }
        return [
            TimeChart(
                "Messages", subject: .queue(ref.id),
                [
                    .init("in", .publish, ratePoints, at: \.time, { $0.rate(\.publish) }),
                    .init("out", .deliver, ratePoints, at: \.time, { $0.rate(\.deliver) }),
                    .init("acked", .ack, ratePoints, at: \.time, { $0.rate(\.ack) }),
                ]),
            TimeChart("Backlog", [.init("ready", .depth, points, at: \.time, \.ready, .count)]),
            TimeChart("Unacked", [.init("unacked", .unacked, points, at: \.time, \.unacknowledged, .count)]),
        ]
    }
}

extension QueuePoint {
    /// Reads one of the rates. RabbitMQ omits the rate of an event that never happened, so a missing rate counts as 0
    /// if any other rate is reported.
    fileprivate func rate(_ path: KeyPath<QueuePoint, Double?>) -> Double? {
        if let rate = self[keyPath: path] { return rate }
        let hasAnyRate = publish != nil || deliver != nil || ack != nil
        return hasAnyRate ? 0 : nil
    }
}
