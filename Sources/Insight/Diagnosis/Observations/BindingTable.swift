import WarrenBasics
import WarrenManagementModel

/// The bindings that were read, and those that have gone.
struct BindingTable: Sendable {
    private(set) var all: [BindingInfo] = []
    /// The queues that have lost their last binding, with that binding and the time at which it was first missed.
    private(set) var lost: [QueueID: (binding: BindingInfo, at: Seconds)] = [:]
    /// The latest bindings of queues that have disappeared, oldest first.
    private(set) var unbindings: [Unbinding] = []
    private var readAt: Seconds = 0

    /// Stores the bindings, and updates ``lost`` by comparing them with the previous list.
    mutating func record(_ list: [BindingInfo], among queues: QueueTable, at now: Seconds) {
        // Forget the queues that no longer exist, but not at once: a queue that is being declared again may be missing
        // from the lists for a while.
        lost = lost.filter { queues[$0.key] != nil || now - $0.value.at < Timeline<Int>.maxGap }
        defer { readAt = now }
        guard list != all else { return }
        unbindings = Unbinding.updating(unbindings, from: all, to: list, during: min(readAt, now)...now)
        let boundQueues = Set(list.filter { $0.destinationType == .queue }.map(\.destinationID))
        lost = lost.filter { !boundQueues.contains($0.key) }
        for binding in all where binding.destinationType == .queue && !boundQueues.contains(binding.destinationID) {
            lost[binding.destinationID] = (binding, now)
        }
        all = list
    }
}
