import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenRecording
import WarrenTerminal

/// Injecting faults into a cluster, and watching it.
extension ConsoleState {
    var failover: FailoverPanel {
        get { self[FailoverPanel.self] }
        set { self[FailoverPanel.self] = newValue }
    }

    /// The timeline of the Failover panel at a size.
    func failoverTimeline(_ size: Size) -> FailoverTimeline {
        failover.timeline(monitor, width: FailoverView.cellCount(size))
    }

    /// A node and its state, with its age if that is known: "warren2 down 7.0s", "rabbit@mq-2 silent >12s".
    func brief(_ node: ClusterNode) -> String {
        let (log, name) = (monitor.clusterLog, "\(node.name) \(node.state == .crashed ? "down" : node.state.rawValue)")
        guard let since = node.since, node.state != .running else { return name }
        guard log.isPolled else { return "\(name) \(Figures.age(Duration(recorded: log.now - since)))" }
        let isExact = node.notBefore.map { since - $0 < 3_000 } == true
        return "\(name) \(isExact ? "" : ">")\(Figures.wholeAge(max(.zero, viewedAt - Duration(recorded: since))))"
    }

    // MARK: Faults

    /// The node for a fault: the selected one, or on the Failover panel the one that the incident hit.
    var faultTarget: String? {
        if let node = target(as: { .node($0.name) }) { return node.name }
        let incident = failover.frozen?.incident ?? monitor.clusterLog.incidents.last
        guard let name = incident?.cause.node, panel == .failover else { return nil }
        // If the lost node is up again, suggest the leader of the selected queue instead; the menu offers the others.
        return monitor.cluster.nodes.contains { $0.name == name && !$0.isServing } ? name : leaderInFocus ?? name
    }

    /// The node that leads the selected queue: a fault there has the most effect.
    private var leaderInFocus: String? {
        let id = failover.target(monitor)
        return monitor.clusterLog.queues.first { $0.id == id }?.leader
    }

    /// Asks for confirmation of the action that repairs a node.
    mutating func repair() -> [Effect] {
        let nodes = monitor.cluster.nodes
        let links = (monitor.faults.value?.links ?? []).filter { $0.isCut || $0.slowMilliseconds > 0 }
        let isFaulty = { (name: String) in
            nodes.contains { $0.name == name && !$0.isServing } || links.contains { $0.between.contains(name) }
        }
        var name = faultTarget
        if panel == .failover, name.map({ !isFaulty($0) }) ?? true { name = nodes.map(\.name).first(where: isFaulty) }
        guard let name, let node = nodes.first(where: { $0.name == name }) else {
            status = .note("restart: all nodes are up and all links work")
            return []
        }
        let hasFaultyLink = links.contains { $0.between.contains(name) }
        switch node.state {
        case .paused: return confirm(.inject(.node(name, .resume)))
        case .running, .draining, .minority, .starting, .cutOff, .stray, .degraded, .unknown:
            return confirm(.inject(.node(name, hasFaultyLink ? .heal : .restart)))
        case .crashed, .down, .stopped, .silent: return confirm(.inject(.node(name, .restart)))
        }
    }

    /// Opens the Failover panel when the user confirms a fault. The panel never opens by itself: it would receive keys
    /// that were typed for another panel.
    mutating func showFailover(before fault: Fault) -> [Effect] {
        guard !fault.isRepair else { return [] }
        failover.faultedNodes.formUnion(fault.nodes)
        return panel == .failover ? [] : show(.failover)
    }

    /// Announces an incident in a status message, unless the Failover panel is open.
    mutating func followLoss() {
        let newest = monitor.clusterLog.incidents.last
        guard let announced = failover.announcedLoss else {
            if !monitor.clusterLog.isEmpty { failover.announcedLoss = newest?.at ?? -.infinity }
            return
        }
        // The recording began again and has another clock.
        if (newest?.at ?? -.infinity) < announced { failover.announcedLoss = newest?.at ?? -.infinity }
        guard let newest, past.shownTime == nil else { return }
        // The consequences of a node's incident arrive in later answers: update the status message while it is on the
        // screen.
        guard newest.at > announced || (failover.lossStatus != nil && status == failover.lossStatus) else { return }
        failover.announcedLoss = newest.at
        guard panel != .failover else {
            if status == failover.lossStatus { status = nil }
            failover.lossStatus = nil
            return
        }
        let line = StatusMessage(outcome: .failed, text: "\(words(of: newest)): press \(keyName(of: .show(.failover)))")
        if line != status { status = line }
        failover.lossStatus = line
    }

    /// The text for an incident: the queues that it hit, or else the node.
    private func words(of incident: Incident) -> String {
        let hit = monitor.clusterLog.events.filter { $0.at >= incident.at && $0.queue != nil }
        func names(_ kind: ClusterTimeline.Event.Kind) -> (text: String, count: Int)? {
            var names: [String] = []
            for event in hit where event.kind == kind && !names.contains(event.subject) { names.append(event.subject) }
            guard let first = names.first else { return nil }
            let text = names.count == 1 ? first : "\(first) and \(names.count - 1) more of the watched queues"
            return (text, names.count)
        }
        if let lost = names(.leaderLost) {
            return "\(lost.text) lost \(lost.count == 1 ? "its leader" : "their leaders")"
        }
        if let gone = names(.unavailable) {
            return "\(gone.text) \(gone.count == 1 ? "is" : "are") down with \(incident.cause.node)"
        }
        let state = monitor.clusterLog.nodes.first { $0.name == incident.cause.node }?.state
        return "\(incident.cause.subject) \(incident.verb(state))"
    }

    /// "by you" or "on purpose" for an event that a fault caused; nil for any other event.
    func injector(of event: ClusterTimeline.Event) -> String? {
        guard event.isInjected else { return nil }
        return failover.faultedNodes.contains(event.node) ? "by you" : "on purpose"
    }

    // MARK: The panel

    /// Performs an action in the way of the Failover panel; nil if it has none for it.
    mutating func performOnFailover(_ action: Action) -> [Effect]? {
        switch action {
        case .up, .down, .pageUp, .pageDown, .first, .last: moveOnFailover(action)
        case .nextPane, .previousPane: failover.part = failover.part == .queues ? .events : .queues
        case .back where failover.part == .events && !hasWaitingBulk && past.shownTime == nil: failover.part = .queues
        case .open where failover.part == .events: return openEvent()
        case .past, .future, .pause:
            if past.shownTime != nil || monitor.isPaused { return nil }
            turnTimeline(action)
        default: return nil
        }
        return []
    }

    private mutating func moveOnFailover(_ action: Action) {
        let timeline = failoverTimeline(panelSize)
        let rows = FailoverView.shownRows(failover.rows(monitor), self)
        let height = FailoverView.layout(self, FailoverView.body(self, panelSize).size, timeline, rows.count).events
            .rows
        // There are few queues, so the page keys move in the events.
        if action == .pageUp || action == .pageDown { failover.part = .events }
        failover.move(by: action.step?.lines(height: height) ?? 0, monitor, events: timeline.events, height: height)
    }

    /// Stops the timeline, continues it, or goes back or forward in it.
    private mutating func turnTimeline(_ action: Action) {
        let keys = "\(keyName(of: .past)) earlier, \(keyName(of: .future)) later, \(keyName(of: .pause)) live"
        switch action {
        case .past, .future:
            let moved = failover.step(action == .past ? -1 : 1, monitor, width: FailoverView.cellCount(panelSize))
            status = .note(moved ? keys : action == .past ? "No older data" : "Already live")
        default: status = .note(failover.toggleFrozen(monitor) ? "Paused. \(keys)" : "Live again")
        }
    }

    /// Opens the object of the selected event. For an incident it shows the timeline around it.
    private mutating func openEvent() -> [Effect] {
        let events = failoverTimeline(panelSize).events
        guard !events.isEmpty else { return [] }
        let event = events[failover.place(in: events)].event
        let recording = failover.recording(monitor)
        if let incident = recording.incidents.first(where: { $0.cause == event }) {
            failover.show(incident, monitor)
            status = .note("Showing this failure. \(keyName(of: .pause)) live")
            return []
        }
        if let queue = event.queue { return open(.queue(QueueID(vhost: event.vhost ?? "/", name: queue))) }
        return open(.node(event.node))
    }
}
