/// Numbers for a table: at most five cells wide, so that a column of them lines up and fits.
///
/// `nil` means the broker does not provide the figure and is shown as "–"; 0 is a measurement.
package enum Figures {
    /// The placeholder for a figure that the broker does not report.
    package static let notProvided = "–"

    private static let units: [(scale: Int, suffix: String)] = [
        (1_000_000_000_000_000_000, "E"), (1_000_000_000_000_000, "P"), (1_000_000_000_000, "T"),
        (1_000_000_000, "G"), (1_000_000, "M"), (1_000, "k"),
    ]

    /// A count: exact below 10,000, else three digits and a unit ("28.4k"), always rounded down so that it is
    /// never too high.
    package static func count(_ value: Int?) -> String {
        guard let value else { return notProvided }
        // No number below -9999 fits in five cells.
        if value <= -10_000 { return "-9999" }
        if value < 10_000 { return String(value) }
        for (scale, suffix) in units where value >= scale { return threeDigits(value, dividedBy: scale) + suffix }
        return String(value)
    }

    /// Formats a rate per second. It has one decimal below 10 and none below 10,000. A higher rate gets a unit, as in
    /// ``count(_:)``.
    package static func rate(_ value: Double?) -> String {
        guard let value, value.isFinite else { return notProvided }
        if value <= 0 { return "0" }
        if value < 0.1 { return "<0.1" }
        // From 9.95 on, one decimal would round to "10.0".
        if value < 9.95 { return decimal(value) }
        return count(Int(exactly: value.rounded()) ?? Int.max)
    }

    /// A size in bytes, in units of 1024: "212M", "1.0G".
    package static func bytes(_ value: Int?) -> String {
        guard let value else { return notProvided }
        guard value >= 1024 else { return "\(max(0, value))B" }
        // The bounds 1023.5 and 9.95 are the points at which the rounded number would become 1024 and 10.0.
        var scaled = Double(value)
        var suffix = ""
        for unit in ["k", "M", "G", "T", "P", "E"] where scaled >= 1023.5 {
            scaled /= 1024
            suffix = unit
        }
        return (scaled < 9.95 ? decimal(scaled) : String(Int(scaled.rounded()))) + suffix
    }

    /// A size in bytes that is given as a floating-point number, such as a rate. A negative or non-finite one counts as
    /// 0.
    package static func wholeBytes(_ value: Double?) -> String {
        guard let value else { return notProvided }
        guard value.isFinite, value > 0 else { return bytes(0) }
        // Cap the value so that the conversion to `Int` cannot trap.
        return bytes(Int(min(value, 1e15)))
    }

    /// Formats a span of time in at most four characters: "0.4s", "42s", "12m", "5h", "12d".
    package static func age(_ span: Duration?) -> String {
        guard let span else { return notProvided }
        let seconds = max(0, span / .seconds(1))
        // Each bound is the point at which the rounded number would become 10.0s, 100s, 100m or 48h.
        switch seconds {
        case ..<9.95: return decimal(seconds) + "s"
        case ..<99.5: return "\(Int(seconds.rounded()))s"
        case ..<5_970: return "\(Int((seconds / 60).rounded()))m"
        case ..<171_000: return "\(Int((seconds / 3_600).rounded()))h"
        default: return "\(Int(min(seconds / 86_400, 999).rounded()))d"
        }
    }

    /// Like ``age(_:)``, but without decimals, and rounded down so that it is a lower bound: "4s", "12m".
    package static func wholeAge(_ span: Duration) -> String {
        let seconds = max(0, span.components.seconds)
        // The unit changes at 100 seconds, 100 minutes and 48 hours.
        let (secondsPerUnit, unit): (Int64, String) =
            switch seconds {
            case ..<100: (1, "s")
            case ..<6_000: (60, "m")
            case ..<172_800: (3_600, "h")
            default: (86_400, "d")
            }
        return "\(min(seconds / secondsPerUnit, 999))\(unit)"
    }

    /// Formats a share, where 1 is the whole, as a percentage in up to four cells: "7", "100", "999+".
    package static func percent(_ share: Double) -> String {
        // From 9.995 on, the percentage would be rounded to 1000 or more.
        guard share.isFinite, share < 9.995 else { return "999+" }
        return "\(Int((max(0, share) * 100).rounded()))"
    }

    /// A count that is given as a floating-point number, rounded to the nearest integer.
    package static func whole(_ value: Double?) -> String {
        count(value.map { Int(exactly: $0.rounded()) ?? Int.max })
    }

    /// A label on a chart's axis, as short as possible: "2k", "2.5k", "0.1".
    package static func scale(_ value: Double) -> String {
        let shownAsInfinite = 1e15
        guard value.isFinite, value < shownAsInfinite else { return "∞" }
        for (scale, suffix) in units where value >= Double(scale) {
            return withAtMostOneDecimal(value / Double(scale)) + suffix
        }
        return withAtMostOneDecimal(value)
    }

    /// Formats a value with one decimal, or with none if it is a whole number or at least 100.
    private static func withAtMostOneDecimal(_ value: Double) -> String {
        value == value.rounded() || value >= 100 ? String(Int(value.rounded())) : decimal(value)
    }

    /// A refresh interval, without needless decimals: "1s", "0.5s".
    package static func interval(_ span: Duration) -> String {
        let seconds = span / .seconds(1)
        // `age` shows a fraction of a second, and changes to minutes at 100 seconds.
        guard seconds == seconds.rounded(), seconds < 100 else { return age(span) }
        return "\(Int(seconds))s"
    }

    /// One decimal, rounded to the nearest tenth. Only for values of less than a million.
    private static func decimal(_ value: Double) -> String {
        let tenths = Int((value * 10).rounded())
        return "\(tenths / 10).\(tenths % 10)"
    }

    /// Formats `value / scale` with three significant digits, rounded down: "284", "28.4" or "2.84".
    private static func threeDigits(_ value: Int, dividedBy scale: Int) -> String {
        let whole = value / scale
        let rest = value % scale
        if whole >= 100 { return String(whole) }
        if whole >= 10 { return "\(whole).\(rest / (scale / 10))" }
        let hundredths = rest / (scale / 100)
        return "\(whole).\(hundredths < 10 ? "0" : "")\(hundredths)"
    }
}

/// Returns both values, or nil if either is missing.
@inlinable package func both<First, Second>(_ first: First?, _ second: Second?) -> (First, Second)? {
    guard let first, let second else { return nil }
    return (first, second)
}
