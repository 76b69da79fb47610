package import WarrenManagementModel

extension LocalClock {
    /// The seconds since midnight of "14:02" or "14:02:10"; nil for any other text.
    package static func secondsOfDay(_ text: some StringProtocol) -> Int? {
        // A part that is not a number becomes `.max`, which fails the range checks below.
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map { UInt8($0) ?? .max }
        guard (2...3).contains(parts.count), parts[0] < 24, parts.allSatisfy({ $0 < 60 }) else { return nil }
        let hours = Int(parts[0])
        let minutes = Int(parts[1])
        let seconds = parts.count == 3 ? Int(parts[2]) : 0
        return hours * 3_600 + minutes * 60 + seconds
    }

    /// The last time up to `time` at which this clock showed `secondsOfDay` seconds since midnight. The result and `time`
    /// are seconds since 1970.
    package func lastMoment(showing secondsOfDay: Int, before time: Double) -> Double {
        let secondsPerDay = 86_400.0
        let nearest = moment(showing: secondsOfDay, near: time)
        return nearest > time ? nearest - secondsPerDay : nearest
    }

    /// The time at which this clock shows `secondsOfDay` seconds since midnight, within 12 hours of `time`. The result
    /// and `time` are seconds since 1970.
    func moment(showing secondsOfDay: Int, near time: Double) -> Double {
        let secondsPerDay = 86_400.0
        // Take that time of day on 1 January 1970, and move it by the whole number of days that comes closest.
        let timeOnEpochDay = Double(secondsOfDay) - offset / .seconds(1)
        let days = ((time - timeOnEpochDay) / secondsPerDay).rounded()
        return timeOnEpochDay + days * secondsPerDay
    }
}
