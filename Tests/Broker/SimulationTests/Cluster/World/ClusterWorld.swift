import WarrenBasics
import WarrenRaft

@testable import WarrenEngine

/// A whole cluster on virtual time: nodes, their disks and clocks, the links between them, and clients, everything
/// decided by one seed. See `ClusterWeather` for the faults, `ClusterLink` for the network, and `ClusterLedger`,
/// `LogWatch` and `ClusterWorld+Ending` for the checks.
final class ClusterWorld {
    let seed: UInt64
    var random: SplitMix64
    /// Virtual nanoseconds.
    private(set) var time: UInt64 = 1_000_000_000
    /// Events handled so far.
    private(set) var step = 0
    private var events = EventQueue<ClusterEvent>()
    var trace: Trace
    var statistics = ClusterStatistics()
    private(set) var failure: SimulationFailure?
    let weather: ClusterWeather
    let topology: ClusterTopology
    let fault: ClusterFault?

    private(set) var nodes: [ClusterNode] = []
    private(set) var links: [ClusterLink] = []
    private(set) var clients: [ClusterClient] = []
    var lastPartition = 0
    /// Whether faults occur.
    private(set) var isStormy = false
    private(set) var isEnding = false
    var actionsLeft = 0
    private var lastNumber = 0

    private(set) lazy var ledger = ClusterLedger(world: self)
    let logs = LogWatch()
    let mirrors = MirrorWatch()

    /// The most events of a seed: more of them count as an endless loop.
    private static let stepLimit = 3_000_000

    /// - Parameters:
    /// - fault: A fault planted in the cluster.
    /// - place: The fault that this world is made to find, planted or not.
    init(seed: UInt64, fault: ClusterFault? = nil, madeFor place: ClusterFault? = nil, isReadable: Bool = false) {
        self.seed = seed
        self.fault = fault
        var random = SplitMix64(seed: seed)
        trace = Trace(isReadable: isReadable)
        weather = place.map { ClusterWeather(&random, for: $0) } ?? ClusterWeather(&random)
        topology = ClusterTopology(weather.features)
        self.random = random
        nodes = (1...UInt32(weather.nodes)).map { ClusterNode($0, in: self) }
        for (place, low) in nodes.enumerated() {
            for high in nodes[(place + 1)...] { links.append(ClusterLink(low, high, in: self)) }
        }
        trace.say { "seed \(seed): \(weather)" }
    }

    // MARK: Running

    /// Runs the seed to its end. Throws what was wrong.
    func run() throws(SimulationFailure) {
        for node in nodes { node.start() }
        try crashFirstStarts()
        try setUp()
        isStormy = true
        actionsLeft = random.between(100, 400)
        for _ in 0..<random.between(2, 5) {
            let client = addClient()
            plan(.connect(client), after: random.nanoseconds(upToMicroseconds: 5000))
            plan(.act(client), after: random.nanoseconds(upToMicroseconds: 20_000))
        }
        plan(.mishap, after: random.nanoseconds(upToMicroseconds: weather.calmMilliseconds * 1000))
        try runUntil { actionsLeft <= 0 }
        isEnding = true
        isStormy = false
        try end()
    }

    func addClient() -> ClusterClient {
        let client = ClusterClient(world: self, number: clients.count + 1)
        clients.append(client)
        return client
    }

    /// Runs until `isDone`, for at most so many virtual milliseconds; returns whether it is done.
    @discardableResult
    func run(_ milliseconds: UInt64, until isDone: () -> Bool = { false }) throws(SimulationFailure) -> Bool {
        let limit = time + milliseconds * 1_000_000
        try runUntil { isDone() || time >= limit }
        return isDone()
    }

    func runUntil(_ isDone: () -> Bool) throws(SimulationFailure) {
        while !isDone(), failure == nil, let (when, event) = events.next() {
            time = max(time, when)
            step += 1
            trace.add(time)
            handle(event)
            if step > Self.stepLimit { fail("no end after \(step) events") }
        }
        if let failure { throw failure }
    }

    private func handle(_ event: ClusterEvent) {
        switch event {
        case .tick(let node, let life): whenAwake(node, life, event) { node.tickIsDue() }
        case .alarm(let node, let life, let at): whenAwake(node, life, event) { node.alarmIsDue(at) }
        case .restart(let node): node.start()
        case .arrival(let end): whenAwake(end.node, end.node.life, event) { end.arrived() }
        case .lateFrame(let end, let epoch, let bytes):
            whenAwake(end.node, end.node.life, event) { end.arrivedLate(bytes, epoch) }
        case .reconnect(let link): link.connect()
        case .unstall(let end, let number): end.unstall(number)
        case .flushDone(let disk): disk.flushDone()
        case .readDone(let disk, let number): disk.readDone(number)
        case .toNode(let connection): whenAwake(connection.home, connection.life, event) { connection.deliverToNode() }
        case .toClient(let connection): connection.deliverToClient()
        case .connect(let client): client.connect()
        case .act(let client): client.turn()
        case .ambush(let node, let life): if node.life == life { ambush(node) }
        case .interruption(let node, let life): if node.life == life { interrupt(node) }
        case .coup(let node, let life, let voter): if node.life == life { overthrow(node, voter) }
        case .mishap: mishap()
        case .relief(let mishap): relieve(mishap)
        }
    }

    /// Does the work of a node's event: later if the node is paused, never if that life of the node is over.
    private func whenAwake(_ node: ClusterNode, _ life: Int, _ event: ClusterEvent, _ work: () -> Void) {
        if node.pausedUntil > time {
            events.plan(event, at: node.pausedUntil)
        } else if node.life == life {
            work()
        }
    }

    // MARK: What the world's parts use

    func plan(_ event: ClusterEvent, after delay: UInt64) { events.plan(event, at: time + delay) }

    /// Now, for the trace: seconds since the world began.
    var clock: String {
        let micro = (time - 1_000_000_000) / 1000
        let digits = String(micro % 1_000_000)
        return "[\(micro / 1_000_000).\(String(repeating: "0", count: 6 - digits.count))\(digits)]"
    }

    func link(_ one: UInt32, _ other: UInt32) -> ClusterLink {
        let low = min(one, other)
        let high = max(one, other)
        guard let link = links.first(where: { $0.low.number == low && $0.high.number == high }) else {
            preconditionFailure("there is no link \(low)-\(high)")
        }
        return link
    }

    func links(of node: ClusterNode) -> [ClusterLink] { links.filter { $0.low === node || $0.high === node } }

    func delay(_ link: ClusterLink) -> UInt64 {
        let jitter = random.chance(2) ? 60_000 : Int(link.latency / 1000) + 1
        return link.latency + random.nanoseconds(upToMicroseconds: jitter)
    }

    func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    /// Stops the run; only the first reason counts.
    func fail(_ reason: String) {
        guard failure == nil else { return }
        trace.say { "\(clock) FAILED: \(reason)" }
        failure = SimulationFailure(step: step, reason: "\(clock) \(reason)")
    }

    // MARK: Looking on

    /// Checks a node after each of its events.
    func lookAt(_ node: ClusterNode) {
        guard let broker = node.node else { return }
        plantFaults(in: node)
        let up = broker.replicas.upNodes
        if up != node.upNodes {
            for lost in node.upNodes where !up.contains(lost) {
                ledger.parted(node.number, lost)
                mirrors.lost(lost, by: node.number, at: time)
                trace.say { "\(clock) node \(node.number) takes \(lost) for down" }
            }
            for found in up where !node.upNodes.contains(found) {
                mirrors.found(found, by: node.number, at: time)
                trace.say { "\(clock) node \(node.number) takes \(found) for up" }
            }
            node.upNodes = up
        }
        if broker.isInMinority != node.isInMinority {
            node.isInMinority.toggle()
            trace.say { "\(clock) node \(node.number) is \(node.isInMinority ? "" : "not ")in a minority" }
            // The node has lost all connections, also those that clients have through other nodes.
            if node.isInMinority { for other in nodes { ledger.parted(node.number, other.number) } }
        }
        lookAtLogs(of: node)
        if logs.hasVoted(broker, number: node.number) { voted(node) }
    }

    func lookAtLogs(of node: ClusterNode) {
        guard let broker = node.node else { return }
        let elections = logs.elections
        if let wrong = logs.look(at: broker, number: node.number, life: node.life, time: time, &trace, clock) {
            fail(wrong)
        }
        if let wrong = mirrors.look(at: broker, in: self) { fail(wrong) }
        if logs.elections > elections { elected(node) }
    }

    func crashed(_ node: ClusterNode, _ ending: SurvivingDisk.Ending) {
        statistics.crashes += 1
        if ending == .power { statistics.powerLosses += 1 }
        ledger.crashed(node.number)
        logs.crashed(node.number)
        for client in clients { client.connection?.nodeCrashed(node) }
    }

    func plantFaults(in node: ClusterNode) {
        guard let planted = fault?.inGroups, let broker = node.node else { return }
        for replica in broker.replicas.all { replica.group.plantedFault = planted }
    }
}
