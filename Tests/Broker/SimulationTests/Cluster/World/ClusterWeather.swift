import WarrenBasics
import WarrenJournal
import WarrenRaft

@testable import WarrenEngine

/// The settings of a seed's world: which faults occur and how often, and how slow everything is.
struct ClusterWeather {
    var nodes: Int
    /// How many frames are lost, doubled or overtaken where `ClusterLink` allows it, in thousandths.
    var lossiness: Int
    var isLossy: Bool { lossiness > 0 }
    let hasBadClocks: Bool
    let keepsNothingWarm: Bool
    /// The longest delay of a tick, and the usual longest of a sync.
    var tickMicroseconds: Int
    var syncMicroseconds: Int
    /// Choices for the usual longest latency of a link, in microseconds.
    var latencies = [100, 500, 3000]
    let segmentBytes: Int
    var snapshotEntries: Int
    /// Milliseconds between mishaps, on average.
    var calmMilliseconds: Int
    /// How likely each kind of mishap is against the others.
    var crashes: Int
    var partitions: Int
    var resets: Int
    var pauses: Int
    var slowDisks: Int
    /// How often a node that has just voted for another crashes at once and is back soon; percent.
    var ambushPercent: Int
    /// How often a node that was just elected is cut off before it can announce that, and one of its voters crashes;
    /// percent.
    var coupPercent: Int
    /// How often a node that has been sent a commit crashes before its disk has that, and is back soon; percent.
    var commitAmbushPercent: Int
    /// How often a link of a node that has been sent a commit breaks while it commits; percent.
    var commitBreakPercent = 0
    /// Whether clients do most of their work in transactions. Otherwise a world has only a few commits.
    var favoursTransactions = false
    /// A node's clock may show another time of day after a restart.
    let hasJumpingClocks: Bool
    /// A disk may count as damaged after a crash: one at a time, while the others have all data.
    let spoilsDisks: Bool
    /// The first nodes, whose disks are slower than the others' all the time.
    var laggards = 0
    /// Whether crashes hit the node that leads the metadata.
    var isHardOnLeaders = false
    /// Whether crashed nodes are back at once.
    var isBackAtOnce = false
    var features: [ClusterFeature]
    /// See `NodeConfiguration.maxSlice`.
    var maxSlice: Int

    init(_ random: inout SplitMix64) {
        nodes = random.chance(75) ? 3 : 5
        lossiness = random.pick([0, 0, 10, 60, 200])
        hasBadClocks = random.chance(70)
        keepsNothingWarm = random.chance(30)
        tickMicroseconds = random.pick([5, 100, 1000])
        syncMicroseconds = random.pick([300, 2000, 10_000])
        segmentBytes = random.pick([6000, 20_000, 200_000, Journal.segmentBytes])
        snapshotEntries = random.pick([16, 64, 4096])
        calmMilliseconds = random.pick([60, 200, 600])
        crashes = random.pick([0, 2, 6])
        partitions = random.pick([0, 2, 6])
        resets = random.pick([0, 1, 4])
        pauses = random.pick([0, 1])
        slowDisks = random.pick([0, 1])
        ambushPercent = random.pick([0, 0, 0, 2, 10])
        commitAmbushPercent = ambushPercent
        coupPercent = ambushPercent
        hasJumpingClocks = random.chance(30)
        spoilsDisks = random.chance(40)
        features = ClusterFeature.allCases.filter { _ in random.chance(35) }
        maxSlice = random.pick([1, 2, 5, .max])
        favoursTransactions = random.chance(15)
    }

    /// A world in which the checks notice this fault soon.
    init(_ random: inout SplitMix64, for fault: ClusterFault) {
        self.init(&random)
        features = []
        favoursTransactions = false
        switch fault {
        case .earlierPolicies:
            // Restarts with many slices of policies still to do.
            features = [.policies]
            maxSlice = 1
            tickMicroseconds = 1000
            crashes = 6
        case .roomPromisedTwice: features = [.keptDeadLetters]
        case .droppedForCommit:
            features = [.overflow]
            favoursTransactions = true
        case .forgottenVote:
            // Two nodes stand for election at once, one of them with a slow disk. The other wins and is cut off, and
            // its voter crashes and forgets the vote: then the slow node asks for that vote too.
            nodes = 3
            lossiness = 0
            latencies = [3000]
            tickMicroseconds = 100
            syncMicroseconds = 300
            calmMilliseconds = 300
            crashes = 6
            partitions = 0
            resets = 0
            pauses = 0
            slowDisks = 0
            laggards = 1
            ambushPercent = 0
            coupPercent = 60
            isHardOnLeaders = true
            isBackAtOnce = true
        case .truncatedCommit:
            // Many late messages, and leaders that crash once these have arrived.
            nodes = 3
            lossiness = 200
            calmMilliseconds = 60
            crashes = 6
            partitions = 4
            resets = 0
        case .unmirroredConfirm:
            // Leaders that only clients can reach, until a mirror leads; and leaders that do not come back.
            nodes = 3
            calmMilliseconds = 200
            crashes = 2
            partitions = 6
            pauses = 0
            resets = 0
        case .forgottenPreparation:
            // Nodes that are taken for dead while they commit.
            nodes = 3
            calmMilliseconds = 600
            crashes = 0
            partitions = 1
            resets = 0
            pauses = 0
            slowDisks = 0
            ambushPercent = 0
            coupPercent = 0
            commitAmbushPercent = 0
            // A slow disk and a fast network: most of a commit lies between its preparation and its settlement.
            lossiness = 0
            latencies = [100]
            tickMicroseconds = 100
            syncMicroseconds = 10_000
            favoursTransactions = true
            commitBreakPercent = 50
        case .unmarkedRedelivery:
            // Homes that crash with the transactions of other nodes, which send them again.
            favoursTransactions = true
        case .confirmBeforeMajority, .staleLeaderAnswers, .lostDeduplication, .deadLettersAgain: break
        }
    }
}

/// The faults and their repairs.
extension ClusterWorld {
    /// Causes a random fault and plans the next one.
    func mishap() {
        guard isStormy else { return }
        plan(.mishap, after: random.nanoseconds(upToMicroseconds: weather.calmMilliseconds * 2000))
        let kinds = [weather.crashes, weather.partitions, weather.resets, weather.pauses, weather.slowDisks]
        let sum = kinds.reduce(0, +)
        guard sum > 0 else { return }
        var roll = random.below(sum)
        let kind = kinds.firstIndex { weight in
            defer { roll -= weight }
            return roll < weight
        }
        switch kind {
        case 0: crashSome()
        case 1: partition()
        case 2:
            let link = random.pick(links)
            link.sever()
            let gap = random.pick([2000, 200_000, 1_500_000])
            plan(.reconnect(link), after: random.nanoseconds(upToMicroseconds: gap))
        case 3: pause()
        default: slowDisk()
        }
    }

    /// All nodes end at once and start again: their common process ends, or the machine does.
    private func crashAll() {
        let ending: SurvivingDisk.Ending = random.chance(50) ? .power : .process
        trace.say { "\(clock) all nodes end at once" }
        statistics.endings += 1
        for node in nodes where node.isRunning { node.crash(ending) }
        let gap = random.nanoseconds(upToMicroseconds: 50_000)
        for node in nodes { plan(.restart(node), after: gap) }
    }

    private func crashSome() {
        if random.chance(8) { return crashAll() }
        // Mostly one node; sometimes several, as when the power fails in a building.
        let count = random.chance(80) ? 1 : random.between(1, nodes.count)
        let ending: SurvivingDisk.Ending = random.chance(60) ? .power : .process
        for _ in 0..<count {
            let leaders = weather.isHardOnLeaders ? nodes.filter(\.leadsMetadata) : []
            let node = random.pick(leaders.isEmpty ? nodes : leaders)
            guard node.isRunning else { continue }
            let isSpoiled = weather.spoilsDisks && maySpoil(node) && random.chance(60)
            node.crash(ending)
            if isSpoiled { node.spoil() }
            let gap = weather.isBackAtOnce ? 5000 : random.pick([10_000, 300_000, 2_500_000])
            plan(.restart(node), after: random.nanoseconds(upToMicroseconds: gap))
        }
    }

    /// Whether all other nodes have their data: then each group has all its members, and these agree on the membership.
    private func maySpoil(_ node: ClusterNode) -> Bool {
        // A node that has not caught up has not opened its members yet.
        guard nodes.allSatisfy(\.isServing) else { return false }
        let othersHaveTheirData = nodes.allSatisfy { $0 === node || $0.spoiledThrough == nil }
        guard othersHaveTheirData else { return false }
        let replicas = nodes.flatMap { $0.node?.replicas.all.filter { !$0.isLost } ?? [] }
        let memberships = Dictionary(grouping: replicas, by: \.group.id).values
        // order-free: each group by itself
        return memberships.allSatisfy { members in
            let voters = members.map(\.group.member).sorted()
            return members.allSatisfy {
                $0.group.membership == Membership(voters: voters)
                    && $0.group.membership(at: $0.group.commitIndex) == $0.group.membership
            }
        }
    }

    /// A node has given its vote to another.
    func voted(_ node: ClusterNode) {
        guard isStormy, weather.ambushPercent > 0, random.chance(weather.ambushPercent) else { return }
        plan(
            .ambush(node, life: node.life),
            after: random.nanoseconds(upToMicroseconds: 2 * weather.syncMicroseconds + 1000))
    }

    /// A client asks a node to commit a transaction.
    func commits(at node: ClusterNode) {
        guard isStormy else { return }
        let span = 2 * weather.syncMicroseconds + 1000
        if weather.commitAmbushPercent > 0, random.chance(weather.commitAmbushPercent) {
            plan(.ambush(node, life: node.life), after: random.nanoseconds(upToMicroseconds: span))
        }
        if weather.commitBreakPercent > 0, random.chance(weather.commitBreakPercent) {
            plan(.interruption(node, life: node.life), after: random.nanoseconds(upToMicroseconds: 2 * span))
        }
    }

    /// Breaks a link of a node for so long that the other node takes it for dead.
    func interrupt(_ node: ClusterNode) {
        guard isStormy else { return }
        let link = random.pick(links(of: node))
        link.sever()
        plan(.reconnect(link), after: random.nanoseconds(upToMicroseconds: 1_500_000))
    }

    func ambush(_ node: ClusterNode) {
        guard isStormy else { return }
        statistics.ambushes += 1
        node.crash(random.chance(50) ? .power : .process)
        plan(.restart(node), after: random.nanoseconds(upToMicroseconds: 5000))
    }

    /// A node has been elected.
    func elected(_ node: ClusterNode) {
        guard isStormy, weather.coupPercent > 0, random.chance(weather.coupPercent) else { return }
        let voters = nodes.filter { logs.electors.contains($0.number) }
        guard !voters.isEmpty else { return }
        plan(.coup(node, life: node.life, voter: random.pick(voters)), after: 0)
    }

    /// Cuts off a node that was just elected before it can announce that, and crashes one of its voters: in the same
    /// term another node may ask for that vote.
    func overthrow(_ node: ClusterNode, _ voter: ClusterNode) {
        guard isStormy, voter.isRunning else { return }
        statistics.coups += 1
        lastPartition += 1
        trace.say { "\(clock) partition \(lastPartition): node \(node.number), just elected, alone, cut" }
        for link in links(of: node) { link.cut(by: lastPartition) }
        plan(.relief(.partition(lastPartition)), after: random.nanoseconds(upToMicroseconds: 200_000))
        ambush(voter)
    }

    private func pause() {
        let node = random.pick(nodes)
        let length = random.nanoseconds(upToMicroseconds: random.pick([20_000, 200_000, 1_200_000]))
        node.pausedUntil = max(node.pausedUntil, time + length)
        statistics.pauses += 1
        trace.say { "\(clock) node \(node.number) stands still for \(length / 1_000_000) ms" }
    }

    private func slowDisk() {
        let node = random.pick(nodes)
        node.isDiskSlow = true
        statistics.slowDisks += 1
        trace.say { "\(clock) the disk of node \(node.number) is slow" }
        plan(.relief(.slowDisk(node)), after: random.nanoseconds(upToMicroseconds: 2_000_000))
    }

    /// The links to cut, in one of the classic shapes of a partition.
    private func shape() -> (String, [ClusterLink]) {
        let order = shuffled(nodes)
        // Only a larger cluster has room for a ring.
        if nodes.count >= 5, random.chance(40) {
            statistics.rings += 1
            // Each node reaches its two neighbours: all have a majority, and no two have the same one.
            let joined = order.indices.map { place in
                let neighbours = [order[place].number, order[(place + 1) % order.count].number]
                return neighbours.sorted()
            }
            return ("a ring", links.filter { !joined.contains([$0.low.number, $0.high.number]) })
        }
        switch random.below(3) {
        case 0:
            let alone = order[0]
            statistics.isolations += 1
            return ("node \(alone.number) alone", links(of: alone))
        case 1:
            statistics.halves += 1
            let half = Set(order.prefix(nodes.count / 2).map(\.number))
            let apart = links.filter { half.contains($0.low.number) != half.contains($0.high.number) }
            return ("\(half.sorted()) apart from the others", apart)
        default:
            let link = random.pick(links)
            return (link.name, [link])
        }
    }

    private func shuffled(_ nodes: [ClusterNode]) -> [ClusterNode] {
        var nodes = nodes
        for place in nodes.indices.dropLast() { nodes.swapAt(place, random.between(place, nodes.count - 1)) }
        return nodes
    }

    private func partition() {
        lastPartition += 1
        let number = lastPartition
        let (text, apart) = shape()
        // Either a cut that both sides learn of, or a black hole, in both directions or in one.
        let isHole = random.chance(40)
        let isOneWay = isHole && random.chance(30)
        let how = isHole ? "unseen" : "cut"
        if isHole { statistics.blackHoles += 1 }
        trace.say { "\(clock) partition \(number): \(text), \(how)\(isOneWay ? ", one way" : "")" }
        for link in apart {
            if isHole {
                link.ends[0].stall(number)
                if !isOneWay { link.ends[1].stall(number) }
            } else {
                link.cut(by: number)
            }
        }
        plan(
            .relief(.partition(number)),
            after: random.nanoseconds(upToMicroseconds: random.pick([100_000, 700_000, 3_000_000])))
    }

    func relieve(_ mishap: Mishap) {
        switch mishap {
        case .slowDisk(let node): node.isDiskSlow = false
        case .partition(let number):
            trace.say { "\(clock) partition \(number) ends" }
            for link in links {
                for end in link.ends where end.stall == number {
                    // TCP may have given up meanwhile.
                    if random.chance(50) { link.sever(losingAll: true) }
                    end.unstall(number)
                }
                if link.cuts.remove(number) != nil || !link.isConnected {
                    plan(.reconnect(link), after: random.nanoseconds(upToMicroseconds: 100_000))
                }
            }
        }
    }

    /// Repairs all faults at once, except pauses, which last to their end.
    func heal() {
        trace.say { "\(clock) everything heals" }
        for number in 0...lastPartition { relieve(.partition(number)) }
        for node in nodes {
            node.isDiskSlow = false
            node.start()
        }
        for link in links { plan(.reconnect(link), after: random.nanoseconds(upToMicroseconds: 100_000)) }
    }
}
