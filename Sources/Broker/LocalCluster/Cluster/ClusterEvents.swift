internal import Dispatch
internal import Synchronization
internal import WarrenEngine
internal import WarrenManagementModel

/// The events that the cluster records about its nodes and links, such as a crash or a cut link.
final class ClusterEvents: Sendable {
    private let events = Mutex<[ClusterTimeline.Event]>([])
    /// The maximum number of events that are kept; the oldest is dropped first.
    private static let maxCount = 1024

    /// The current time on the monotonic clock that all nodes share.
    static var now: Instant { Instant(nanoseconds: DispatchTime.now().uptimeNanoseconds) }

    /// Records an event that happens now. `isInjected` means that a user caused it on purpose, which is always the case
    /// if there is a `fault`.
    func record(
        _ kind: ClusterTimeline.Event.Kind, _ node: String, fault: Fault? = nil, isInjected: Bool = false,
        text: String = ""
    ) {
        let event = ClusterTimeline.Event(
            at: Self.now.milliseconds, kind: kind, node: node, fault: fault, isInjected: isInjected || fault != nil,
            text: text)
        events.withLock { events in
            if events.count == Self.maxCount { events.removeFirst() }
            events.append(event)
        }
    }

    /// The events at or after `start`, oldest first.
    func since(_ start: Instant) -> [ClusterTimeline.Event] {
        events.withLock { $0.filter { $0.at >= start.milliseconds } }
    }
}
