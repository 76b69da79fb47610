import WarrenManagementModel

/// What RabbitMQ answers, as seen on 3.13.7, 4.2.5 and 4.3.6 in `Tests/Tools/incidents`.
extension TrueHistory {
    /// An answer, and when it comes.
    struct Reply<Value> {
        var at: Double
        var result: Result<Value, EndpointError>

        func map<Other>(_ transform: (Value) -> Other) -> Reply<Other> {
            Reply<Other>(at: at, result: result.map(transform))
        }
    }

    private enum Reach { case up, stopped, silent, gone }

    func name(_ node: Int) -> String { names[node] }

    private func reach(_ node: Int, from observer: Int, at time: Double) -> Reach {
        let phase = phase(node, at: time)
        if phase == .dead { return .gone }
        if let since = silence(observer, node, at: time) { return time - since < Self.tickTime ? .silent : .gone }
        return phase == .running ? .up : .stopped
    }

    /// A request that waits `wait` for each silent node, unless that answers before. Returns when it ends, and the time of
    /// what it shows.
    private func wait(_ wait: Double, for asked: [Int]? = nil, at observer: Int, from time: Double) -> (
        end: Double, shows: Double
    ) {
        func silent(_ time: Double) -> Int {
            (asked ?? Array(nodes)).count { reach($0, from: observer, at: time) == .silent }
        }
        let end = time + wait * Double(silent(time))
        let early = stride(from: time, to: end, by: 0.25).first { silent($0) == 0 }
        return (early ?? end, early ?? time)
    }

    func members(of queue: Queue, at observer: Int, _ time: Double) -> Reply<[ReplicaStatus]> {
        guard phase(observer, at: time) != .stray else {
            return Reply(at: time, result: .failure(.notFound("the queue")))
        }
        let (end, time) = wait(release == .v4_3 ? 2 : 12, for: queue.members, at: observer, from: time)
        if release != .v4_3, queue.members.contains(where: { reach($0, from: observer, at: time) == .gone }) {
            return Reply(at: end, result: .failure(.server(status: 500, reason: "")))
        }
        let (leader, term) = leader(of: queue, at: time)
        let members = queue.members.map { node in
            var member = ReplicaStatus(node: name(node))
            switch reach(node, from: observer, at: time) {
            case .gone: member.state = "noconnection"
            case .silent: member.state = release == .v4_3 ? "unknown" : "timeout"
            case .stopped: member.state = "noproc"
            case .up:
                member.state = node == leader ? "leader" : "follower"
                member.term = term
            }
            return member
        }
        return Reply(at: end, result: .success(members))
    }

    private func listedNodes(at observer: Int, _ time: Double) -> [NodeInfo] {
        (phase(observer, at: time) == .stray ? [observer] : Array(nodes)).map { node in
            var info = NodeInfo(name: name(node))
            let reach = reach(node, from: observer, at: time)
            let isSplit = split(at: time) != nil && areApart(node, observer, at: time)
            info.running =
                reach == .silent ? release.hasMnesia : reach != .gone && phase(node, at: time) != .idle && !isSplit
            info.beingDrained = phase(node, at: time) == .drained
            return info
        }
    }

    func bareNodes(at observer: Int, _ time: Double) -> Reply<[NodeInfo]> {
        guard phase(observer, at: time) != .stray else {
            return Reply(at: time, result: .success(listedNodes(at: observer, time)))
        }
        let isSilent = nodes.contains { reach($0, from: observer, at: time) == .silent }
        let (end, shows) = wait(release.hasMnesia ? 5 : 10, at: observer, from: time)
        let answeredAt = isSilent ? min(end, time + (release.hasMnesia ? 5 : 10)) : end
        return Reply(at: answeredAt, result: .success(listedNodes(at: observer, shows <= answeredAt ? shows : time)))
    }

    /// A list with statistics waits for as long as a node is silent, and then shows what was when it was asked for.
    private func hanging<Value>(at observer: Int, _ time: Double, _ value: Value) -> Reply<Value> {
        Reply(
            at: phase(observer, at: time) == .stray ? time : wait(100, at: observer, from: time).end,
            result: .success(value))
    }

    func overview(at observer: Int, _ time: Double) -> Reply<Overview> {
        var overview = Overview()
        overview.node = name(observer)
        return hanging(at: observer, time, overview)
    }

    func nodesWithStatistics(at observer: Int, _ time: Double) -> Reply<[NodeInfo]> {
        let listed = listedNodes(at: observer, time).map { info in
            var info = info
            guard let node = nodes.first(where: { name($0) == info.name }) else { return info }
            let others = nodes.filter { $0 != node }
            if let (apart, since) = split(at: time), time > since + 5 {
                info.partitions = (node == apart ? others : [apart]).map(name)
            }
            guard info.running == true, uptime(node, at: time) > 6 else { return info }
            info.uptime = Int(uptime(node, at: time) * 1_000)
            // The rate is that between two samples, the last of which is some seconds old.
            let sampledAt = (time / 5).rounded(.down) * 5
            let linked = others.filter {
                phase($0, at: sampledAt) != .dead && reach($0, from: node, at: sampledAt) != .gone
            }
            info.peerTraffic = Dictionary(
                uniqueKeysWithValues: linked.map { peer in
                    (name(peer), [sampledAt - 5, sampledAt].contains { silence(node, peer, at: $0) == nil })
                })
            return info
        }
        return hanging(at: observer, time, listed)
    }

    /// Its figures are 5 s old, and it names the last leader of a queue that has none.
    func queues(at observer: Int, _ time: Double) -> Reply<[QueueInfo]> {
        let listed = queues.map { queue in
            var info = QueueInfo(vhost: "/", name: queue.name)
            info.durable = true
            info.state = "running"
            info.type = queue.type
            if let home = queue.home {
                info.node = name(home)
                if reach(home, from: observer, at: time) == .gone || phase(home, at: time) == .idle {
                    info.state = "down"
                }
                return info
            }
            let last = stride(from: time - 5, through: -5, by: -0.1).lazy.compactMap { leader(of: queue, at: $0).node }
                .first
            info.leader = last.map(name)
            info.node = last.map(name)
            info.members = queue.members.map(name)
            info.online = queue.members.filter { [.up, .silent].contains(reach($0, from: observer, at: time - 5)) }.map(
                name)
            if (info.online?.count ?? 0) * 2 <= queue.members.count { info.state = "minority" }
            return info
        }
        return hanging(at: observer, time, phase(observer, at: time) == .stray ? [] : listed)
    }
}
