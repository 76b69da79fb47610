package import WarrenManagementModel

extension ClusterLog {
    /// A time during which a node, link or queue was unhealthy, or nothing was observed. Its start and end are known
    /// only to lie between two polls.
    package struct Period: Hashable, Sendable {
        /// The event that began the period.
        package let begin: ClusterTimeline.Event
        /// The event that ended the period, which may merely say that the state is no longer known; nil while the
        /// period lasts.
        package internal(set) var end: ClusterTimeline.Event?
        /// For a node, its state during the period. For a queue, `down` if no member could take over, or nil during an
        /// election. Nil for a link.
        package internal(set) var state: NodeState?
        /// The time from which the period has certainly lasted.
        package internal(set) var from: Milliseconds
        /// The time until which the period has certainly lasted. It may equal ``from``.
        package internal(set) var until: Milliseconds

        /// Whether the period had already begun when its node, link or queue was first seen.
        package var isBeginUnknown: Bool { begin.kind == .observed && begin.notBefore == nil && state != .unknown }
        package var minLength: Milliseconds { max(0, until - from) }
        /// Nil if the period's beginning or its end was not seen.
        package var maxLength: Milliseconds? {
            guard let end, end.state != .unknown, !isBeginUnknown else { return nil }
            return end.at - begin.earliest
        }

        init(_ begin: Event, _ state: NodeState?, until: Milliseconds) {
            self.begin = begin
            self.state = state
            from = begin.at
            self.until = until
        }

        /// Ends the period. It has certainly lasted only until the earliest time at which `event` may have happened.
        mutating func close(by event: Event) {
            end = event
            until = event.earliest
        }
    }

    /// The times in which a node did not run or was not observed, oldest first.
    package func periods(ofNode name: String) -> [Period] {
        var periods: [Period] = []
        for event in events where event.queue == nil {
            // An event without a node applies to all nodes.
            guard event.node == name || event.node.isEmpty else { continue }
            let openPeriod = periods.last?.end == nil ? periods.last : nil
            let previousState = openPeriod?.state ?? .running
            guard let state = event.state(after: previousState), state != previousState else { continue }
            if previousState != .running { periods[periods.count - 1].close(by: event) }
            if state != .running { periods.append(Period(event, state, until: now)) }
        }
        return periods
    }

    /// The times in which a queue had no leader, oldest first.
    package func periods(of queue: Queue) -> [Period] {
        var periods: [Period] = []
        for event in events where event.isAbout(queue.id) {
            let openIndex = periods.last?.end == nil ? periods.indices.last : nil
            switch event.kind {
            // A period ends when the queue has a leader again, or when its state is no longer known.
            case .observed where event.state == .unknown, .leaderElected, .promoted, .available:
                if let openIndex { periods[openIndex].close(by: event) }
            case .leaderLost, .unavailable, .observed:
                // The period begins without a state, which stands for an election.
                if openIndex == nil { periods.append(Period(event, nil, until: queue.leaderlessAt ?? now)) }
                // A polled queue may have had a leader between two polls, so the period is certain only from this event
                // on.
                if isPolled { periods[periods.count - 1].from = event.at }
                // No other member can take over, so this is an outage rather than an election.
                if event.kind == .unavailable || !queue.isReplicated { periods[periods.count - 1].state = .down }
            default: break
            }
        }
        return periods
    }

    /// The watched queues, plus those that are no longer watched but appear in events. Of the latter, only the vhost
    /// and name are known.
    package var knownQueues: [Queue] {
        var allQueues = queues
        for event in events {
            guard let name = event.queue, !allQueues.contains(where: { event.isAbout($0.id) }) else { continue }
            let id = QueueID(vhost: event.vhost ?? "", name: name)
            allQueues.append(Queue(id: id, type: .other(""), leader: nil, members: [], online: [], leaderlessAt: 0))
        }
        return allQueues
    }

    /// The times in which a link was cut or slow, oldest first.
    package var linkPeriods: [Period] {
        var periods: [Period] = []
        for event in events {
            let openIndex = periods.lastIndex { $0.end == nil && $0.begin.link == event.link }
            if event.node.isEmpty {
                // An event without a node starts an unobserved time, which ends the periods of all links.
                for index in periods.indices where periods[index].end == nil { periods[index].close(by: event) }
            } else if case .link(_, _, let fault)? = event.fault {
                if let openIndex { periods[openIndex].close(by: event) }
                if fault != .heal { periods.append(Period(event, nil, until: now)) }
            } else if case .node(let healedNode, .heal)? = event.fault {
                // Healing a node heals all its links.
                for index in periods.indices where periods[index].end == nil {
                    let isLinkOfHealedNode = periods[index].begin.link?.contains(healedNode) == true
                    if isLinkOfHealedNode { periods[index].close(by: event) }
                }
            }
        }
        return periods
    }

    /// The times in which no node answered the console, or in which the console did not run, oldest first.
    package var unobserved: [Period] {
        // Each such period begins with an event that names no node.
        events.enumerated().filter { $0.element.node.isEmpty }.map { index, event in
            var period = Period(event, .unknown, until: now)
            // The period ends as soon as the state of any node is known again.
            period.end = events[index...].first { laterEvent in
                guard laterEvent.queue == nil, let state = laterEvent.state(after: .running) else { return false }
                return state != .unknown
            }
            period.until = period.end?.at ?? now
            return period
        }
    }
}

extension ClusterTimeline.Event {
    /// The earliest time at which the event may have happened.
    package var earliest: Milliseconds { notBefore ?? at }

    /// The nodes at the two ends of the link that the event is about; nil if it is not about a link.
    package var link: Set<String>? { if case .link(let one, let other, _)? = fault { [one, other] } else { nil } }

    /// Whether the event is about a single link, rather than about all links of a node.
    var isOfOneLink: Bool {
        if link != nil { return true }
        // Events from Warren 0.2 have no `fault`, and name the other end of the link only in their text.
        return fault == nil && isInjected && !text.isEmpty && [.cut, .healed].contains(kind)
    }

    /// Whether the event is about this queue. An event without a vhost matches by the queue's name alone.
    package func isAbout(_ id: QueueID) -> Bool {
        guard queue.exact == id.name.exact else { return false }
        guard let vhost else { return true }
        return vhost.exact == id.vhost.exact
    }

    /// The state of the event's node after the event; nil if the event does not change it. Events from Warren's own
    /// cluster carry no state, so it is derived from their kind and fault.
    func state(after old: NodeState) -> NodeState? {
        guard !isOfOneLink else { return nil }
        if let state { return state }
        return switch (kind, fault) {
        case (.nodeDown, .node(_, .pause)?): .paused
        // A restart begins with a graceful shutdown.
        case (.nodeDown, .node(_, .restart)?): .stopped
        case (.nodeDown, .node?): .crashed
        case (.nodeDown, _): .down
        case (.nodeUp, .node(_, .resume)?), (.nodeServing, _): .running
        // A node that has been removed from the cluster is no longer missing, so this ends its unhealthy period.
        case (.removed, _): .running
        case (.nodeUp, _): .starting
        case (.minority, _): .minority
        case (.drained, _): .draining
        case (.cut, _): old == .running ? .cutOff : nil
        case (.healed, _): old == .cutOff ? .running : nil
        default: nil
        }
    }
}
