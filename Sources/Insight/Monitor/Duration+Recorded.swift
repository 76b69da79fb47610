extension Duration {
    /// Converts milliseconds from a file or a broker, clamping values that are negative, huge or not a number.
    package init(recorded milliseconds: Double) {
        self = .milliseconds(milliseconds.isNaN ? 0 : min(max(milliseconds, 0), 1e13))
    }
}
