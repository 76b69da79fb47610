package import WarrenManagementModel

/// A failure that a cluster had to recover from: a node went down, a link was cut, or a leader or a majority was lost.
package struct Incident: Hashable, Sendable {
    /// The first event of the incident.
    package var cause: ClusterTimeline.Event

    /// When the incident began, or was seen, milliseconds.
    package var at: Double { cause.at }
    /// The earliest time at which the incident may have begun.
    package var earliest: Double { cause.earliest }

    /// Causes closer than this count as one incident, milliseconds: isolating a node cuts each of its links.
    static let sameCauseSpan = 100.0
    /// A leader or a majority that is lost within this time after an incident is a consequence of that incident, milliseconds.
    package static let consequenceSpan = 5_000.0
    /// The confirms of this time before an incident belong to it, and so does a pause that begins within `reach` after it.
    package static let (lead, reach) = (500.0, 1_500.0)

    /// A repair that ends within this time after an incident is shown in one picture with the incident, milliseconds.
    package static let repairSpan = 20_000.0

    /// Whether a leader on a node was lost shortly before a time.
    fileprivate func isOfLeader(_ node: String, before time: Double) -> Bool {
        cause.kind == .leaderLost && cause.node == node && time - at <= Self.consequenceSpan
    }
}

extension ClusterLog {
    /// The time from the first to the last event of the newest repair after an incident, such as a restart; nil if nothing
    /// was repaired yet.
    package func repair(after incident: Incident) -> ClosedRange<Double>? {
        let repairs = events.filter { $0.at > incident.at && [.nodeUp, .nodeServing, .healed].contains($0.kind) }
        guard let last = repairs.last?.at, let first = repairs.first(where: { last - $0.at <= Incident.repairSpan })
        else { return nil }
        return first.at...last
    }

    /// The queue whose leader and followers are shown unless the user chooses one: the replicated queue watched
    /// longest. For a queue watched only since an incident, the earlier time is unknown.
    package var defaultFocus: Queue? {
        queues.filter(\.isReplicated).min { knownSince($0) ?? 0 < knownSince($1) ?? 0 } ?? queues.first
    }

    /// Whether a queue is down, or was down after an incident: no member could take over.
    package func wasDown(_ queue: Queue, after incident: Incident?) -> Bool {
        if queue.leader == nil, !queue.isReplicated, !queue.isLeaderUnknown(at: now) { return true }
        guard let incident else { return false }
        return periods(of: queue).contains { $0.state == .down && ($0.end?.at ?? .infinity) >= incident.earliest }
    }

    /// The losses of the cluster, oldest first.
    package var incidents: [Incident] {
        var incidents: [Incident] = []
        var lastCause = -Double.infinity
        for event in events {
            switch event.kind {
            case .nodeDown where incidents.last?.isOfLeader(event.node, before: event.at) == true:
                // Polls may show the new leader before they show that the old leader's node is down: this is the same
                // incident.
                lastCause = event.at
            case .nodeDown, .cut:
                if event.at - lastCause > Incident.sameCauseSpan { incidents.append(Incident(cause: event)) }
                lastCause = event.at
            case .minority, .leaderLost:
                guard event.at - (incidents.last?.at ?? -.infinity) > Incident.consequenceSpan else { continue }
                incidents.append(Incident(cause: event))
            default: break
            }
        }
        return incidents
    }
}
