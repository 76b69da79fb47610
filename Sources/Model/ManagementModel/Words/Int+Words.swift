extension Int {
    /// The number with thousands separators: "28,412".
    package var grouped: String {
        let digits = String(magnitude)
        var text = self < 0 ? "-" : ""
        for (index, digit) in digits.enumerated() {
            if index > 0, (digits.count - index).isMultiple(of: 3) { text.append(",") }
            text.append(digit)
        }
        return text
    }

    /// The number with a noun whose plural ends in s: "1 queue", "1,200 queues".
    package func counting(_ noun: String) -> String { "\(grouped) \(noun)\(self == 1 ? "" : "s")" }

    /// This number of milliseconds, written in the largest unit that divides it evenly: "90 seconds", "1 day", "250
    /// ms".
    package var asDuration: String {
        let units: [(milliseconds: Int, name: String)] = [
            (86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1_000, "second"),
        ]
        guard self > 0, let unit = units.first(where: { isMultiple(of: $0.milliseconds) }) else {
            return "\(grouped) ms"
        }
        return (self / unit.milliseconds).counting(unit.name)
    }
}
