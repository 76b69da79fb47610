extension Int {
    /// The seconds in an age such as "90s", "5m", "2h" or "7d"; nil for any other text.
    package init?(secondsIn age: some StringProtocol) {
        let secondsByUnit: [Character: Int] = ["s": 1, "m": 60, "h": 3_600, "d": 86_400]
        guard let unit = age.last.flatMap({ secondsByUnit[$0] }), let count = UInt32(age.dropLast()) else { return nil }
        self = Int(count) * unit
    }
}
