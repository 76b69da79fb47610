import ManagementModel
import Monitor

/// Something that needs attention on a broker.
struct Problem: Hashable, Sendable {
    /// What makes two problems the same. Their texts differ, because these contain figures.
    struct Key: Hashable, Sendable {
        /// The object that has the problem; nil for the broker as a whole.
        var object: ObjectRef?
        var kind: String
    }

    var key: Key
    var text: String
    var isCritical = true
    /// Whether it shows only after several samples, as a stuck consumer does.
    var needsHistory = false

    /// Its place among others, the lowest first. A lost broker or node is the cause of other problems.
    var rank: Int {
        guard let object = key.object else { return 0 }
        return object.panel == .nodes ? 1 : isCritical ? 2 : 3
    }
}

extension Problem {
    /// The broker does not answer, or refuses the user.
    init(lost error: EndpointError) { self.init(key: Key(kind: "lost"), text: error.contextWords) }

    /// A line of the overview. A queue whose problem gets worse has a new problem.
    init(_ item: Attention.Item) {
        self.init(
            key: Key(item), text: item.text, isCritical: item.role == .critical,
            needsHistory: item.isLoss || item.isStuck || item.isGrowth)
    }

    /// The problems of a node. Each alarm is one, because the overview shows only the first.
    static func all(of node: NodeInfo) -> [Problem] {
        func problem(_ kind: String, _ text: String) -> Problem {
            Problem(key: Key(object: .node(node.name), kind: kind), text: "\(node.name) \(text).")
        }
        if node.running == false {
            return [problem("down", node.state == .stopped ? "is stopped for maintenance" : "is down")]
        }
        return NodeRows.alarms(node).map { alarm in
            alarm == "partition"
                ? problem(alarm, "cannot reach \(node.partitions.joined(separator: ", "))")
                : problem(alarm, "has a \(alarm) alarm: publishers are blocked")
        }
    }
}

extension ConsoleState {
    /// A status message is not replaced by the line about a problem before it is this old.
    private static let statusReadingTime: Duration = .seconds(5)

    /// With many queues the monitor reads 50 rows of the page every 5 s, and a stuck consumer needs three samples more.
    private static let firstLookAtManyQueues: Duration = .seconds(90)

    /// Looks for problems that have appeared. Once their time has come, it tells of them.
    mutating func watchProblems() -> [Effect] {
        guard var watch = problems.take() else { return [] }
        lookAtBroker(&watch)
        lookAtContexts(&watch)
        let due = watch.removeDue(at: now, refresh: liveMonitor.overview.interval)
        let notice = Notice(due, on: contextName)
        if let first = due.first, let notice {
            let own = contextName + ": "
            let text = notice.summary.hasPrefix(own) ? String(notice.summary.dropFirst(own.count)) : notice.summary
            watch.line = ProblemWatch.Line(found: first, status: StatusMessage(outcome: .failed, text: text))
        }
        showLine(&watch)
        problems = watch
        return notice.map { [.notify($0)] } ?? []
    }

    private func lookAtBroker(_ watch: inout ProblemWatch) {
        let live = liveMonitor
        switch live.status {
        case .connecting: break
        case .live, .stale: watch.see(.broker, sampledAt: live.time, at: now) { [] }
        case .unreachable(let error), .refused(let error):
            watch.see(.broker, sampledAt: live.time, at: now) { [Problem(lost: error)] }
        }
        // The overview's lines are made once, and only if a list has a new sample.
        var attention: [Attention.Item]?
        func listed(in panel: PanelID) -> [Problem] {
            let items = attention ?? presentAttention.items
            attention = items
            return items.filter { $0.opens.panel == panel }.map(Problem.init)
        }
        var present = self
        present.monitor = live
        for panel in PanelID.all where panel != .contexts {
            guard let listing = panel.listing, let sampledAt = listing.freshness(present).sampledAt,
                watch.isNew(.list(panel), sampledAt: sampledAt), let loaded = listing.scope(present)
            else { continue }
            watch.see(
                .list(panel), scope: live.scope(of: panel, isWhole: loaded.isWhole),
                firstLook: panel == .queues && live.counted != nil ? Self.firstLookAtManyQueues : .zero,
                sampledAt: sampledAt, at: now
            ) {
                guard panel == .nodes else { return listed(in: panel) }
                let own = (live.nodes.value ?? []).flatMap(Problem.all)
                // Only the overview knows a node that is paused or cut off by a fault. Once the list of nodes has it
                // too, it is the same problem.
                let faulty = listed(in: panel).filter { line in !own.contains { $0.key.object == line.key.object } }
                return own + faulty.map { Problem(key: .init(object: $0.key.object, kind: "down"), text: $0.text) }
            }
        }
    }

    /// What needs attention now, also while the screen shows the past.
    var presentAttention: Attention {
        var present = self
        _ = present.leavePast()
        return present.attention
    }

    private func lookAtContexts(_ watch: inout ProblemWatch) {
        guard let since = contextList.polledSince else { return }
        for line in contextList.lines where !line.isShown {
            guard let answeredAt = line.answeredAt, answeredAt >= since else { continue }
            watch.see(.context(line.label.name), scope: "\(since)", sampledAt: answeredAt, at: now) { line.problems }
        }
    }

    /// Says why the bell has rung, until that problem has gone. The result of a change comes first.
    private mutating func showLine(_ watch: inout ProblemWatch) {
        guard let line = watch.line else { return }
        guard watch.isPresent(line.found) else {
            if status == line.status { status = nil }
            watch.line = nil
            return
        }
        let isRead =
            status?.outcome != .pending && status != failover.lossStatus && now - statusAt >= Self.statusReadingTime
        guard !line.wasShown, status == nil || isRead else { return }
        status = line.status
        watch.line?.wasShown = true
    }
}

extension MonitorState {
    /// Which objects of a panel are loaded. With another scope other objects are, whose problems may be old.
    fileprivate func scope(of panel: PanelID, isWhole: Bool) -> String {
        guard panel == .queues else { return panel.type.isPerVhost ? wantedQueues.vhost ?? "" : "" }
        let request = listedQueues
        return isWhole ? "\([request.vhost, request.nameFilter])" : "\(request)"
    }
}
