import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenBasics
import WarrenClientPanels
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTestSupport

@testable import WarrenAdminPanels
@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

/// Makes the console's changes on random topologies. After each change, all objects and counts of the vhost must be
/// those from before, with the change itself and the side effects that its dialog has listed.
@Suite("a change does what its dialog lists, and nothing else", .integration, .ownThread)
struct SideEffectPropertyTests {
    /// Topologies that run at once: each mostly waits for the broker's statistics.
    private static let width = 20

    private static var seeds: [UInt64] {
        let environment = ProcessInfo.processInfo.environment
        if let seed = environment["WARREN_TOPOLOGY_SEED"].flatMap(UInt64.init) { return [seed] }
        let first = UInt64.random(in: 0..<1_000_000_000)
        return Array(first..<first + (environment["WARREN_TOPOLOGIES"].flatMap(UInt64.init) ?? 4))
    }

    @Test("on a Warren")
    func warren() async throws { try await check(try await TestBroker.warren()) }

    @Test("on a RabbitMQ", arguments: RabbitMQRelease.available(.v4_3))
    func rabbitMQ(_ release: RabbitMQRelease) async throws {
        let quickStatistics =
            ["collect_statistics_interval = 100", "{quorum_tick_interval, 500}"]
            + ["global", "basic", "detailed"].map { "management.sample_retention_policies.\($0).minute = 1" }
        try await check(try await TestBroker.rabbitMQ(release, config: quickStatistics))
    }

    private func check(_ broker: TestBroker) async throws {
        let seeds = Self.seeds
        print("\(seeds.count) topologies from seed \(seeds[0]); WARREN_TOPOLOGY_SEED replays one")
        let url = try EndpointURL(try #require(broker.managementURL))
        let uri = try AMQPURI(broker.uri)
        let made = try await withThrowingTaskGroup(of: [String: Int].self) { group in
            for lane in 0..<UInt64(Self.width) {
                let own = seeds.filter { $0 % UInt64(Self.width) == lane }
                if !own.isEmpty { group.addTask { try await Self.check(own, url, uri) } }
            }
            var made: [String: Int] = [:]
            for try await counts in group { made.merge(counts, uniquingKeysWith: +) }
            return made
        }
        print(made.sorted { $0.key < $1.key }.map { "\($0): \($1)" }.joined(separator: ", "))
        broker.stop()
    }

    /// Returns how often each kind of change was made.
    private static func check(_ seeds: [UInt64], _ url: EndpointURL, _ uri: AMQPURI) async throws -> [String: Int] {
        let endpoint = try RemoteEndpoint(url, credentials: Credentials(for: url, environment: [:]))
        var made: [String: Int] = [:]
        for seed in seeds {
            var run = try TopologyRun(seed: seed, endpoint: endpoint, broker: uri)
            do { try await run.run() } catch {
                Issue.record("WARREN_TOPOLOGY_SEED=\(seed): \(error)\nafter \(run.history)")
            }
            made.merge(run.made, uniquingKeysWith: +)
        }
        await endpoint.shutdown()
        return made
    }
}

/// One topology, and every kind of change on it in a random order.
private struct TopologyRun {
    private enum Step: CaseIterable {
        case declare, bind, unbind, purge, browse, publish, publishToExchange, move, copy
        case deleteQueue, deleteAndUndo, purgeWithCopy, deleteWithCopy, deleteMarked, deleteExchange
        case setPolicy, setOtherPolicy, setOperatorPolicy, clearPolicy
        case permissions, closeConnection, deleteUser
    }

    private struct Failure: Error, CustomStringConvertible { let description: String }

    private var rng: SplitMix64
    private let topology: RandomTopology
    private let endpoint: RemoteEndpoint
    private let broker: AMQPURI
    private let context: BrokerServices
    private let folder: TemporaryFolder
    private var expected: VhostContents
    private(set) var history: [String] = []
    /// How often each kind of change was made, and how often a dialog listed side effects.
    private(set) var made: [String: Int] = [:]

    init(seed: UInt64, endpoint: RemoteEndpoint, broker: AMQPURI) throws {
        folder = try TemporaryFolder()
        var rng = SplitMix64(seed: seed)
        topology = RandomTopology(vhost: "t\(seed)", &rng)
        self.rng = rng
        self.endpoint = endpoint
        self.broker = broker
        expected = VhostContents(topology)
        let monitor = PollingClient(endpoints: [endpoint], interval: .seconds(1), queues: QueuePageRequest()) { _ in }
        context = BrokerServices(endpoint: endpoint, monitor: monitor, mover: MessageMover { () in [broker] })
    }

    mutating func run() async throws {
        let connections = try await topology.build(on: broker, through: endpoint)
        try await compare()
        for step in Step.allCases.shuffled(using: &rng) {
            history.append("step \(step)")
            try await take(step)
            try await compare()
        }
        let deletion = ConsoleOrder.deleteVhost(topology.vhost)
        let radius = try await deletion.order.readConsequences(PlanSource(endpoint)).get()
        let words = radius.describe("")
        try require(words[0].hasPrefix(expected.queues.count.counting("queue")), "the dialog says \(words)")
        let harms = radius.harms.filter { $0.risk == .closedConnections }.map(\.sentence)
        let closed =
            expected.clients.isEmpty ? [] : ["\(expected.clients.count.counting("connection")) will be closed."]
        try require(harms == closed, "the dialog asks for \(harms)")
        _ = try await deletion.order.run(context).get()
        try require(await deletion.order.isDone(at: endpoint) == true, "the vhost is still there")
        for connection in connections { await connection.abort() }
    }

    /// The statistics lag, so this waits. A late effect that no dialog has listed fails the next comparison.
    private func compare() async throws {
        var found = expected
        do {
            try await eventually("the listed effects", every: .milliseconds(250)) {
                found = try await VhostContents(topology.vhost, at: endpoint, expecting: expected)
                return found == expected ? true : nil
            }
        } catch is DeadlinePassed {
            throw Failure(
                description:
                    "listed: \(expected.lines(differingFrom: found))\nreal: \(found.lines(differingFrom: expected))")
        }
    }

    private func require(_ condition: Bool, _ failure: @autoclosure () -> String) throws {
        if !condition { throw Failure(description: failure()) }
    }

    /// RabbitMQ 4.3 answers 500 for its list of users while another topology deletes a user.
    private func reread<Value>(_ read: () async throws(EndpointError) -> Value) async throws(EndpointError) -> Value {
        do throws(EndpointError) {
            return try await read()
        } catch .server(500, _) {
            return try await read()
        }
    }

    private func id(_ name: String) -> ObjectID { ObjectID(vhost: topology.vhost, name: name) }

    // MARK: Making a change

    /// Reads what the dialog lists, makes the change, and expects the listed side effects. Returns nil if the change is
    /// refused, which it may be only for a name without a URL, or if `mayFail`.
    @discardableResult
    private mutating func change(
        _ consoleOrder: ConsoleOrder, on names: [String] = [], mayFail: Bool = false
    ) async throws -> (result: OrderResult, radius: BlastRadius)? {
        history.append(
            "\(consoleOrder.words.verb) \(consoleOrder.words.noun) \(consoleOrder.words.title) \(consoleOrder.logged)")
        // The keys for an exclusive queue are grey.
        if names.contains(where: { expected.queues[$0]?.isExclusive == true }) { return nil }
        let isRefusable = mayFail || names.contains { [".", ".."].contains($0) }
        do throws(EndpointError) {
            let radius = try await reread { () throws(EndpointError) in
                try await consoleOrder.order.readConsequences(PlanSource(endpoint)).get()
            }
            history += radius.effects.sentences
            let result = try await consoleOrder.order.run(context).get()
            expected.apply(radius.effects)
            made["\(consoleOrder.words.verb) \(consoleOrder.words.noun)", default: 0] += 1
            if radius.effects != .empty { made["with side effects", default: 0] += 1 }
            return (result, radius)
        } catch {
            try require(isRefusable && !error.leavesResultUnknown, error.message)
            history.append("refused: \(error.message)")
            return nil
        }
    }

    private mutating func take(_ step: Step) async throws {
        let queues = expected.queues.keys.sorted()
        guard let queue = rng.pick(queues) else { return }
        let exchange = rng.pick(expected.exchanges.sorted())
        switch step {
        case .declare:
            try await change(.declareQueue(id("new/1"), QueueSettings()))
            try await change(.declareExchange(id("new/2"), ExchangeSettings(type: "fanout", autoDelete: true)))
            expected.queues["new/1"] = VhostContents.Queue()
            expected.exchanges.insert("new/2")
        case .bind:
            guard let exchange, exchange != "dlx" else { return }
            let binding = BindingInfo(vhost: topology.vhost, source: exchange, destination: queue, routingKey: "new")
            if try await change(.bind(binding), on: [exchange, queue]) != nil { expected.bindings.insert(binding) }
        case .unbind: try await unbind()
        case .purge:
            if try await change(.purgeQueue(id(queue)), on: [queue]) != nil { expected.queues[queue]?.ready = 0 }
        case .browse: try await browse(queue)
        case .purgeWithCopy, .deleteWithCopy: try await keepCopy(of: queue, deletes: step == .deleteWithCopy)
        case .publish: try await publish(to: "", key: queue)
        case .publishToExchange: if let exchange { try await publish(to: exchange, key: "k") }
        case .move, .copy: try await move(to: queue, keeps: step == .copy)
        case .deleteQueue, .deleteAndUndo: try await delete(queue, undoes: step == .deleteAndUndo)
        case .deleteMarked: try await deleteMarked()
        case .deleteExchange:
            guard let exchange, try await change(.deleteExchange(id(exchange)), on: [exchange]) != nil else { return }
            expected.exchanges.remove(exchange)
        case .setPolicy, .setOtherPolicy, .setOperatorPolicy: try await setPolicy(step, for: queue)
        case .clearPolicy:
            guard let policy = rng.pick(expected.policies.sorted { $0.name < $1.name }) else { return }
            try await change(policy.isOperator ? .clearOperatorPolicy(policy.id) : .clearPolicy(policy.id))
            expected.policies.remove(policy)
        case .permissions:
            guard let client = rng.pick(expected.clients.keys.sorted()) else { return }
            let user = try await reread { () throws(EndpointError) in
                try await ListedUser.read(endpoint, user: client)
            }
            try await change(.clearPermission(PermissionCell(user: user, vhost: topology.vhost), isLogin: false))
            try await change(.setPermission(topology.permission(of: client)))
        case .closeConnection, .deleteUser: try await disconnect(deletesUser: step == .deleteUser)
        }
    }

    private mutating func unbind() async throws {
        let listed = try await endpoint.bindings(.all(vhost: topology.vhost)).filter { !$0.source.isEmpty }
        guard let binding = rng.pick(listed.sorted { "\($0.withoutKey)" < "\($1.withoutKey)" }),
            try await change(.unbind(binding), on: [binding.source, binding.destination]) != nil
        else { return }
        expected.bindings.remove(binding.withoutKey)
    }

    /// The change itself is one more message in every queue that the key reaches, unless that queue refuses it.
    private mutating func publish(to exchange: String, key: String) async throws {
        var reached = Set(exchange.isEmpty ? [key] : [])
        var exchanges = [exchange]
        for place in 0...expected.exchanges.count where place < exchanges.count {
            let isDirect = topology.exchanges.contains { $0.exchange == exchanges[place] && $0.type == "direct" }
            for binding in expected.bindings where binding.source == exchanges[place] {
                if isDirect, binding.routingKey != key { continue }
                if binding.destinationType == .queue { reached.insert(binding.destination) }
                if binding.destinationType == .exchange, !exchanges.contains(binding.destination) {
                    exchanges.append(binding.destination)
                }
            }
        }
        // With statistics the list may still have the policy from before the last step.
        let refusing = try await endpoint.reader.queues(in: topology.vhost).filter { [expected] in
            let rules = QueueRules($0, on: .unknown)
            return reached.contains($0.name) && rules.refusesWhenFull
                && expected.queues[$0.name]?.ready ?? 0 >= rules.maxLength ?? .max

        }
        // A message that only some of its queues take has no result that a broker could report.
        guard refusing.isEmpty || reached.count == 1 else { return }
        let message = OutgoingMessage(routingKey: key, payload: Array("m".utf8))
        guard try await change(.publish(id(exchange), message), on: [exchange], mayFail: !refusing.isEmpty) != nil
        else {
            return
        }
        if refusing.isEmpty { for queue in reached { expected.add(1, to: queue) } }
    }

    /// A move lists no side effects, and must have none: it may refuse, or stop early.
    private mutating func move(to target: String, keeps: Bool) async throws {
        // A dead letter that dies in the same queue again is dropped as a cycle.
        let sources = expected.queues.keys.sorted().filter { $0 != target && !RandomTopology.sinks.contains($0) }
        guard let source = rng.pick(sources) else { return }
        let order = MoveOrder(from: id(source), to: .queue(target), count: rng.number(1...4), keeps: keeps)
        guard case .moved(let tally, _)? = try await change(.move(order), mayFail: true)?.result else { return }
        history.append(tally.summary(for: order))
        expected.add(tally.moved, to: target)
        if !keeps { expected.add(-tally.moved, to: source) }
    }

    /// Holds some messages, drops, saves or moves the first of them, and puts the others back.
    private mutating func browse(_ queue: String) async throws {
        guard expected.queues[queue]?.isExclusive == false else { return }
        let worker = context.worker(MessageFeedWorker.self)
        let ticket = Ticket(number: 1)
        try await worker.begin(.queue(id(queue), count: 3), ticket, at: endpoint)
        let source = try #require(worker.mover(of: ticket) as? any MessageSource)
        var held: [ReadMessage] = []
        try await eventually("the reading") {
            held += try source.dequeue(atMost: 3)
            return source.hold?.isReading == false ? true : nil
        }
        if let first = held.first {
            let choice = MessageChoice(messages: [first], from: id(queue), holder: ticket, words: "")
            // A dead letter that dies in the same queue again is dropped as a cycle.
            let other = rng.pick(
                expected.queues.keys.sorted().filter { $0 != queue && !RandomTopology.sinks.contains(queue) })
            let target =
                rng.pick([.nowhere, .file(folder.path + "/saved"), other.map(MoveOrder.Target.queue) ?? .nowhere])
                ?? .nowhere
            let consoleOrder: ConsoleOrder =
                target == .nowhere ? .drop(choice) : .move(choice.order(to: target, keeps: false), heldBy: ticket)
            if case .moved(let tally, _)? = try await change(consoleOrder, mayFail: true)?.result {
                expected.add(-tally.moved, to: queue)
                if case .queue(let name) = target { expected.add(tally.moved, to: name) }
            }
        }
        await source.close()
        worker.close()
    }

    /// A queue with unacknowledged messages is not deleted. The undo brings back as many messages as there is room for.
    private mutating func keepCopy(of queue: String, deletes: Bool) async throws {
        guard let counts = expected.queues[queue], !counts.isExclusive, ![".", ".."].contains(queue) else { return }
        let copy = QueueCopy(queue: id(queue), path: "\(folder.path)/\(deletes)", notes: folder.path)
        let offer: ConsoleOrder =
            deletes
            ? .deleteQueue(id(queue), ifEmpty: false, ifUnused: false, copy: copy) : .purgeQueue(id(queue), copy: copy)
        let consoleOrder = try #require(offer.options.last).toggled()
        let before = expected
        // A deletion with a copy is refused while the queue has a consumer.
        guard let (result, radius) = try await change(consoleOrder, mayFail: deletes),
            case .moved(let tally, let order) = result
        else {
            return
        }
        history.append(tally.summary(for: order))
        if deletes, tally.problem == nil { return expected.remove(queue: queue) }
        expected = before
        expected.add(-tally.moved, to: queue)
        guard tally.moved > 0, !deletes, let restore = radius.undos[id(queue)]?.consoleOrder.steps.last else { return }
        try await compare()
        if case .moved(let back, _)? = try await change(restore, mayFail: true)?.result {
            expected.add(back.moved, to: queue)
        }
    }

    private mutating func delete(_ queue: String, undoes: Bool) async throws {
        let before = expected
        let deletion = ConsoleOrder.deleteQueue(id(queue), ifEmpty: false, ifUnused: false)
        guard let radius = try await change(deletion, on: [queue])?.radius else { return }
        expected.remove(queue: queue)
        guard undoes, let undo = radius.undos[id(queue)] else { return }
        let names = [queue] + radius.effects.bindings.flatMap { [$0.source, $0.destination] }
        guard Set(names).isDisjoint(with: [".", ".."]) else { return }
        try await compare()
        for step in undo.consoleOrder.steps { try await change(step) }
        expected.exchanges = before.exchanges
        expected.bindings = before.bindings
        expected.queues[queue] = VhostContents.Queue()
    }

    /// Two queues may be the last two destinations of an exchange.
    private mutating func deleteMarked() async throws {
        let free = expected.queues.filter { !$1.isExclusive && ![".", ".."].contains($0) }.keys.sorted()
        let marked = free.shuffled(using: &rng).prefix(2).map(id)
        history.append("delete \(marked)")
        expected.apply(try await SideEffects.read(marked.map(BrokerOperation.deleteQueue), at: endpoint))
        for queue in marked {
            _ = try await ConsoleOrder.deleteQueue(queue, ifEmpty: false, ifUnused: false).order.run(context).get()
            expected.remove(queue: queue.name)
        }
    }

    /// Sets a limit for one queue, or for all but the sinks: their order of taking a new limit is not defined.
    private mutating func setPolicy(_ step: Step, for queue: String) async throws {
        var definition: [String: JSONValue] = ["max-length": .integer(rng.number(1...7))]
        let isForOne = rng.chance(50)
        let isQuorum = topology.queues.contains { $0.name == queue && $0.isQuorum }
        if step != .setOperatorPolicy, isForOne, !isQuorum, rng.chance(40) { definition["overflow"] = "reject-publish" }
        if step != .setOperatorPolicy, !isForOne || !RandomTopology.sinks.contains(queue), rng.chance(40) {
            definition["dead-letter-exchange"] = "dlx"
            definition["dead-letter-routing-key"] = "dead"
        }
        var policy = PolicyInfo(
            vhost: topology.vhost, name: "\(step)",
            pattern: isForOne ? "^\(NSRegularExpression.escapedPattern(for: queue))$" : "^(?!dead|grave)",
            appliesTo: "queues", priority: step == .setPolicy ? 1 : 2, definition: definition)
        policy.isOperator = step == .setOperatorPolicy
        try await change(.setPolicy(policy))
        expected.policies.insert(policy)
        try require(await ConsoleOrder.setPolicy(policy).order.isDone(at: endpoint) == true, "the policy does not show")
    }

    /// The change itself ends the client's consumers, and returns their messages.
    private mutating func disconnect(deletesUser: Bool) async throws {
        guard let client = rng.pick(expected.clients.keys.sorted()),
            let connection = try await endpoint.reader.connections(in: topology.vhost).first(where: {
                $0.user == client
            })
        else { return }
        try await change(
            deletesUser ? .deleteUser(client, isLogin: false) : .closeConnection(connection.name, reason: "test"))
        for queue in topology.queues where expected.clients[client]?.contains(queue.name) == true {
            guard var counts = expected.queues[queue.name], let held = queue.consumers[client] else { continue }
            counts.unacked = counts.unacked.map { $0 - held }
            counts.consumers = counts.consumers.map { $0 - 1 }
            expected.queues[queue.name] = counts
            expected.add(held, to: queue.name)
        }
        expected.clients[client] = nil
    }
}
