import WarrenManagementModel

/// A binding of a queue that was in one list of bindings, and is missing from the later ones.
struct Unbinding: Sendable {
    private static let maxKept = 100

    let binding: BindingInfo
    /// From the last list that had the binding to the first one that lacked it.
    let time: ClosedRange<Seconds>

    /// Adds the bindings that a new list lacks, and drops those that it has again.
    static func updating(
        _ known: [Unbinding], from oldList: [BindingInfo], to newList: [BindingInfo], during time: ClosedRange<Seconds>
    ) -> [Unbinding] {
        let current = Set(newList)
        let removed = oldList.filter { $0.destinationType == .queue && !current.contains($0) }
        let all = known.filter { !current.contains($0.binding) } + removed.map { Unbinding(binding: $0, time: time) }
        return all.suffix(maxKept)
    }
}
