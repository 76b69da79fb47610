package import WarrenManagementModel

extension Duration {
    /// Converts a time from a file or a broker, clamping values that are negative, huge or not a number.
    package init(recorded time: Milliseconds) {
        self = .milliseconds(time.count.isNaN ? 0 : min(max(time.count, 0), 1e13))
    }
}
