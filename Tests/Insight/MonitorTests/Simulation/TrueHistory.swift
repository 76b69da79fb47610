import WarrenBasics

/// What really happens to three nodes of RabbitMQ. Times are seconds.
struct TrueHistory: CustomStringConvertible {
    enum Release: CaseIterable {
        case v4_3, v4_2
        /// 3.13, by its `cluster_partition_handling`.
        case ignore, autoheal, pauseMinority

        var hasMnesia: Bool { self != .v4_3 && self != .v4_2 }
        var version: String { hasMnesia ? "3.13.7" : self == .v4_2 ? "4.2.5" : "4.3.6" }
    }

    struct Fault {
        enum Kind: CaseIterable { case kill, freeze, partition, link, drain, empty }

        let kind: Kind
        let node: Int
        /// The other end of a link.
        let peer: Int
        let start, end: Double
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
        /// The node of a classic queue; nil for a quorum queue.
        let home: Int?
        /// For each tenth of a second.
        var leaders: [(node: Int?, term: Int)] = []
    }

    static let nodes = 0..<3
    /// After this time the nodes give up on a silent one (`net_ticktime`, and a quarter more).
    static let tickTime = 66.0

    let release: Release
    private(set) var faults: [Fault] = []
    private(set) var queues: [Queue] = []
    /// Long enough after the last repair for everything to be well again.
    var end: Double { (faults.map(\.end).max() ?? 0) + 50 }

    init(_ random: inout SplitMix64) {
        release = Bool.random(using: &random) ? .v4_3 : Release.allCases.randomElement(using: &random) ?? .v4_3
        var (nodes, start) = (Self.nodes.shuffled(using: &random), Double.random(in: 30...35, using: &random))
        for _ in 0..<[1, 1, 2][Int.random(in: 0..<3, using: &random)] {
            let kind = Fault.Kind.allCases.randomElement(using: &random) ?? .kill
            var length = [5.0, 25, 45, 90][Int.random(in: 0..<4, using: &random)] + .random(in: 0...5, using: &random)
            if kind == .empty { length += 25 }
            // Mnesia's ways out of a partition are modelled for a whole one, and one at a time.
            if release.hasMnesia, kind != .partition || !faults.isEmpty { length = min(length, 50) }
            faults.append(Fault(kind: kind, node: nodes[0], peer: nodes[2], start: start, end: start + length))
            if release.hasMnesia, kind == .partition, length > Self.tickTime { break }
            start += .random(in: 8...length + 30, using: &random)
            nodes.swapAt(0, 1)
        }
        let quorum = [0, 1, 3, 3][Int.random(in: 0..<4, using: &random)]
        queues = (0..<quorum).map { elect("orders.\($0)", first: Int.random(in: Self.nodes, using: &random)) }
        for node in Self.nodes where Int.random(in: 0..<3, using: &random) == 0 || queues.isEmpty {
            queues.append(Queue(name: "mail.\(node)", home: node))
        }
    }

    var description: String {
        let faults = faults.map {
            "\($0.kind) of \($0.node)\($0.kind == .link ? "-\($0.peer)" : "") \(Int($0.start))–\(Int($0.end))"
        }
        return "\(release), \(faults.joined(separator: ", ")), queues \(queues.map(\.name).joined(separator: " "))"
    }

    func phase(_ node: Int, at time: Double) -> Phase {
        for fault in faults where fault.node == node && time >= fault.start {
            let isLong = release.hasMnesia && fault.end - fault.start > Self.tickTime
            switch fault.kind {
            case .kill where time < fault.end: return time < fault.end - 2 ? .dead : .idle
            case .freeze where time < fault.end: return .frozen
            case .drain where time < fault.end: return .drained
            // The operator stops it, and lets it join again.
            case .empty where time < fault.end: return time < fault.start + 8 || time > fault.end - 6 ? .dead : .stray
            case .partition where isLong && release == .pauseMinority:
                if (fault.start + Self.tickTime + 12..<max(fault.end + 3, fault.start + Self.tickTime + 15)).contains(
                    time)
                {
                    return .idle
                }
            case .partition where isLong && release == .autoheal:
                if (fault.end + 1..<fault.end + 4).contains(time) { return .idle }
            default: break
            }
        }
        return .running
    }

    /// Since when no packet has passed between two nodes; nil while they do.
    func silence(_ one: Int, _ other: Int, at time: Double) -> Double? {
        guard one != other else { return nil }
        return faults.first { fault in
            guard (fault.start..<fault.end).contains(time), fault.node == one || fault.node == other else {
                return false
            }
            return fault.kind == .freeze || fault.kind == .partition
                || fault.kind == .link && (fault.peer == one || fault.peer == other)
        }?.start
    }

    /// The node that has stayed apart from the others since a partition has healed, and since when.
    func split(at time: Double) -> (node: Int, since: Double)? {
        guard release == .ignore else { return nil }
        return faults.first { $0.kind == .partition && $0.end - $0.start > Self.tickTime && time >= $0.end }
            .map { ($0.node, $0.end) }
    }

    /// Whether the nodes do not work together, for any reason that lies between them.
    func areApart(_ one: Int, _ other: Int, at time: Double) -> Bool {
        silence(one, other, at: time) != nil
            || one != other && split(at: time).map { $0.node == one || $0.node == other } == true
    }

    /// Whether a node has a majority of members that run, leaving one node out.
    func hasMajority(_ node: Int, without stopped: Int? = nil, at time: Double) -> Bool {
        node != stopped && phase(node, at: time) == .running
            && Self.nodes.contains {
                $0 != node && $0 != stopped && phase($0, at: time) == .running && silence(node, $0, at: time) == nil
            }
    }

    func leader(of queue: Queue, at time: Double) -> (node: Int?, term: Int) {
        queue.leaders[min(max(0, Int(time * 10)), queue.leaders.count - 1)]
    }

    /// Whether the clients of some node that serves cannot use a queue.
    func isImpaired(_ queue: Queue, at time: Double) -> Bool {
        guard let node = queue.home ?? leader(of: queue, at: time).node else { return true }
        return ![.running, .drained].contains(phase(node, at: time))
            || Self.nodes.contains { phase($0, at: time) == .running && areApart(node, $0, at: time) }
    }

    /// An election takes 0.2 s after a process has ended, and 6 s after a leader went silent.
    private func elect(_ name: String, first: Int) -> Queue {
        var (queue, leader, term, due): (Queue, Int?, Int, Double) = (Queue(name: name, home: nil), first, 1, 0)
        for time in stride(from: 0, to: end + 1, by: 0.1) {
            if let old = leader, !hasMajority(old, at: time) {
                (leader, due) = (nil, time + (Self.nodes.contains { silence(old, $0, at: time) != nil } ? 6 : 0.2))
            }
            if leader == nil, time >= due, let next = Self.nodes.first(where: { hasMajority($0, at: time) }) {
                (leader, term) = (next, term + 1)
            }
            queue.leaders.append((leader, term))
        }
        return queue
    }
}
