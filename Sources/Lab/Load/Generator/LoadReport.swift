import WarrenBasics

/// The results of one round.
package struct LoadReport: Hashable, Sendable, Codable {
    package var plan: LoadPlan
    /// The broker, as "HOST:PORT".
    package var broker: String
    /// Product and version, as reported by the broker.
    package var product: String
    package var published: UInt64
    /// The number of messages that were confirmed or committed; 0 if the plan uses neither confirms nor transactions.
    package var confirmed: UInt64
    /// Messages refused by `basic.nack`.
    package var refused: UInt64
    package var consumed: UInt64
    /// The seconds from the first publish to the last publish, confirm or delivery.
    package var seconds: Double
    /// The overall rate in messages per second: `consumed` divided by `seconds`. If nothing was consumed, it counts the
    /// published messages that were not refused. If the plan limits the consume rate, this is `consumeRate` instead.
    /// That leaves out the final backlog, which is consumed without the limit.
    package private(set) var rate: Double
    /// The throughput of message bodies at `rate`, in megabytes (10^6 bytes) per second.
    package private(set) var megabytesPerSecond: Double
    /// The messages published per second during the publishing phase.
    package var publishRate: Double
    /// The messages consumed per second during the publishing phase.
    package var consumeRate: Double
    /// The microseconds from publish to confirm, or from the first publish of a transaction to its commit. Nil if the
    /// plan uses neither confirms nor transactions.
    package var confirmLatency: Latency?
    /// Microseconds from publish to delivery; nil without consumers or with bodies under 8 bytes.
    package var deliveryLatency: Latency?
    /// The broker's CPU time per accepted message, in microseconds. Nil if the broker's process id was not given.
    package var serverMicrosecondsPerMessage: Double?

    /// Percentiles in microseconds.
    package struct Latency: Hashable, Sendable, Codable {
        package var median: Double
        package var p99: Double
        /// The 99.9th percentile.
        package var p999: Double
        package var maximum: Double

        package init(median: Double, p99: Double, p999: Double, maximum: Double) {
            self.median = median
            self.p99 = p99
            self.p999 = p999
            self.maximum = maximum
        }
    }

    /// Creates a report, and computes `rate` and `megabytesPerSecond` from the counts and the duration.
    package init(
        plan: LoadPlan, broker: String, product: String, published: UInt64, confirmed: UInt64, refused: UInt64,
        consumed: UInt64, seconds: Double, publishRate: Double = 0, consumeRate: Double = 0
    ) {
        self.plan = plan
        self.broker = broker
        self.product = product
        self.published = published
        self.confirmed = confirmed
        self.refused = refused
        self.consumed = consumed
        self.seconds = seconds
        self.publishRate = publishRate
        self.consumeRate = consumeRate
        let messageCount = consumed > 0 ? consumed : published - refused
        let overallRate = seconds > 0 ? Double(messageCount) / seconds : 0
        rate = plan.consumeRate > 0 ? consumeRate : overallRate
        megabytesPerSecond = rate * Double(plan.bodyBytes) / 1e6
    }

    /// Formats reports as a table with one row for each broker. The row shows the broker's round with the median rate,
    /// and the ratio of that rate to the first broker's.
    package static func table(_ reports: [LoadReport]) -> String {
        var brokers: [String] = []
        for report in reports where !brokers.contains(report.broker) { brokers.append(report.broker) }
        var rows = [["BROKER", "PRODUCT", "MSG/S", "RATIO", "MB/S", "CPU us/MSG", confirmTitle, deliverTitle]]
        var firstRate: Double?
        for broker in brokers {
            let rounds = reports.filter { $0.broker == broker }.sorted { $0.rate < $1.rate }
            let medianRound = rounds[rounds.count / 2]
            let baselineRate = firstRate ?? medianRound.rate
            firstRate = baselineRate
            rows.append(row(for: medianRound, baselineRate: baselineRate))
        }
        return PlainTable.lines(rows).joined(separator: "\n")
    }

    private static func row(for round: LoadReport, baselineRate: Double) -> [String] {
        let ratio = baselineRate > 0 ? decimal(round.rate / baselineRate) : "–"
        let cpuPerMessage = round.serverMicrosecondsPerMessage.map(decimal) ?? "–"
        return [
            round.broker, round.product, String(Int(round.rate)), ratio, decimal(round.megabytesPerSecond),
            cpuPerMessage, latency(round.confirmLatency), latency(round.deliveryLatency),
        ]
    }

    private static let confirmTitle = "CONFIRM us p50/p99/p99.9/max"
    private static let deliverTitle = "DELIVER us p50/p99/p99.9/max"

    private static func latency(_ latency: Latency?) -> String {
        latency.map { "\(Int($0.median))/\(Int($0.p99))/\(Int($0.p999))/\(Int($0.maximum))" } ?? "–"
    }

    /// The value as text with two decimal places, such as "1.05".
    private static func decimal(_ value: Double) -> String {
        let hundredths = Int((value * 100).rounded())
        let fraction = hundredths % 100
        return "\(hundredths / 100).\(fraction < 10 ? "0" : "")\(fraction)"
    }
}
