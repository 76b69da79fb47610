import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
import WarrenPanelKit

/// The broker's totals over the last day, for the charts of the overview.
package struct TrafficLog: Sendable {

    private(set) var points: [OverviewPoint] = []

    /// Appends the new samples. The broker may also report samples from before the console started, which are inserted
    /// at the front.
    package mutating func record(_ monitor: MonitorState) {
        let history = monitor.history.overview

        // RabbitMQ omits a rate that has always been 0. The monitor gives such a rate as 0, and a rate that is unknown
        // as nil. Fill in 0 only in the first case, so that the chart draws a line along its base.
        let currentRates: [(WritableKeyPath<OverviewPoint, Double?>, Double?)] = [
            (\.publish, monitor.rate(\.publish)), (\.deliver, monitor.rate(\.deliverGet)),
            (\.confirm, monitor.rate(\.confirm)),
        ]
        func withZeroRates(_ totals: OverviewPoint) -> OverviewPoint {
            var totals = totals
            for (figure, rate) in currentRates where rate == 0 && totals[keyPath: figure] == nil {
                totals[keyPath: figure] = 0
            }
            return totals
        }
        if let oldestTime = points.first?.time {
            let earlierSamples = history.prefix { $0.time < oldestTime }
            points.insert(contentsOf: earlierSamples.map(withZeroRates), at: 0)
        }
        let lastRecordedTime = points.last?.time
        let newSamplesNewestFirst = history.reversed().prefix { sample in
            guard let lastRecordedTime else { return true }
            return sample.time > lastRecordedTime
        }
        points += newSamplesNewestFirst.reversed().map(withZeroRates)
        if let newestTime = points.last?.time { thinOut(at: newestTime) }
    }

    /// Keeps one sample a minute beyond the last hour, and none beyond a day.
    private mutating func thinOut(at now: Duration) {
        var lastKeptTime: Duration?
        points = points.filter { point in
            let age = now - point.time
            guard age > ChartSpan.hour.length else { return true }
            let isApart = lastKeptTime.map { point.time - $0 >= ChartSpan.minute.length } ?? true
            guard age <= ChartSpan.day.length, isApart else { return false }
            lastKeptTime = point.time
            return true
        }
    }
}

extension PanelContext {
    /// Returns a chart line for one of the broker's totals, over the time span that the user has chosen. `latest` is
    /// the current value, and `figure` reads the same total from an earlier sample.
    func traffic(_ name: String, _ latest: Double?, _ role: ThemeRole, _ figure: @escaping (OverviewPoint) -> Double?)
        -> Plot.Line
    {
        let points = self[OverviewPanel.self].traffic.points
        let end = viewedAt
        let span = chartSpan.length
        return Plot.Line(name, latest, role) {
            TimeSeries.buckets(points, time: \.time, value: figure, end: end, count: $0, span: span)
        }
    }

    var trafficAxis: TimeAxis { timeAxis(chartSpan, about: nil) }
}
