internal import WarrenLoad
internal import WarrenManagementModel

/// Measuring publish rates.
extension DrillRun {
    /// Measures how many persistent messages per second one publisher gets into a durable classic queue. `configure`
    /// must turn on confirms or transactions in the plan, because only confirmed or committed messages count.
    func rate(_ configure: (inout LoadPlan) -> Void) async throws -> Double {
        var plan = LoadPlan()
        // With a consumer, the broker could skip the disk write for a message that is acknowledged at once.
        plan.consumers = 0
        plan.isPersistent = true
        plan.queueType = "classic"
        plan.seconds = options.measuring / .seconds(1)
        configure(&plan)
        var generator = LoadGenerator(uri: first.uri, plan: plan)
        generator.prefix = prefix
        let report = try await generator.run()
        let smallestDivisor = 1e-6
        return Double(report.confirmed) / max(report.seconds, smallestDivisor)
    }

    /// Measures the rate of a publisher that waits for all confirms of each batch.
    func rate(confirmingBatchesOf size: Int) async throws -> Double {
        try await rate {
            $0.confirmWindow = size
            $0.confirmsInBatches = true
        }
    }

    /// Measures the rate of a publisher that keeps publishing with up to ``asynchronousWindow`` unconfirmed messages.
    func asynchronousRate() async throws -> Double { try await rate { $0.confirmWindow = Self.asynchronousWindow } }

    static let asynchronousWindow = 10_000
}

extension Double {
    /// The nearest whole number, clamped to ±10^15 so that the conversion cannot trap. Infinity and NaN give 0.
    var whole: Int { isFinite ? Int(min(max(rounded(), -1e15), 1e15)) : 0 }

    /// The number as text, with one decimal place if it is below 10 and none otherwise: "0.4", "1,250".
    var roundedText: String {
        let tenths = (self * 10).whole
        let isBelowTen = tenths < 100
        return isBelowTen ? "\(tenths / 10).\(tenths % 10)" : whole.grouped
    }
}

extension Duration {
    var milliseconds: Double { self / .milliseconds(1) }

    /// The duration as text for a report: "0.4 ms", "84 ms", "2.5 s".
    var words: String {
        milliseconds < 1000 ? "\(milliseconds.roundedText) ms" : "\((milliseconds / 1000).roundedText) s"
    }
}

extension String {
    /// The text as a sentence: capitalized, and with a full stop at the end.
    var sentence: String { prefix(1).uppercased() + dropFirst() + "." }
}
