import WarrenBasics
import WarrenManagementModel

/// A node's memory is near the limit at which all publishers are blocked (RabbitMQ, "Memory Threshold and Limit").
struct MemoryLow: ProblemRule {
    static let kind = Problem.Kind.memoryLow
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.nodes]
    /// If an open transaction uses the memory, this problem's summary names it. The transaction is then listed under
    /// this problem instead of on a line of its own.
    static let explains: Set<Problem.Kind> = [.openTransaction]

    /// Above this share of the limit, one garbage collection can set off the alarm.
    private static let closeShare = 0.9
    /// The minimum share of the limit at which rising memory use is reported. Below it a rise is normal, because a
    /// node's memory grows quickly whenever its load does.
    private static let minShare = 0.5

    let gauge: NodeResources.Gauge
    let approach: Approach
    let use: ByteUse

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.resources.compactMap { name, node in
            let subject = BrokerObject(.node, name)
            let previousCause = facts.problem(kind, of: subject)?.cause as? Self
            guard let gauge = node.latest.memory, gauge.limit > 0, gauge.share >= minShare,
                let approach = Approach(
                    node.memory, limit: gauge.limit, closeFrom: gauge.level(atShare: closeShare),
                    earlier: previousCause?.approach)
            else { return nil }
            let use = ByteUse(.memory, on: name, grown: approach.grown, facts)
            return Self(gauge: gauge, approach: approach, use: use).detection(
                .warning, subject, with: use.objects, lasted: approach.lasted, chart: (.memory, node.memory))
        }
    }

    var clients: [Client] { use.clients }
    var summary: String {
        "memory is at \(Figures.percent(gauge.share))% of its limit\(approach.forecast): \(use.clause)"
    }

    var figure: String { "\(Figures.percent(gauge.share))% of the limit" }

    var evidence: [String] {
        let growth = approach.perSecond.map { " It grows by \(Figures.wholeBytes($0))/s on average." } ?? ""
        return ["It uses \(Figures.bytes(gauge.level)) of \(Figures.bytes(gauge.limit)).\(growth)"] + use.evidence
    }

    var outlook: String? { approach.room > 0 ? "At the limit, the memory alarm blocks all publishers." : nil }
    var remedies: [Remedy] { use.remedies }
}

/// A node's free disk space is near the limit at which all publishers are blocked (RabbitMQ, "Free Disk Space Alarms").
struct DiskLow: ProblemRule {
    static let kind = Problem.Kind.diskLow
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.nodes]

    /// Free space counts as close to the limit within this many bytes, because a node can use up that much between two
    /// of its disk checks.
    private static let closeRoomBytes = 50_000_000
    /// The size of a stream's segments, unless the stream sets its own.
    private static let defaultSegmentBytes = 500_000_000

    let gauge: NodeResources.Gauge
    let approach: Approach
    let use: ByteUse

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.resources.compactMap { name, node in
            let subject = BrokerObject(.node, name)
            let previousCause = facts.problem(kind, of: subject)?.cause as? Self
            // `Approach` expects a level that rises towards its limit, so the free space is negated.
            guard let gauge = node.latest.disk,
                let approach = Approach(
                    node.freeDisk.map { -$0 }, limit: -gauge.limit, closeFrom: -gauge.limit - closeRoomBytes,
                    earlier: previousCause?.approach)
            else { return nil }
            let isClose = approach.room <= closeRoomBytes
            guard isClose || !isWithinRetention(approach, on: name, facts) else { return nil }
            let use = ByteUse(.disk, on: name, grown: approach.grown, facts)
            return Self(gauge: gauge, approach: approach, use: use).detection(
                .warning, subject, with: use.objects, lasted: approach.lasted, chart: (.freeDisk, node.freeDisk))
        }
    }

    /// Whether streams account for the growth, and their retention will stop it before the limit.
    private static func isWithinRetention(_ approach: Approach, on node: String, _ facts: Facts) -> Bool {
        let growingStreams = facts.queues(on: node).filter {
            $0.record.type == .stream && $0.total.change(over: facts.patience) != 0
        }
        // Retention deletes whole segments, so a stream can exceed its size limit by one segment.
        let maxSizes = growingStreams.compactMap { stream in
            stream.rules["max-length-bytes"]?.integerValue.map { retainedBytes in
                let segmentBytes = stream.rules["stream-max-segment-size-bytes"]?.integerValue ?? defaultSegmentBytes
                return Double(retainedBytes) + Double(segmentBytes)
            }
        }
        let maxTotalBytes = maxSizes.reduce(0, +)
        let streamsExplainGrowth = Double(approach.grown) <= maxTotalBytes
        guard streamsExplainGrowth else { return false }
        let growthThatReachesLimit = approach.grown + approach.room
        return maxTotalBytes < Double(growthThatReachesLimit)
    }

    var clients: [Client] { use.clients }

    var summary: String {
        let isAboveLimit = approach.room > 0
        let position = isAboveLimit ? "\(Figures.bytes(approach.room)) above" : "below"
        return "free disk space is \(position) its limit\(approach.forecast): \(use.clause)"
    }

    var figure: String { approach.room > 0 ? "\(Figures.bytes(approach.room)) above the limit" : "below the limit" }

    var evidence: [String] {
        let loss = approach.perSecond.map { " It falls by \(Figures.wholeBytes($0))/s on average." } ?? ""
        return ["\(Figures.bytes(gauge.level)) is free, and the limit is \(Figures.bytes(gauge.limit)).\(loss)"]
            + use.evidence
    }

    var outlook: String? { approach.room > 0 ? "At the limit, the disk alarm blocks all publishers." : nil }
    var remedies: [Remedy] { use.remedies }
}

/// A node is running out of file descriptors. There is no alarm for that, and the health checks still pass.
struct DescriptorsLow: ProblemRule {
    static let kind = Problem.Kind.descriptorsLow
    static let layer = Layer.symptom(.nearingLimit)
    static let needs = [Source.nodes]

    /// Above this share of the limit, there would be no room for the clients of a failed node.
    private static let closeShare = 0.8
    /// The minimum share of the limit at which a rising descriptor count is reported. Below it a rise is normal,
    /// because clients connect in waves.
    private static let minShare = 0.5

    let gauge: NodeResources.Gauge
    let approach: Approach
    /// The user whose connections to the node take more than half of the descriptors in use; nil if there is none.
    let user: (name: String, connections: Int)?

    static func find(in facts: Facts) -> [Detection] {
        facts.observed.resources.compactMap { name, node in
            let subject = BrokerObject(.node, name)
            let previousCause = facts.problem(kind, of: subject)?.cause as? Self
            guard let gauge = node.latest.descriptors, gauge.limit > 0, gauge.share >= minShare,
                let approach = Approach(
                    node.descriptors, limit: gauge.limit, closeFrom: gauge.level(atShare: closeShare),
                    earlier: previousCause?.approach)
            else { return nil }
            let users = facts.observed.clients.connections.values.filter { $0.info.node == name }.compactMap(
                \.info.user)
            let counts = Dictionary(grouping: users, by: \.exact).map {
                (name: $0.key.wrappedValue, connections: $0.value.count)
            }
            // Each connection takes one descriptor, so this user holds more than half of those in use.
            let mainUser = counts.first { $0.connections * 2 > gauge.level }
            return Self(gauge: gauge, approach: approach, user: mainUser).detection(
                .warning, subject, with: mainUser.map { [BrokerObject(.user, $0.name)] } ?? [], lasted: approach.lasted,
                chart: (.descriptors, node.descriptors))
        }
    }

    var summary: String {
        let reason = user.map { ": user \($0.name) has \($0.connections.counting("connection"))" } ?? ""
        return
            "uses \(gauge.level.grouped) of its limit of \(gauge.limit.counting("file descriptor"))\(approach.forecast)\(reason)"
    }

    var figure: String { "\(gauge.level.brief) of \(gauge.limit.brief) in use" }

    var evidence: [String] { ["Each connection and each open file of a queue takes one descriptor."] }
    var outlook: String? {
        "At the limit, the node accepts no connections, and queues that need a file can fail. There is no alarm."
    }

    var remedies: [Remedy] {
        [
            Remedy("Let the clients share connections, or send some to another node."),
            Remedy(
                "Raise the node's limit (ulimit -n, or LimitNOFILE for systemd). That takes effect with its next start."
            ),
        ]
    }
}

extension NodeResources.Gauge {
    fileprivate var share: Double { Double(level) / Double(limit) }

    fileprivate func level(atShare share: Double) -> Int { Int(share * Double(limit)) }
}
