import Synchronization
import Testing
import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

@Suite("Policies")
struct PolicyTests {
    let node: Node
    let client: WireClient

    init() throws {
        node = Node(NodeConfiguration(seed: 1), now: Instant(nanoseconds: 1_000_000_000))
        client = try WireClient(node, opening: [1, 2])
    }

    private func declare(_ name: String, _ arguments: FieldTable = [:]) {
        client.send(QueueDeclare(queue: name, arguments: arguments), 1)
        client.tick()
        client.forgetFrames()
    }

    private func set(
        _ name: String, _ pattern: String, _ definition: FieldTable = ["max-length": .int64(10)],
        to target: Policy.Target = .all, priority: Int64 = 0
    ) {
        node.setPolicy(
            Policy(name: name, pattern: pattern, appliesTo: target, priority: priority, definition: definition), client)
    }

    private func clear(_ name: String) {
        node.change(.clearPolicy(virtualHost: "/", name: name)) { _ in }
        client.tick()
    }

    private func policy(of name: String) throws -> String? {
        try queue(name).policy?.name
    }

    private func queue(_ name: String) throws -> Queue {
        try #require(node.topology.virtualHosts["/"]?.queuesByName[name])
    }

    @Test("of the policies that match the one of the highest priority counts, and of equal ones the first by name")
    func priorities() throws {
        declare("orders")
        set("low", "^or", priority: -1)
        #expect(try policy(of: "orders") == "low")
        set("b", "^or")
        set("a", "rs$")
        set("other", "^x", priority: 9)
        #expect(try policy(of: "orders") == "a")
        set("exchanges", ".*", to: .exchanges, priority: 9)
        set("quorum", ".*", ["ha-mode": .string("all"), "delivery-limit": .int64(3)], priority: 9)
        #expect(try policy(of: "orders") == "a")
        // A queue that is declared later has the policy from the beginning.
        declare("orders.2")
        #expect(try policy(of: "orders.2") == "b")
        clear("b")
        clear("a")
        #expect(try policy(of: "orders") == "low" && policy(of: "orders.2") == "low")
        clear("low")
        #expect(try policy(of: "orders") == nil)
    }

    /// Each further "a" doubles the steps of `^(a+)+$`.
    private let hardName = String(repeating: "a", count: 30) + "!"

    @Test(
        "where a pattern gives no answer, the next policy counts, but no limit drops a message",
        arguments: ["^(a+)+$", "("])
    func doubt(pattern: String) throws {
        declare(hardName, ["x-message-ttl": .int64(60_000), "x-expires": .int64(60_000)])
        for number in 1...3 { client.publish("\(number)", to: "", key: hardName, persistent: false, 1) }
        set("hard", pattern, priority: 1)
        set("short", ".*", ["max-length": .int64(1)])
        let queue = try queue(hardName)
        #expect(queue.policy?.name == "short" && queue.readyCount == 3)
        #expect(queue.limits.messageTTL == nil && queue.limits.expires == nil)
        client.publish("refused", to: "", key: hardName, persistent: false, 1)
        client.tick()
        #expect(queue.readyCount == 3)
        clear("hard")
        #expect(queue.readyCount == 1 && queue.limits.messageTTL == 60_000)
    }

    @Test("where a pattern gives no answer, a quorum queue has no delivery limit")
    func doubtElsewhere() throws {
        let arguments: FieldTable = ["x-queue-type": .string("quorum"), "x-delivery-limit": .int64(1)]
        client.send(QueueDeclare(queue: hardName, durable: true, arguments: arguments), 1)
        set("hard", "^(a+)+$")
        let queue = try queue(hardName)
        #expect(QuorumLimits(queue.settings, queue.limits, policy: nil, deadLetters: nil).deliveryLimit == 1)
        #expect(QuorumLimits(queue.settings, queue.limits, policy: queue.policy, deadLetters: nil).deliveryLimit == nil)
    }

    @Test("an undecided policy lends its mirrors, dead letters and alternate exchange, unless the next has its own")
    func doubtKeepsMessages() throws {
        declare(hardName)
        let keeping: FieldTable = [
            "alternate-exchange": .string("rest"), "dead-letter-exchange": .string("dead"), "ha-mode": .string("all"),
        ]
        set("hard", "^(a+)+$", keeping, priority: 1)
        let queue = try queue(hardName)
        func alternate() -> String? {
            queue.virtualHost.policies.effective(for: hardName, .exchange).policy?.definition["alternate-exchange"]?
                .text
        }
        #expect(queue.mirrorPolicy?.mode == .all && queue.deadLetterTarget?.exchange == Array("dead".utf8))
        #expect(alternate() == "rest")
        set("next", ".*", ["alternate-exchange": .string("own"), "dead-letter-exchange": .string("own")])
        #expect(queue.mirrorPolicy?.mode == .all && queue.deadLetterTarget?.exchange == Array("own".utf8))
        #expect(alternate() == "own")
    }

    @Test("an operator policy keeps its limits where another policy is undecided")
    func doubtAndOperator() throws {
        declare(hardName)
        set("hard", "^(a+)+$", priority: 1)
        set("next", ".*", ["message-ttl": .int64(1)])
        let queue = try queue(hardName)
        #expect(queue.limits.messageTTL == nil)
        let times: FieldTable = ["expires": .int64(90_000), "message-ttl": .int64(60_000)]
        _ = queue.virtualHost.policies.setOperator(Policy(name: "o", pattern: ".*", definition: times), named: "o")
        queue.applyPolicy()
        #expect(queue.limits.messageTTL == 60_000 && queue.limits.expires == 90_000)
    }

    @Test("a pattern that reaches the limit is an error in the log, and takes a tick for each such queue")
    func doubtIsLogged() throws {
        let lines = Mutex<[String]>([])
        var configuration = NodeConfiguration(seed: 1)
        configuration.report = { event, _ in if event.level == .error { lines.withLock { $0.append(event.text) } } }
        let node = Node(configuration, now: Instant(nanoseconds: 1_000_000_000))
        let client = try WireClient(node, opening: [1])
        for number in 1...20 { client.send(QueueDeclare(queue: "\(hardName)\(number)"), 1) }
        client.tick()
        let hard = Policy(name: "hard", pattern: "^(a+)+$", definition: ["max-length": .int64(1)])
        node.change(.setPolicy(virtualHost: "/", hard)) { _ in }
        _ = node.tick(now: node.now)
        #expect(lines.withLock { $0.count } < 20)
        for _ in 1...20 { _ = node.tick(now: node.now) }
        let logged = lines.withLock { $0 }
        #expect(logged.count == 20)
        #expect(logged.allSatisfy { $0.contains("policy 'hard': the pattern '^(a+)+$' reached the limit") })
        let policies = try #require(node.topology.virtualHosts["/"]).policies
        _ = Exchange(name: hardName, settings: ExchangeDefinition(kind: .direct, isDurable: true)).policy(of: policies)
        let last = lines.withLock { $0.last }
        #expect(last?.hasPrefix("exchange '\(hardName)'") == true)
    }

    @Test("a policy's limit holds at once for what is there, and the smaller of two holds; without it the queue's own")
    func lengths() throws {
        declare("q")
        declare("small", ["x-max-length": .int64(2)])
        for name in ["q", "small"] {
            for number in 1...6 { client.publish("\(number)", to: "", key: name, persistent: false, 1) }
        }
        client.tick()
        set("p", ".*", ["max-length": .int64(4)])
        #expect(try queue("q").readyCount == 4 && queue("small").readyCount == 2)
        set("p", ".*", ["max-length": .int64(1)])
        #expect(try queue("q").readyCount == 1 && queue("small").readyCount == 1)
        clear("p")
        for name in ["q", "small"] {
            for number in 1...6 { client.publish("\(number)", to: "", key: name, persistent: false, 1) }
        }
        client.tick()
        #expect(try queue("q").readyCount == 7 && queue("small").readyCount == 2)
        #expect(client.drain("q", 2) == ["6", "1", "2", "3", "4", "5", "6"])
    }

    @Test("an unused queue goes after its policy's time, reckoned from when the policy came; without one it stays")
    func expiry() throws {
        declare("q")
        declare("kept")
        declare("own", ["x-expires": .int64(60_000)])
        set("p", "^(q|own)$", ["expires": .int64(50_000)])
        set("p", "^(q|own)$", ["expires": .int64(2_000)])
        let start = node.now.nanoseconds
        client.tick(at: start + 1_900_000_000)
        #expect(try queue("q").limits.expires == 2_000 && queue("own").limits.expires == 2_000)
        // A longer limit takes effect as well, and each queue expires at its own time.
        set("p", "^q$", ["expires": .int64(5_000)])
        client.tick(at: start + 6_000_000_000)
        #expect(try queue("q").limits.expires == 5_000)
        client.tick(at: start + 7_000_000_000)
        #expect(node.topology.virtualHosts["/"]?.queuesByName.sortedNames == ["kept", "own"])
        client.tick(at: start + 61_000_000_000)
        #expect(node.topology.virtualHosts["/"]?.queuesByName.sortedNames == ["kept", "own"])
        client.tick(at: start + 62_000_000_000)
        #expect(node.topology.virtualHosts["/"]?.queuesByName.sortedNames == ["kept"])
    }

    @Test("an exchange's policy names its alternate exchange, and an argument goes before it")
    func alternates() throws {
        declare("lost")
        declare("other")
        for name in ["alternate", "argument"] {
            client.send(ExchangeDeclare(exchange: name, type: "fanout"), 1)
        }
        client.send(QueueBind(queue: "lost", exchange: "alternate", routingKey: ""), 1)
        client.send(QueueBind(queue: "other", exchange: "argument", routingKey: ""), 1)
        client.send(ExchangeDeclare(exchange: "e", type: "direct"), 1)
        client.send(
            ExchangeDeclare(exchange: "f", type: "direct", arguments: ["alternate-exchange": .string("argument")]), 1)
        client.publish("nowhere", to: "e", key: "k", persistent: false, 1)
        client.tick()
        set("p", "^(e|f)$", ["alternate-exchange": .string("alternate")], to: .exchanges)
        client.publish("caught", to: "e", key: "k", persistent: false, 1)
        client.publish("by argument", to: "f", key: "k", persistent: false, 1)
        client.tick()
        clear("p")
        client.publish("gone again", to: "e", key: "k", persistent: false, 1)
        client.tick()
        #expect(client.drain("lost", 2) == ["caught"])
        #expect(client.drain("other", 2) == ["by argument"])
    }

    @Test("the default exchange has no alternate, though a policy matches it: what it cannot route is returned")
    func defaultExchange() throws {
        declare("lost")
        client.send(ExchangeDeclare(exchange: "alternate", type: "fanout"), 1)
        client.send(QueueBind(queue: "lost", exchange: "alternate", routingKey: ""), 1)
        client.tick()
        set("p", ".*", ["alternate-exchange": .string("alternate")], to: .exchanges)
        client.forgetFrames()
        client.publish([1], to: "missing", 1, isMandatory: true)
        client.tick()
        #expect(client.names.first == "basic.return")
        #expect(client.drain("lost", 2) == [])
    }

    @Test("each object is told once of each change of its policy, however many objects there are")
    func told() throws {
        for number in 1...2_000 { client.send(QueueDeclare(queue: "q\(number)"), 1) }
        client.tick()
        set("p", "^(q|x)+[0-9]*[02468]$", ["max-length": .int64(7)])
        #expect((1...2_000).allSatisfy { (try? queue("q\($0)").limits.maxLength) == ($0 % 2 == 0 ? 7 : nil) })
        clear("p")
        #expect((1...2_000).allSatisfy { (try? queue("q\($0)").limits.maxLength) == .some(nil) })
    }

    @Test("policies survive a crash, with what is declared before and after them", arguments: [true, false])
    func crash(isRewritten: Bool) throws {
        let disk = CrashingDisk()
        disk.segmentBytes = 2_000
        let (node, _) = try disk.start()
        let client = try WireClient(node, opening: [1])
        client.send(QueueDeclare(queue: "before", durable: true), 1)
        client.settle(disk)
        for name in ["kept", "cleared", "replaced"] {
            node.change(
                .setPolicy(
                    virtualHost: "/", Policy(name: name, pattern: "^\(name)", definition: ["expires": .int64(1)]))
            ) { _ in }
        }
        let wide = Policy(
            name: "replaced", pattern: "e$", appliesTo: .queues, priority: 3,
            definition: ["dead-letter-exchange": .string("é"), "max-length": .int64(5)])
        node.change(.setPolicy(virtualHost: "/", wide)) { _ in }
        node.change(.clearPolicy(virtualHost: "/", name: "cleared")) { _ in }
        client.send(QueueDeclare(queue: "afterwards, me", durable: true), 1)
        client.settle(disk)
        if isRewritten {
            // Enough messages for the node to drop the segments with the policies.
            for number in 1...400 {
                client.publish(String(repeating: "x", count: 100), to: "", key: "before", persistent: true, 1)
                if number % 20 == 0 {
                    client.send(QueuePurge(queue: "before"), 1)
                    client.settle(disk)
                }
            }
        }
        let (again, _) = try disk.afterCrash().start()
        let host = try #require(again.topology.virtualHosts["/"])
        #expect(host.policies.sorted.map(\.name) == ["kept", "replaced"])
        #expect(host.policies["replaced"] == wide)
        for name in ["before", "afterwards, me"] {
            let queue = try #require(host.queuesByName[name])
            #expect(queue.policy == wide && queue.limits.maxLength == 5)
        }
    }

    @Test(
        "all nodes know the same policies, those too that were down, by the log or by a snapshot",
        arguments: [4096, 16])
    func cluster(_ snapshotEntries: Int) throws {
        let cluster = try TestCluster(snapshotEntries: snapshotEntries)
        let client = try cluster.client(1)
        #expect(cluster.ask(client, QueueDeclare(queue: "q0", durable: true)) == "queue.declare-ok")
        for name in ["a", "b"] {
            try cluster.change(1, .setPolicy(virtualHost: "/", Policy(name: name, pattern: "^q")))
        }
        cluster.crash(3)
        try cluster.change(2, .clearPolicy(virtualHost: "/", name: "a"))
        let counts = Policy(name: "c", pattern: "0$", priority: 1, definition: ["max-length": .int64(5)])
        try cluster.change(2, .setPolicy(virtualHost: "/", counts))
        for number in 1...30 {
            #expect(cluster.ask(client, QueueDeclare(queue: "q\(number)", durable: true)) == "queue.declare-ok")
        }
        try cluster.start(3)
        #expect(cluster.settle())
        for number in 1...3 {
            #expect(try cluster.dump(1) == cluster.dump(number))
            #expect(try cluster.queue("q1", on: number).policy?.name == "b")
            #expect(try cluster.queue("q30", on: number).policy == counts)
            #expect(try cluster.queue("q30", on: number).limits.maxLength == 5)
        }
    }
}

extension Node {
    /// Sets a policy of "/" and lets it take effect.
    func setPolicy(_ policy: Policy, _ client: WireClient) {
        change(.setPolicy(virtualHost: "/", policy)) { _ in }
        client.tick()
    }
}

extension TestCluster {
    /// Changes the metadata through a node and waits for the answer.
    func change(_ number: Int, _ change: TopologyChange) throws {
        var answer: NodeAnswer?
        try node(number).change(change) { answer = $0 }
        #expect(run { answer != nil })
        guard case .done? = answer else {
            Issue.record("\(String(describing: answer))")
            return
        }
    }
}
