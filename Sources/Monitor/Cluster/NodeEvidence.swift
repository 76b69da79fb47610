import ManagementModel

/// What the nodes have answered of themselves and of each other, and the state of each node that follows. Pure: the same
/// signals give the same states. Times are milliseconds of the monitor.
///
/// No node is blamed for one late answer, nor for a failure that the console's own network explains.
public struct NodeEvidence: Hashable, Sendable, Codable {
    /// The heartbeats of one node.
    struct Pulse: Hashable, Sendable, Codable {
        var answer: Heartbeat
        /// Since when the answer has been the same.
        var since: Double
        /// When the last other answer was asked for.
        var before: Double?
        var askedAt: Double
        /// How long the last answer took.
        var time: Double
    }

    /// What one node reports of another.
    struct View: Hashable, Sendable, Codable {
        var reach: NodeSignal.Reach
        var askedAt: Double
        var isFromList: Bool
        /// How many reports in a row have missed the node, or found it, and when the first of them was asked for.
        var count = 1
        var since: Double
        /// When the report before those was asked for.
        var before: Double?

        var isMiss: Bool { reach.isMiss }
    }

    /// The answers of a node that takes itself for the only one that runs.
    struct Dissent: Hashable, Sendable, Codable {
        let node: String
        /// Whether it knows of no other node at all, as after a start with an empty data directory.
        let isStray: Bool
        /// When the first and the last of them were asked for.
        let since: Double
        var askedAt: Double
        /// How many have come since the last answer of the other nodes, and when that was asked for.
        var count = 1
        var contradictedAt: Double?
    }

    /// A report from the status of a queue counts for this time. Then a list of nodes may replace it.
    private static let viewLifetime = 15_000.0
    /// Failed heartbeats that no other node confirms count once they span this time.
    private static let patience = 1_000.0

    /// A node that answers again, and has not joined the others after this time, is cut off. RabbitMQ 3.10 stays so
    /// after a long freeze.
    private static let joinTime = 15_000.0

    /// The state of each listed node; empty if the nodes are not asked.
    public private(set) var nodes: [String: ClusterNode] = [:]
    private(set) var pulses: [String: Pulse] = [:]
    /// By the node that reports, and the node that the report is about.
    private(set) var views: [String: [String: View]] = [:]
    private var dissent: Dissent?
    private var drained: [String] = []
    private var listedAt = 0.0
    /// When an answer last differed from the one before.
    private(set) var changedAt: Double?

    /// No evidence.
    public init() {}

    /// Takes an answer, and judges every node anew. Returns false if the answer is set aside: see ``doubts(_:)``.
    @discardableResult public mutating func see(_ signal: NodeSignal) -> Bool {
        let isDoubted = doubts(signal)
        followDissent(signal, isDoubted: isDoubted)
        if !isDoubted { believe(signal) }
        judge(at: signal.to)
        return !isDoubted
    }

    private mutating func believe(_ signal: NodeSignal) {
        switch signal.answer {
        case .heartbeat(let answer): see(answer, signal)
        case .members(let members):
            // What is so at the first look has no time.
            for (name, reach) in members where nodes[name] == nil && listedAt == 0 {
                nodes[name] = ClusterNode(
                    name: name, state: reach == .silent ? .silent : reach == .gone ? .down : .running)
            }
            see(members, signal, isList: false)
        case .list(let listed, let drained):
            guard signal.from >= listedAt else { return }
            (self.drained, listedAt) = (drained, signal.from)
            nodes = Dictionary(
                uniqueKeysWithValues: listed.map { name, reach in
                    (name, nodes[name] ?? ClusterNode(name: name, state: reach == .gone ? .down : .running))
                })
            // A list that has hung names the nodes that ran when it was asked for.
            let hasHung = signal.to - signal.from > 3 * Self.patience
            see(listed.filter { !hasHung || $0.value.isMiss }, signal, isList: true)
        }
    }

    // MARK: Answers that contradict each other

    /// The node that an answer leaves alone in a cluster of three or more, or in its own list. No node misses itself, so that
    /// one has answered. Nil also if the miss says nothing new, because it is known who has answered.
    private func loneNode(of signal: NodeSignal) -> (name: String, isStray: Bool)? {
        let reaches = signal.answer.reaches
        let found = reaches.filter { !$0.value.isMiss }.map(\.key)
        guard found.count == 1 else { return nil }
        // A node can be forgotten only after it has stopped.
        if case .list = signal.answer, reaches.count == 1, nodes[found[0]] != nil {
            return nodes.values.contains { $0.name != found[0] && $0.state == .running } ? (found[0], true) : nil
        }
        return signal.node.isEmpty && reaches.count > 2 ? (found[0], false) : nil
    }

    /// Whether an answer may come from the small side of a partition, or from a node that has left its cluster. Behind a load
    /// balancer such answers alternate with those of the others. They are believed once no other has come for a while.
    func doubts(_ signal: NodeSignal) -> Bool {
        guard let lone = loneNode(of: signal) else { return false }
        guard let dissent, dissent.node == lone.name else { return !isAlone(lone.name) }
        if lone.isStray, pulses.contains(where: { $0.key != lone.name && $0.value.answer == .answers }) { return true }
        guard let since = dissent.contradictedAt ?? (lone.isStray ? dissent.since : nil) else {
            return dissent.count < 2
        }
        return dissent.count < 6 || signal.from - since < 2 * Self.viewLifetime
    }

    private func isAlone(_ name: String) -> Bool {
        !nodes.isEmpty && nodes.values.allSatisfy { $0.name == name || $0.state != .running }
    }

    private mutating func followDissent(_ signal: NodeSignal, isDoubted: Bool) {
        if let lone = loneNode(of: signal) {
            if dissent?.node == lone.name {
                dissent?.count += 1
                dissent?.askedAt = signal.from
            } else {
                dissent = Dissent(node: lone.name, isStray: lone.isStray, since: signal.from, askedAt: signal.from)
            }
            // The reports of the other nodes replace it until it is believed.
            if !isDoubted, lone.isStray || dissent?.contradictedAt != nil { dissent = nil }
        } else if let old = dissent, let reach = signal.answer.reaches[old.node], signal.from > old.since {
            // The other nodes list a stray one as running. Only its members tell that it is back.
            let isList = if case .list = signal.answer { true } else { false }
            let isBack =
                reach == .up && signal.from > old.askedAt + (old.isStray && isList ? 20 * Self.viewLifetime : 0)
            // It no longer answers, as when it was stopped in order to repair it.
            let isGone = reach.isMiss && (old.isStray || signal.from - old.askedAt > 4 * Self.viewLifetime)
            if isBack || isGone {
                dissent = nil
            } else if reach.isMiss || old.isStray {
                dissent?.count = 0
                dissent?.contradictedAt = signal.from
            }
        }
    }

    /// Whether nodes that contradict each other answer at one address, so that no list can be trusted.
    public var isDivided: Bool { dissent?.contradictedAt != nil && pulses[dissent?.node ?? ""] == nil }

    /// The state of a node that the others contradict; nil for any other.
    private func dissenter(_ name: String) -> ClusterNode? {
        guard let dissent, dissent.node == name, dissent.isStray || dissent.contradictedAt != nil else { return nil }
        let report = reports(about: name).first { $0.isMiss }
        return ClusterNode(
            name: name, state: .cutOff, since: min(dissent.since, report?.since ?? .infinity),
            notBefore: report?.before,
            evidence: dissent.isStray
                ? "answers as a cluster of its own, as after a start with an empty data directory"
                : "answers us, but not the other nodes")
    }

    // MARK: Reports

    /// Drops the answers of a node, because they may have come from another one.
    mutating func forget(_ node: String) { (pulses[node], views[node]) = (nil, nil) }

    private mutating func see(_ answer: Heartbeat, _ signal: NodeSignal) {
        let old = pulses[signal.node]
        // A node that thaws answers a heartbeat that was sent while it was frozen.
        var pulse = Pulse(
            answer: answer, since: answer == .answers ? signal.to : signal.from, before: old?.askedAt,
            askedAt: signal.from, time: signal.to - signal.from)
        if let old, old.answer == answer {
            (pulse.since, pulse.before) = (old.since, old.before)
        } else if old != nil || answer != .answers {
            changedAt = signal.to
        }
        // If no node has answered, it was the console's own network, and what has failed meanwhile says nothing.
        if answer == .answers, pulses.count > 1,
            pulses.values.allSatisfy({ $0.answer == .silent || $0.answer == .refused })
        {
            for name in pulses.keys where nodes[name]?.state == .running { pulses[name]?.since = signal.to }
        }
        pulses[signal.node] = pulse
        if answer == .refused || answer == .silent { views[signal.node] = nil }
    }

    private mutating func see(_ reaches: [String: NodeSignal.Reach], _ signal: NodeSignal, isList: Bool) {
        views = views.mapValues {
            $0.filter { $0.value.isFromList || signal.to - $0.value.askedAt < Self.viewLifetime }
        }
        // A new list of nodes replaces the lists that other nodes gave earlier.
        if isList {
            for observer in views.keys where observer != signal.node {
                views[observer] = views[observer]?.filter { !$0.value.isFromList }
            }
        }
        for (name, reach) in reaches where name != signal.node {
            let old = views[signal.node]?[name]
            guard signal.from >= old?.askedAt ?? 0, !isList || old?.isFromList != false else { continue }
            var view = View(
                reach: reach, askedAt: signal.from, isFromList: isList, since: signal.from, before: old?.askedAt)
            if let old, old.isMiss == view.isMiss {
                (view.count, view.since, view.before) = (old.count + 1, old.since, old.before)
            } else if old != nil {
                changedAt = signal.to
            }
            views[signal.node, default: [:]][name] = view
        }
    }

    /// The reports of the other nodes about one, the newest first.
    private func reports(about name: String) -> [View] {
        views.values.compactMap { $0[name] }.sorted { $0.askedAt > $1.askedAt }
    }

    /// Whether a node is silent or cut off, and the others have not given up on it yet. That takes them a minute.
    public var hasHangingLists: Bool {
        nodes.values.contains { node in
            [.silent, .cutOff].contains(node.state) && !(dissent?.isStray == true && dissent?.node == node.name)
                && (reports(about: node.name).allSatisfy { $0.reach != .gone }
                    || reports(about: node.name).contains { $0.reach == .silent })
        }
    }

    // MARK: States

    private mutating func judge(at now: Double) {
        var judged = nodes.mapValues { node in
            dissenter(node.name) ?? pulses[node.name].map { state(of: node, $0) } ?? stateByReports(of: node)
        }
        let running = judged.filter { $0.value.state == .running }.keys
        for name in running { judged[name] = cutOff(name, among: Array(running)) ?? judged[name] }
        for (name, node) in judged {
            guard let old = nodes[name] else { continue }
            var node = node
            if node.state == old.state {
                (node.since, node.notBefore) = (old.since, old.notBefore)
            } else {
                // One heartbeat may lead to several states, such as drained and then stopped.
                let isNewer = node.since.map { $0 > old.since ?? -.infinity } == true
                if !isNewer { (node.since, node.notBefore) = (now, max(old.since ?? 0, now - Self.patience)) }
                changedAt = now
            }
            nodes[name] = node
        }
    }

    /// The state of a node that has heartbeats.
    private func state(of old: ClusterNode, _ pulse: Pulse) -> ClusterNode {
        func node(_ state: ClusterNode.State, _ evidence: String) -> ClusterNode {
            ClusterNode(name: old.name, state: state, since: pulse.since, notBefore: pulse.before, evidence: evidence)
        }
        let isDrained = drained.contains(old.name)
        if pulse.answer == .answers {
            return isDrained && listedAt > pulse.since ? node(.draining, "is listed as drained") : node(.running, "")
        }
        let reports = reports(about: old.name)
        let isHeard = pulses.values.contains { $0.answer == .answers && $0.askedAt >= pulse.since }
        guard isHeard || pulse.answer == .outOfService || reports.first?.askedAt ?? 0 >= pulse.since else { return old }
        // A list of nodes is late to show a change.
        let report = reports.first {
            $0.isMiss || $0.askedAt >= pulse.since + ($0.isFromList ? 3 * Self.patience : 0)
        }?.reach
        let isSure = report != nil || pulse.askedAt - pulse.since >= Self.patience
        let away: ClusterNode.State = old.hasLeft ? .starting : .draining
        switch (pulse.answer, report) {
        case (.outOfService, _): return node(away, "answers that it is not in service")
        case (.refused, .stopped): return node(away, "refuses connections, and its quorum members do not run")
        case (_, .up) where isDrained && listedAt > pulse.since: return node(.draining, "is listed as drained")
        case (.refused, .up) where old.hasLeft:
            return node(.starting, "is back among the nodes, and refuses connections")
        case (_, .up), (_, .stopped): return node(.running, "answers the other nodes, but not this console")
        case (.silent, _) where isSure && old.state != .down && old.state != .stopped:
            return node(
                .silent, report == nil ? "does not answer this console" : "answers neither us nor the other nodes")
        case (.refused, _) where isSure:
            let isPlanned = old.state == .draining || old.state == .stopped || (isDrained && old.state != .starting)
            return node(
                isPlanned ? .stopped : .down,
                report == nil ? "refuses connections" : "refuses connections, and the other nodes have lost it")
        default: return old
        }
    }

    /// The state of a node that the console cannot ask.
    private func stateByReports(of old: ClusterNode) -> ClusterNode {
        let isDrained = drained.contains(old.name)
        guard let report = reports(about: old.name).first else {
            // With one URL, no other node reports about the node behind that URL.
            return ClusterNode(name: old.name, state: isDrained ? .draining : .running)
        }
        func node(_ state: ClusterNode.State, _ evidence: String) -> ClusterNode {
            ClusterNode(name: old.name, state: state, since: report.since, notBefore: report.before, evidence: evidence)
        }
        let doubt = " or cut off cannot be known without its own address"
        switch report.reach {
        case .gone where isDrained: return node(.stopped, "is listed as drained and not running")
        case .gone where old.state == .silent: return node(.silent, old.evidence)
        case .gone: return node(.down, "is lost to the node that we ask; whether dead" + doubt)
        case .silent where report.count < 2: return old
        case .silent: return node(.silent, "does not answer the node that we ask; whether frozen" + doubt)
        case .stopped where old.hasLeft: return node(.starting, "is connected, and its quorum members do not run")
        case .up, .stopped: return isDrained ? node(.draining, "is listed as drained") : node(.running, "")
        }
    }

    // MARK: Partitions

    /// A node's report that it misses another, if both have answered the console since. Otherwise the other has failed
    /// just now, or the report is from before its return.
    private func miss(of other: String, by observer: String) -> View? {
        guard let view = views[observer]?[other], view.isMiss else { return nil }
        let haveAnswered = [observer, other].allSatisfy { name in
            pulses[name].map { $0.answer == .answers && $0.askedAt > view.since + 500 } == true
        }
        return haveAnswered ? view : nil
    }

    /// Whether two nodes reach each other: by the newer of their reports, or else by that of a third node.
    func reaches(_ one: String, _ other: String) -> Bool {
        let direct = [(one, other), (other, one)].compactMap { pair in views[pair.0]?[pair.1].map { (pair, $0.askedAt) }
        }
        if let ((observer, seen), _) = direct.max(by: { $0.1 < $1.1 }) { return miss(of: seen, by: observer) == nil }
        return !views.keys.contains { (miss(of: one, by: $0) == nil) != (miss(of: other, by: $0) == nil) }
    }

    /// The pairs of nodes that both run, and of which each has missed the other several times in a row.
    var cutLinks: [[String]] {
        let running = nodes.values.filter { $0.state == .running }.map(\.name).sorted()
        // While a partition heals, some of the last reports are from before that.
        let settledAt = nodes.values.compactMap(\.since).max() ?? 0
        func misses(_ one: String, _ other: String) -> Bool {
            miss(of: other, by: one).map { $0.count > 1 && $0.askedAt > settledAt } == true
        }
        return running.flatMap { one in
            running.filter { $0 > one && misses(one, $0) && misses($0, one) }.map { [one, $0] }
        }
    }

    /// The state of a node that answers the console and reaches no majority; nil if it does.
    private func cutOff(_ name: String, among running: [String]) -> ClusterNode? {
        let apart = running.filter { $0 != name && !reaches(name, $0) }.sorted()
        guard let old = nodes[name], !apart.isEmpty, (running.count - apart.count) * 2 <= nodes.count else {
            return nil
        }
        let misses = running.map { observer in running.compactMap { miss(of: $0, by: observer) } }
        guard let first = misses.joined().min(by: { $0.since < $1.since }) else { return nil }
        if old.hasLeft || old.state == .silent, pulses[name].map({ $0.askedAt - $0.since < Self.joinTime }) == true {
            return ClusterNode(name: name, state: .starting, evidence: "answers us, and has not joined the others yet")
        }
        // One report of a miss is too few. A peer that has just returned is missed for a moment, so it does not count.
        guard old.state == .cutOff || misses.reduce(0, { $0 + ($1.map(\.count).max() ?? 0) }) > 1,
            apart.contains(where: { nodes[$0].map { $0.isServing || $0.state == .cutOff } == true })
        else { return nil }
        return ClusterNode(
            name: name, state: .cutOff, since: first.since,
            notBefore: misses.joined().compactMap(\.before).filter { $0 < first.since }.max(),
            evidence: "answers us, but not " + apart.joined(separator: " and "))
    }
}

extension ClusterNode {
    /// Whether its process has ended, and does not serve again yet.
    fileprivate var hasLeft: Bool { [.down, .stopped, .starting].contains(state) }
}
