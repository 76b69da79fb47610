import WarrenBasics
import WarrenManagementModel

/// What really happens to one to seven nodes of RabbitMQ. Times are seconds.
struct TrueHistory: CustomStringConvertible {
    enum Release: CaseIterable {
        case v4_3, v4_2
        /// 3.13, by its `cluster_partition_handling`.
        case ignore, autoheal, pauseMinority

        var hasMnesia: Bool { self != .v4_3 && self != .v4_2 }
        var version: String {
            switch self {
            case .v4_3: "4.3.6"
            case .v4_2: "4.2.5"
            case .ignore, .autoheal, .pauseMinority: "3.13.7"
            }
        }
    }

    struct Fault {
        enum Kind: CaseIterable { case kill, freeze, partition, link, drain, empty, totalOutage }

        let kind: Kind
        /// The small side of a partition, the two ends of a link, all nodes in a total outage, and otherwise one node.
        let nodes: [Int]
        let start, end: Double

        /// Whether it keeps packets from passing between two nodes.
        func separates(_ one: Int, _ other: Int) -> Bool {
            switch kind {
            case .freeze, .partition: nodes.contains(one) != nodes.contains(other)
            case .link: nodes.contains(one) && nodes.contains(other)
            case .kill, .drain, .empty, .totalOutage: false
            }
        }
    }

    enum Phase {
        case running, frozen, drained, dead
        /// The Erlang VM runs and RabbitMQ does not: while it boots, or after `pause_minority` has stopped it.
        case idle
        /// It has come back without its data.
        case stray
    }

    struct Queue {
        let name: String
        let type: QueueType
        let members: [Int]
        /// For each tenth of a second; empty for a classic queue.
        var leaders: [(node: Int?, term: Int)] = []

        /// The node of a classic queue; nil for any other.
        var home: Int? { type == .classic ? members[0] : nil }
    }

    /// After this time the nodes give up on a silent one (`net_ticktime`, and a quarter more).
    static let tickTime = 66.0
    /// An emptied node is stopped for this long before it has joined again.
    static let rejoinTime = 6.0
    private static let bootTime = 2.0

    let release: Release
    let nodes: Range<Int>
    let names: [String]
    private(set) var faults: [Fault] = []
    private(set) var queues: [Queue] = []
    /// Long enough after the last repair for everything to be well again.
    var end: Double { (faults.map(\.end).max() ?? 0) + 50 }
    var hasQuorumQueues: Bool { queues.contains { $0.type == .quorum && $0.members.count > 1 } }

    init(_ random: inout SplitMix64) {
        release = Bool.random(using: &random) ? .v4_3 : random.pick(Release.allCases)
        nodes = 0..<random.pick([1, 2, 3, 3, 3, 4, 5, 5, 5, 6, 7])
        let isOnKubernetes = Bool.random(using: &random)
        names = nodes.map {
            isOnKubernetes ? "rabbit@orders-mq-server-\($0).orders-mq-nodes.payments-prod" : "rabbit@mq\($0)"
        }
        drawFaults(&random)
        drawQueues(&random)
    }

    /// No node has two faults, but they may overlap in time.
    private mutating func drawFaults(_ random: inout SplitMix64) {
        var healthy = nodes.shuffled(using: &random)
        var start = Double.random(in: 30...35, using: &random)
        let kinds: [Fault.Kind] =
            switch nodes.count {
            case 1: [.totalOutage]
            case 2: [.kill, .freeze, .partition, .drain, .totalOutage]
            default: Fault.Kind.allCases
            }
        for _ in 0..<min(random.pick([1, 1, 2]), nodes.count) {
            let kind = random.pick(kinds)
            let count =
                switch kind {
                case .partition: Int.random(in: 1...nodes.count / 2, using: &random)
                case .link: 2
                default: 1
                }
            var length = random.pick([5.0, 25, 45, 90]) + .random(in: 0...5, using: &random)
            if kind == .empty { length += 25 }
            // Mnesia's ways out of a partition are modelled for one node that is apart from a majority, without another fault.
            let mayOutlastTick = kind == .partition && faults.isEmpty && count == 1 && nodes.count > 2
            if release.hasMnesia, !mayOutlastTick { length = min(length, 50) }
            if kind == .totalOutage { start = max(start, (faults.map(\.end).max() ?? 0) + 20) }
            let hit = kind == .totalOutage ? Array(nodes) : Array(healthy.prefix(count))
            guard hit.count >= count else { return }
            faults.append(Fault(kind: kind, nodes: hit, start: start, end: start + length))
            let outlastsTick = release.hasMnesia && length > Self.tickTime
            if kind == .totalOutage || outlastsTick { return }
            healthy.removeFirst(count)
            start += .random(in: 8...length + 30, using: &random)
        }
    }

    /// A quorum queue has three members by default, and a stream one on every node.
    private mutating func drawQueues(_ random: inout SplitMix64) {
        for number in 0..<random.pick([0, 1, 4, 4]) {
            let members = Array(nodes.shuffled(using: &random).prefix(random.pick([3, 3, 3, 5])))
            queues.append(elect(Queue(name: "orders.\(number)", type: .quorum, members: members)))
        }
        if random.pick([true, false, false, false]) {
            queues.append(elect(Queue(name: "log", type: .stream, members: nodes.shuffled(using: &random))))
        }
        for node in nodes where random.pick([true, false, false]) || queues.isEmpty {
            queues.append(Queue(name: "mail.\(node)", type: .classic, members: [node]))
        }
    }

    var description: String {
        let faults = faults.map { "\($0.kind) of \($0.nodes) \(Int($0.start))–\(Int($0.end))" }
        let queues = queues.map { "\($0.name)\($0.home == nil ? " \($0.members)" : "")" }
        return
            "\(release), \(nodes.count) nodes, \(faults.joined(separator: ", ")), queues \(queues.joined(separator: " "))"
    }

    func phase(_ node: Int, at time: Double) -> Phase {
        for fault in faults where time >= fault.start && fault.nodes.contains(node) {
            let isLong = release.hasMnesia && fault.end - fault.start > Self.tickTime
            switch fault.kind {
            case .kill where time < fault.end, .totalOutage where time < fault.end:
                return time < fault.end - Self.bootTime ? .dead : .idle
            case .freeze where time < fault.end: return .frozen
            case .drain where time < fault.end: return .drained
            // The operator stops it, and lets it join again.
            case .empty where time < fault.end:
                return time < fault.start + 8 || time > fault.end - Self.rejoinTime ? .dead : .stray
            case .partition where isLong && release == .pauseMinority:
                let stoppedAt = fault.start + Self.tickTime + 12
                if (stoppedAt..<max(fault.end, stoppedAt) + 3).contains(time) { return .idle }
            case .partition where isLong && release == .autoheal:
                if (fault.end + 1..<fault.end + 4).contains(time) { return .idle }
            default: break
            }
        }
        return .running
    }

    /// For how long the Erlang VM of a node has run.
    func uptime(_ node: Int, at time: Double) -> Double {
        let restarts = faults.filter { [.kill, .empty, .totalOutage].contains($0.kind) && $0.nodes.contains(node) }
        return time - (restarts.map { $0.end - Self.bootTime }.last { $0 <= time } ?? -3_600)
    }

    /// Since when no packet has passed between two nodes; nil while they do.
    func silence(_ one: Int, _ other: Int, at time: Double) -> Double? {
        guard one != other else { return nil }
        return faults.first { ($0.start..<$0.end).contains(time) && $0.separates(one, other) }?.start
    }

    /// The node that has stayed apart from the others since a partition has healed, and since when.
    func split(at time: Double) -> (node: Int, since: Double)? {
        guard release == .ignore else { return nil }
        return faults.first { $0.kind == .partition && $0.end - $0.start > Self.tickTime && time >= $0.end }
            .map { ($0.nodes[0], $0.end) }
    }

    /// Whether the nodes do not work together, for any reason that lies between them.
    func areApart(_ one: Int, _ other: Int, at time: Double) -> Bool {
        if silence(one, other, at: time) != nil { return true }
        guard one != other, let split = split(at: time) else { return false }
        return split.node == one || split.node == other
    }

    /// Whether a node reaches most of some members, itself included. A member counts in one of these phases.
    func hasMajority(
        _ node: Int, of members: some Collection<Int>, in phases: [Phase] = [.running], without stopped: Int? = nil,
        at time: Double
    ) -> Bool {
        func counts(_ member: Int) -> Bool { member != stopped && phases.contains(phase(member, at: time)) }
        return counts(node) && members.count { counts($0) && silence(node, $0, at: time) == nil } * 2 > members.count
    }

    func leader(of queue: Queue, at time: Double) -> (node: Int?, term: Int) {
        queue.leaders[min(max(0, Int(time * 10)), queue.leaders.count - 1)]
    }

    /// Whether the clients of some node that serves cannot use a queue.
    func isImpaired(_ queue: Queue, at time: Double) -> Bool {
        guard let node = queue.home ?? leader(of: queue, at: time).node else { return true }
        guard [.running, .drained].contains(phase(node, at: time)) else { return true }
        return nodes.contains { phase($0, at: time) == .running && areApart(node, $0, at: time) }
    }

    /// An election takes 0.2 s after a process has ended, and 6 s after a leader went silent.
    private func elect(_ queue: Queue) -> Queue {
        var queue = queue
        var leader = queue.members.first
        var term = 1
        var due = 0.0
        for time in stride(from: 0, to: end + 1, by: 0.1) {
            if let old = leader, !hasMajority(old, of: queue.members, at: time) {
                leader = nil
                due = time + (queue.members.contains { silence(old, $0, at: time) != nil } ? 6 : 0.2)
            }
            if leader == nil, time >= due,
                let next = queue.members.first(where: { hasMajority($0, of: queue.members, at: time) })
            {
                leader = next
                term += 1
            }
            queue.leaders.append((leader, term))
        }
        return queue
    }
}

extension SplitMix64 {
    mutating func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &self)] }
}
