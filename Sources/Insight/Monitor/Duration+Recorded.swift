extension Duration {
    /// Milliseconds from a file or a broker, which may be any number.
    package init(recorded milliseconds: Double) {
        self = .milliseconds(milliseconds.isNaN ? 0 : min(max(milliseconds, 0), 1e13))
    }
}
