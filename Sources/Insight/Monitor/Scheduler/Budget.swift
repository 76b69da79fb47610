/// Limits the share of the broker's time that all background queries take together, on a broker of any shape.
///
/// If they want more, the budget is shared fairly: the cheap queries keep their pace, and the others get equal shares
/// of the rest. A first answer is never held back.
struct Budget: Sendable {
    /// The shares for a monitor that runs for long, and for a short check.
    static let shares = (lasting: 0.1, brief: 0.25)

    var share = Budget.shares.lasting
    /// The largest share that one query gets.
    private var ceiling = Double.infinity

    /// - Parameter loads: For each query, the broker's work on an answer divided by the interval that it wants.
    /// - Returns: Whether any interval may have changed.
    mutating func divide(among loads: [Double]) -> Bool {
        var remaining = share
        var newCeiling = Double.infinity
        for (index, load) in loads.sorted().enumerated() {
            let equalShare = remaining / Double(loads.count - index)
            guard load <= equalShare else {
                newCeiling = equalShare
                break
            }
            remaining -= load
        }
        return exchange(&ceiling, with: newCeiling) != newCeiling
    }

    /// The shortest interval for a query whose answer takes the broker this long.
    func minInterval(work: Duration) -> Duration { ceiling.isFinite ? work / ceiling : .zero }
}
