import WarrenBasics
import WarrenChanges
package import WarrenCluster
import WarrenConsoleKit
internal import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenRecording
import WarrenTerminal

/// Injecting faults into a cluster, and watching it.
extension PanelContext {
    package var failover: FailoverPanel { self[FailoverPanel.self] }

    /// The timeline with as many cells as fit in a panel of this size.
    func failoverTimeline(_ size: Size) -> FailoverTimeline {
        failover.timeline(monitor, width: FailoverView.cellCount(size, monitor))
    }

    /// A node and its state, with its age if that is known: "warren2 down 7.0s", "rabbit@mq-2 silent >12s".
    package func stateSummary(of node: ClusterNode) -> String {
        let log = monitor.clusterLog
        let nameAndState = "\(node.name) \(node.state == .crashed ? "down" : node.state.rawValue)"
        guard let since = node.since, node.state != .running else { return nameAndState }
        guard log.isPolled else {
            // The broker records its own timeline, so the time of the change is exact.
            let exactAge = Figures.age(Duration(recorded: log.now - since))
            return "\(nameAndState) \(exactAge)"
        }
        // The state changed at some time between two polls. If they were far apart, the age is marked with ">".
        let maxUncertainty: Milliseconds = 3_000
        let uncertainty = node.notBefore.map { previousPollAt in since - previousPollAt } ?? .infinity
        let isExact = uncertainty < maxUncertainty
        let age = Figures.wholeAge(max(.zero, viewedAt - Duration(recorded: since)))
        return "\(nameAndState) \(isExact ? "" : ">")\(age)"
    }

    // MARK: Faults

    /// The node to suggest for a fault: the selected node, or on the Failover panel the node of the shown incident.
    /// Before the first incident, it is the leader of the queue that the timeline follows.
    var faultTarget: String? {
        if let node = target(as: { .node($0.name) }) { return node.name }
        let incident = failover.frozen?.incident ?? monitor.clusterLog.incidents.last
        guard let name = incident?.cause.node else { return leaderInFocus }
        guard panel == .failover else { return nil }
        // If the lost node is up again, suggest the leader of the selected queue instead; the menu offers the others.
        let isStillDown = monitor.cluster.nodes.contains { $0.name == name && !$0.isServing }
        return isStillDown ? name : leaderInFocus ?? name
    }

    /// The node that leads the selected queue. It is a good target, because a fault there affects the queue most.
    private var leaderInFocus: String? {
        let id = failover.target(monitor)
        return monitor.clusterLog.queues.first { $0.id == id }?.leader
    }

    /// Asks the user to confirm the repair that a node needs: resuming it, healing its links, or restarting it.
    func repair() -> [PanelEffect] {
        let nodes = monitor.cluster.nodes
        let links = (monitor.faults.value?.links ?? []).filter(\.isCutOrSlow)
        func isFaulty(_ name: String) -> Bool {
            let isDown = nodes.contains { $0.name == name && !$0.isServing }
            return isDown || links.contains { $0.between.contains(name) }
        }
        var name = faultTarget
        let isTargetFaulty = name.map(isFaulty) == true
        // On the Failover panel the target is only a suggestion. If it is healthy, take the first node that is not.
        if panel == .failover, !isTargetFaulty { name = nodes.map(\.name).first(where: isFaulty) }
        guard let name, let node = nodes.first(where: { $0.name == name }) else {
            return [.note("restart: all nodes are up and all links work")]
        }
        let hasFaultyLink = links.contains { $0.between.contains(name) }
        switch node.state {
        case .paused: return [.confirm(.inject(.node(name, .resume)))]
        case .running, .draining, .minority, .starting, .cutOff, .stray, .degraded, .unknown:
            return [.confirm(.inject(.node(name, hasFaultyLink ? .heal : .restart)))]
        case .crashed, .down, .stopped, .silent: return [.confirm(.inject(.node(name, .restart)))]
        }
    }

    /// Opens the Failover panel when the user injects a fault, and remembers the fault's nodes. Does nothing for a
    /// repair.
    ///
    /// Other failures do not open the panel, because it would then receive keys that were typed for another panel.
    func showFailover(before fault: Fault) -> [PanelEffect] {
        guard !fault.isRepair else { return [] }
        return [FailoverPanel.change { $0.faultedNodes.formUnion(fault.nodes) }]
            + (panel == .failover ? [] : [.show(.failover)])
    }

    /// Describes an incident by the queues that it affected, or by its node if no watched queue was affected.
    fileprivate func describe(_ incident: Incident) -> String {
        let queueEvents = monitor.clusterLog.events.filter { $0.at >= incident.at && $0.queue != nil }
        // Names the first queue that had this kind of event, and counts the others; nil if there is none.
        func affectedQueues(_ kind: ClusterTimeline.Event.Kind) -> (text: String, count: Int)? {
            var names: [String] = []
            for event in queueEvents where event.kind == kind && !names.contains(event.subject) {
                names.append(event.subject)
            }
            guard let firstName = names.first else { return nil }
            let text =
                names.count == 1 ? firstName : "\(firstName) and at least \((names.count - 1).counting("other queue"))"
            return (text, names.count)
        }
        if let leaderlessQueues = affectedQueues(.leaderLost) {
            return "\(leaderlessQueues.text) lost \(leaderlessQueues.count == 1 ? "its leader" : "their leaders")"
        }
        if let downQueues = affectedQueues(.unavailable) {
            return "\(downQueues.text) \(downQueues.count == 1 ? "is" : "are") down along with \(incident.cause.node)"
        }
        let nodeState = monitor.clusterLog.nodes.first { $0.name == incident.cause.node }?.state
        return "\(incident.cause.subject) \(incident.verb(nodeState))"
    }

    /// Says who injected the fault that caused an event: "by you" if this console has injected a fault into its node,
    /// and otherwise "on purpose". Nil if no fault caused the event.
    func injector(of event: ClusterTimeline.Event) -> String? {
        guard event.isInjected else { return nil }
        return failover.faultedNodes.contains(event.node) ? "by you" : "on purpose"
    }

}

extension FailoverPanel {
    /// Announces a new incident in a status message and keeps that message up to date. While the Failover panel is
    /// open, it announces nothing and removes the message.
    package mutating func afterEvent(_ state: any PanelContext) -> [PanelEffect] {
        let newestIncident = state.monitor.clusterLog.incidents.last
        let newestIncidentAt = newestIncident?.at ?? -.infinity
        guard let lastAnnouncedAt = announcedIncidentAt else {
            // Incidents in the first data happened before the console started, so they count as announced.
            if !state.monitor.clusterLog.isEmpty { announcedIncidentAt = newestIncidentAt }
            return []
        }
        // An earlier time than the announced one means that the recording and its clock have restarted.
        if newestIncidentAt < lastAnnouncedAt { announcedIncidentAt = newestIncidentAt }
        // Later polls may reveal which queues the incident affected, so keep updating the status message while it is on
        // the screen.
        let isStatusShown = incidentStatus != nil && state.status == incidentStatus
        guard let newestIncident, !state.showsPast else { return [] }
        let isNewIncident = newestIncident.at > lastAnnouncedAt
        guard isNewIncident || isStatusShown else { return [] }
        announcedIncidentAt = newestIncident.at
        guard state.panel != .failover else {
            incidentStatus = nil
            return isStatusShown ? [.status(nil)] : []
        }
        let maxWidthWithFullNames = 60
        let summary = state.nodeNames.fit(state.describe(newestIncident), maxWidthWithFullNames)
        incidentStatus = StatusMessage(outcome: .failed, text: "\(summary): press \(state.keyName(opening: .failover))")
        return incidentStatus == state.status ? [] : [.status(incidentStatus)]
    }

    /// Handles the keys that move the selection, switch between the queues and the events, and scroll or pause the
    /// timeline. Returns nil to let an action run as usual.
    package mutating func perform(_ action: Action, _ state: any PanelContext) -> [PanelEffect]? {
        switch action {
        case .up, .down, .pageUp, .pageDown, .first, .last: move(action, state)
        case .nextPane, .previousPane: part = part == .queues ? .events : .queues
        case .back where part == .events && !state.hasWaitingBulk && !state.showsPast:
            // The back key also stops a bulk change and returns from viewing past data. Those uses take precedence.
            part = .queues
        case .open where part == .events: return openEvent(state)
        case .past, .future, .pause:
            // While the whole console is paused or shows past data, these keys control the console, not this timeline.
            if state.showsPast || state.monitor.isPaused { return nil }
            return [.note(pauseOrScrollTimeline(action, state))]
        default: return nil
        }
        return []
    }

    /// Moves the selection for an arrow or page key. The size of a page is the height of the list of events.
    private mutating func move(_ action: Action, _ state: any PanelContext) {
        let timeline = state.failoverTimeline(state.panelSize)
        let rows = FailoverView.shownRows(rows(state.monitor), state)
        let bodySize = FailoverView.body(state, state.panelSize).size
        let eventsArea = FailoverView.layout(state, bodySize, timeline, queueCount: rows.count).events
        let height = eventsArea.rows - FailoverEventsView.aftermathLines(state, in: eventsArea).count
        // The page keys always scroll the events, because there are too few queues to page through.
        if action == .pageUp || action == .pageDown { part = .events }
        move(by: action.step?.lines(height: height) ?? 0, state.monitor, events: timeline.events, height: height)
    }

    /// Pauses or resumes the timeline, or scrolls it back or forward in time. Returns the status message.
    private mutating func pauseOrScrollTimeline(_ action: Action, _ state: any PanelContext) -> String {
        let keys =
            "\(state.keyName(of: .past)) earlier, \(state.keyName(of: .future)) later, "
            + "\(state.keyName(of: .pause)) live"
        if action == .pause {
            let isFrozen = toggleFrozen(state.monitor)
            return isFrozen ? "Paused. \(keys)" : "Live again"
        }
        let direction = action == .past ? -1 : 1
        let didMove = step(direction, state.monitor, width: FailoverView.cellCount(state.panelSize, state.monitor))
        if didMove { return keys }
        return action == .past ? "No older data" : "Already live"
    }

    /// Opens the queue or node of the selected event. If the event began an incident, shows that incident instead.
    private mutating func openEvent(_ state: any PanelContext) -> [PanelEffect] {
        let events = state.failoverTimeline(state.panelSize).events
        guard !events.isEmpty else { return [] }
        let event = events[selectedIndex(in: events)].event
        if let incident = recording(state.monitor).incidents.first(where: { $0.cause == event }) {
            show(incident, state.monitor)
            return [.note("Showing this failure. \(state.keyName(of: .pause)) returns to live data")]
        }
        guard let queue = event.queue else { return [.open(.node(event.node))] }
        return [.open(.queue(QueueID(vhost: event.vhost ?? "/", name: queue)))]
    }
}
