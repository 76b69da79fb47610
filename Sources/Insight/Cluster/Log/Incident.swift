package import WarrenManagementModel

/// A failure that a cluster had to recover from: a node went down, a link was cut, or a leader or a majority was lost.
package struct Incident: Hashable, Sendable {
    /// The first event of the incident.
    package var cause: ClusterTimeline.Event

    /// When the incident began, or was seen.
    package var at: Milliseconds { cause.at }
    /// The earliest time at which the incident may have begun.
    package var earliest: Milliseconds { cause.earliest }

    /// The time at which the incident's chart begins. A restart that was detected only from the uptime is dated by its
    /// end, so its chart begins when the node was last seen serving.
    package var begin: Milliseconds { cause.kind == .restarted ? min(earliest, at) : at }

    /// The maximum time between two failures that count as one incident. Isolating a node, for example, cuts each of
    /// its links at almost the same time.
    static let sameCauseSpan: Milliseconds = 100
    /// A leader or a majority that is lost within this time after an incident is a consequence of that incident.
    package static let consequenceSpan: Milliseconds = 5_000
    /// The confirms of this period before an incident are shown in its chart, and always count towards a queue's usual
    /// pause between confirms.
    package static let leadTime: Milliseconds = 500
    /// A pause in confirms is attributed to an incident if it begins within this time after the incident.
    package static let maxPauseDelay: Milliseconds = 1_500

    /// A repair that ends within this time after an incident is shown in the same chart. The limit exists because a
    /// cluster keeps its confirms for only a minute.
    package static let repairSpan: Milliseconds = 50_000
    /// The events of one repair are at most this far apart.
    fileprivate static let repairLength: Milliseconds = 20_000

    /// Whether this incident is the loss of a leader on `node`, shortly before `time`.
    fileprivate func isLeaderLoss(on node: String, shortlyBefore time: Milliseconds) -> Bool {
        cause.kind == .leaderLost && cause.node == node && time - at <= Self.consequenceSpan
    }
}

extension ClusterLog {
    /// When the latest recovery from an incident took place: the time from the first to the last of a series of events
    /// in which nodes came back or links healed. Nil if there has been no such event yet.
    package func repair(after incident: Incident) -> ClosedRange<Milliseconds>? {
        let repairs = events.filter { $0.at > incident.at && [.nodeUp, .nodeServing, .healed].contains($0.kind) }
        guard let repairEnd = repairs.last?.at,
            let firstEvent = repairs.first(where: { repairEnd - $0.at <= Incident.repairLength })
        else { return nil }
        return firstEvent.at...repairEnd
    }

    /// The queue whose leader and followers are shown unless the user chooses one. Prefers a replicated queue whose
    /// leader changed in the newest incident, and then the queue that has been watched longest, because more of its
    /// history is known.
    package var defaultFocus: Queue? {
        let replicatedQueues = queues.filter(\.isReplicated)
        let incidentStart = incidents.last?.earliest ?? .infinity
        let leaderChanges = events.filter {
            $0.at >= incidentStart && [.leaderLost, .leaderElected, .promoted].contains($0.kind)
        }
        let queuesWithNewLeader = replicatedQueues.filter { queue in leaderChanges.contains { $0.isAbout(queue.id) } }
        let candidates = queuesWithNewLeader.isEmpty ? replicatedQueues : queuesWithNewLeader
        let longestWatched = candidates.min { (knownSince($0) ?? 0) < (knownSince($1) ?? 0) }
        return longestWatched ?? queues.first
    }

    /// The restart events that make up an incident, if the incident was detected only from the uptimes of its nodes;
    /// empty for any other incident.
    package func restarts(in incident: Incident) -> [ClusterTimeline.Event] {
        guard incident.cause.kind == .restarted else { return [] }
        return events.filter { $0.kind == .restarted && $0.at >= incident.at && $0.earliest <= incident.at }
    }

    /// The event of an incident in which the node with a queue's only copy restarted; nil if there is none. Such events
    /// exist only for restarts that were detected from a node's uptime.
    package func restart(of queue: Queue, in incident: Incident) -> ClusterTimeline.Event? {
        restarts(in: incident).first { queue.members == [$0.node] }
    }

    /// The last event during `times` in which a partition confined a queue to its small side.
    package func confinement(of queue: QueueID, during times: ClosedRange<Milliseconds>) -> ClusterTimeline.Event? {
        events.last { $0.kind == .confined && times.contains($0.at) && $0.isAbout(queue) }
    }

    /// Whether a queue is down now, or has been down since an incident began. A queue is down if no member can take
    /// over, so an election does not count.
    package func wasDown(_ queue: Queue, after incident: Incident?) -> Bool {
        let isKnownToBeLeaderless = queue.leader == nil && !queue.isLeaderUnknown(at: now)
        let hasLostOnlyNode = isKnownToBeLeaderless && !queue.isReplicated
        if hasLostOnlyNode { return true }
        guard let incident else { return false }
        let hasOnlyNodeRestarted = restart(of: queue, in: incident) != nil
        if hasOnlyNodeRestarted { return true }
        return periods(of: queue).contains { $0.state == .down && ($0.end?.at ?? .infinity) >= incident.earliest }
    }

    /// The incidents of the cluster, oldest first. Failures that happen together, or that follow from an earlier one,
    /// are grouped into one incident.
    package var incidents: [Incident] {
        var incidents: [Incident] = []
        var lastFailureAt = -Milliseconds.infinity
        let restarts = events.filter { $0.kind == .restarted }
        for event in events {
            // While restarted nodes come back one by one, they briefly cannot reach each other. Such events belong to
            // the restart, and are not new incidents.
            let isPartOfRestart = restarts.contains {
                $0.earliest < event.at && event.at <= $0.at + Incident.consequenceSpan
            }
            switch event.kind {
            case .restarted:
                // Restarts whose possible times overlap are one incident.
                if let last = incidents.last, last.cause.kind == .restarted, event.earliest <= last.at { continue }
                incidents.append(Incident(cause: event))
            case _ where isPartOfRestart: break
            case .nodeDown where incidents.last?.isLeaderLoss(on: event.node, shortlyBefore: event.at) == true:
                // Polls may show the new leader before they show that the old leader's node is down: this is the same
                // incident.
                lastFailureAt = event.at
            case .nodeDown, .cut:
                if event.at - lastFailureAt > Incident.sameCauseSpan { incidents.append(Incident(cause: event)) }
                lastFailureAt = event.at
            case .minority, .leaderLost:
                let timeSinceLastIncident = event.at - (incidents.last?.at ?? -.infinity)
                if timeSinceLastIncident > Incident.consequenceSpan { incidents.append(Incident(cause: event)) }
            default: break
            }
        }
        return incidents
    }
}
