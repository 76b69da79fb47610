import Testing
import WarrenAMQP
import WarrenAuth
import WarrenManagementModel
import WarrenPattern

@testable import WarrenEngine

@Suite("Settings")
struct SettingsTests {
    /// One setting of each kind. Ann's password is "guest".
    private static func everyKind() throws -> [TopologyChange] {
        let policy = PolicyInfo(vhost: "/", name: "o", pattern: "^q", definition: ["max-length": 3])
        let settings: [Setting] = [
            .user(UserInfo(name: "ann", password: "guest", tags: ["monitoring"])),
            .userLimit(LimitInfo(owner: "ann", name: LimitInfo.channels, value: 2)),
            .globalParameter(GlobalParameter(name: "g", value: ["a": [1, 2.5, "b", true, .null]])),
            .vhost(VhostMetadata(name: "v", description: "orders", tags: ["a"], defaultQueueType: "quorum")),
            .tracing(vhost: "v"),
            .vhostLimit(LimitInfo(owner: "/", name: LimitInfo.connections, value: 3)),
            .permission(PermissionInfo(user: "ann", vhost: "/", configure: "^q", write: "^amq", read: "")),
            .topicPermission(
                TopicPermissionInfo(user: "ann", vhost: "/", exchange: "amq.topic", write: "^a", read: "")),
            .operatorPolicy(policy),
        ]
        #expect(settings.map(\.id.kind) == Setting.Kind.allCases)
        return try settings.map { .setSetting(try $0.checked()) }
    }

    private func listed(_ node: Node) -> [Setting] { SettingsCopy(of: node).list(Setting.Kind.allCases) }

    private func volatileNode(users: Users = Users()) -> Node {
        Node(NodeConfiguration(users: users, seed: 1), now: Instant(nanoseconds: 1_000_000_000))
    }

    private func apply(_ changes: [TopologyChange], to node: Node) {
        for change in changes { node.change(change) { if case .failed(let error) = $0 { Issue.record(error) } } }
        _ = node.tick(now: node.now)
    }

    /// A client of "/" with channel 1 open, if it gets that far.
    private func client(_ user: String, of node: Node) -> WireClient {
        let client = WireClient(node, user: user)
        if client.connection.phase == .open { client.send(ChannelOpen(), 1) }
        client.tick()
        return client
    }

    @Test("a permission whose pattern reaches the limit of matching means no, and the refusal names the pattern")
    func limitOfMatching() throws {
        let node = volatileNode()
        // The second alternative would allow the name.
        let permission = PermissionInfo(user: "guest", vhost: "/", configure: "^(a+)+$|!", write: "", read: "")
        apply([.setSetting(try Setting.permission(permission).checked())], to: node)
        let guest = client("guest", of: node)
        for count in [3, 30] {
            #expect(guest.closing == nil)
            guest.send(QueueDeclare(queue: String(repeating: "a", count: count) + "!"), 1)
            guest.tick()
        }
        let text = try #require(guest.closing?.text)
        #expect(text.hasPrefix("ACCESS_REFUSED") && text.contains("the pattern '^(a+)+$|!' reached the limit"))
    }

    @Test("the keys of CC share one limit of matching")
    func limitOfCopies() throws {
        let node = volatileNode()
        let topics = TopicPermissionInfo(user: "guest", vhost: "/", exchange: "amq.topic", write: "^(a+)+$|!", read: "")
        apply([.setSetting(try Setting.topicPermission(topics).checked())], to: node)
        let guest = client("guest", of: node)
        for count in [2, 100] {
            #expect(guest.closing == nil)
            let keys: [FieldValue] = (0..<count).map { .string("aaaaaaaaaaaa!\($0)") }
            guest.publish("m", to: "amq.topic", key: "a", BasicProperties(headers: ["CC": .array(keys)]), 1)
            guest.tick()
        }
        #expect(guest.closing?.text.contains("reached the limit") == true)
    }

    @Test("a topic permission holds for every routing key of a message", arguments: ["CC", "BCC"])
    func copies(header: String) throws {
        let node = volatileNode()
        apply(try Self.everyKind(), to: node)
        let ann = client("ann", of: node)
        for key in ["also", "other"] {
            #expect(ann.closing == nil)
            let properties = BasicProperties(headers: [header: .array([.string(key)])])
            ann.publish("m", to: "amq.topic", key: "a", properties, 1)
            ann.tick()
        }
        #expect(ann.closing?.text.hasPrefix("ACCESS_REFUSED - access to topic 'other'") == true)
    }

    @Test(
        "every kind survives a crash, also after its segment is gone; a deleted guest stays deleted",
        arguments: [false, true], [false, true])
    func restart(isCompacted: Bool, deletesGuest: Bool) throws {
        let disk = CrashingDisk()
        let node = try disk.start().node
        let guest = deletesGuest ? Setting.ID(.user, name: "guest") : Setting.ID(.permission, vhost: "/", name: "guest")
        apply(try Self.everyKind() + [.declareVirtualHost(name: "w"), .clearSetting(guest)], to: node)
        apply([.setSetting(.permission(PermissionInfo(user: "ann", vhost: "/")))], to: node)
        let ann = client("ann", of: node)
        ann.send(QueueDeclare(queue: "q", durable: true), 1)
        ann.settle(disk)
        for _ in 0..<100 where isCompacted && disk.segments[1] != nil {
            ann.publish(String(repeating: "x", count: 2_000), to: "", key: "q", persistent: true, 1)
            ann.settle(disk)
            ann.send(BasicGet(queue: "q", noAck: true), 1)
            ann.settle(disk)
        }
        #expect((disk.segments[1] == nil) == isCompacted)
        let again = try disk.afterCrash().start().node
        #expect(listed(again) == listed(node))
        #expect(again.topology.virtualHosts["v"]?.isTracing == true)
        #expect(again.topology.virtualHosts["/"]?.queuesByName["q"]?.limits.maxLength == 3)
        #expect(client("ann", of: again).connection.phase == .open)
        #expect(client("guest", of: again).connection.phase != .open)
    }

    @Test("a node that was down gets what was set and cleared, by the log or by a snapshot", arguments: [4096, 16])
    func cluster(_ snapshotEntries: Int) throws {
        let cluster = try TestCluster(snapshotEntries: snapshotEntries)
        for change in try Self.everyKind() { try cluster.change(1, change) }
        #expect(cluster.ask(try cluster.client(1), QueueDeclare(queue: "q", durable: true)) == "queue.declare-ok")
        #expect(try cluster.queue("q", on: 3).limits.maxLength == 3)
        cluster.crash(3)
        for id in [
            Setting.ID(.user, name: "guest"), Setting.ID(.tracing, vhost: "v"),
            Setting.ID(.operatorPolicy, vhost: "/", name: "o"), Setting.ID(.topicPermission, vhost: "/", name: "ann"),
        ] {
            try cluster.change(2, .clearSetting(id))
        }
        for number in 1...30 {
            try cluster.change(2, .setSetting(.globalParameter(GlobalParameter(name: "g", value: .integer(number)))))
        }
        try cluster.start(3)
        #expect(cluster.converge())
        let third = try cluster.node(3)
        #expect(listed(third) == listed(try cluster.node(1)))
        #expect(listed(third).users.map(\.name) == ["ann"] && third.topology.virtualHosts["v"]?.isTracing == false)
        #expect(try cluster.queue("q", on: 3).limits.maxLength == nil)
        #expect(client("ann", of: third).connection.phase == .open)
    }

    @Test("a snapshot removes the settings that it does not have, and closes only the connections of deleted users")
    func snapshot() throws {
        let node = volatileNode()
        let source = volatileNode()
        apply(try Self.everyKind(), to: node)
        let ann = client("ann", of: node)
        let guest = client("guest", of: node)
        node.install(MetadataSnapshot(index: 99, applied: AppliedProposals(), changes: source.wholeTopology))
        ann.tick()
        #expect(listed(node) == listed(source))
        #expect(ann.closing?.text == "CONNECTION_FORCED - user 'ann' is deleted" && guest.closing == nil)
    }

    @Test("limits count the connections and channels on all nodes, without those of a node that is down")
    func limitsInCluster() throws {
        let cluster = try TestCluster()
        for change in try Self.everyKind() { try cluster.change(1, change) }
        func connect(_ user: String, to number: Int) throws -> WireClient {
            let client = client(user, of: try cluster.node(number))
            cluster.run(20)
            return client
        }
        let open = try [connect("ann", to: 1), connect("ann", to: 2)]
        #expect(try connect("ann", to: 3).closing?.text.hasSuffix("user limit of (2)") == true)
        let third = try connect("guest", to: 3)
        #expect(try connect("guest", to: 1).closing?.text.hasSuffix("connection limit (3) is reached") == true)
        #expect((open + [third]).allSatisfy { $0.closing == nil })

        #expect(cluster.ask(open[0], ChannelClose(replyCode: 200, replyText: "", classID: 0, methodID: 0)) != nil)
        cluster.run(20)
        open[1].send(ChannelOpen(), 2)
        open[1].tick()
        #expect(open[1].closing == nil)

        cluster.crash(3)
        cluster.run(100)
        let fourth = try connect("guest", to: 1)
        #expect(fourth.closing == nil)
        try cluster.start(3)
        #expect(cluster.converge())
        #expect(try connect("guest", to: 3).closing?.code == 530)
    }

    @Test("a route that one user may publish on is refused to another, and to the same channel after a change")
    func cachedRoutes() throws {
        let node = volatileNode()
        apply(try Self.everyKind(), to: node)
        func publish(_ client: WireClient, _ key: String) -> UInt16? {
            client.publish("m", to: "amq.topic", key: key, persistent: false, 1)
            client.tick()
            return client.closing?.code
        }
        #expect(publish(client("guest", of: node), "b") == nil)
        #expect(publish(client("ann", of: node), "b") == 403)
        apply([.clearSetting(Setting.ID(.vhostLimit, vhost: "/"))], to: node)
        let ann = client("ann", of: node)
        #expect(publish(ann, "a") == nil)
        apply([.clearSetting(Setting.ID(.permission, vhost: "/", name: "ann"))], to: node)
        #expect(publish(ann, "a") == 403)
    }

    @Test("a name in place of a variable matches only itself")
    func variables() throws {
        let permission = TopicPermissionInfo(user: "a.b|", vhost: "/", exchange: "x", write: "^{username}$", read: "")
        let rule = Rights.Rule(permission.expanded(\.write))
        var budget = Pattern.Budget()
        let allowed = try ["a.b|", "aXb", ""].filter { try rule.allows($0, budget: &budget) }
        #expect(allowed == ["a.b|"])
    }

    @Test("a user of the configuration may do everything, until a stored permission says otherwise")
    func configured() throws {
        let node = volatileNode(users: Users(["ann": "guest"]))
        #expect(listed(node).users.map(\.name) == ["ann"])
        let ann = client("ann", of: node)
        ann.send(QueueDeclare(queue: "a"), 1)
        ann.tick()
        #expect(ann.names.last == "queue.declare-ok")
        apply([.setSetting(.permission(PermissionInfo(user: "ann", vhost: "/", configure: "")))], to: node)
        ann.send(QueueDeclare(queue: "b"), 1)
        ann.tick()
        #expect(ann.closing?.code == 403)
    }

    @Test("a new user does not get a permission that was left behind under its name")
    func leftBehind() throws {
        let node = volatileNode()
        let user = try Setting.user(UserInfo(name: "bob", password: "guest")).checked()
        apply([.setSetting(.permission(PermissionInfo(user: "bob", vhost: "/"))), .setSetting(user)], to: node)
        #expect(client("bob", of: node).closing?.code == 530)
    }

    @Test("the default queue type holds for new durable queues, not for others")
    func defaultType() throws {
        let node = volatileNode()
        let guest = client("guest", of: node)
        guest.send(QueueDeclare(queue: "old", durable: true), 1)
        guest.tick()
        apply([.setSetting(.vhost(VhostMetadata(name: "/", defaultQueueType: "quorum")))], to: node)
        for declare in [
            QueueDeclare(queue: "old", durable: true), QueueDeclare(queue: "transient"),
            QueueDeclare(queue: "own", durable: true, exclusive: true), QueueDeclare(queue: "new", durable: true),
            QueueDeclare(queue: "new", durable: true),
        ] {
            guest.send(declare, 1)
            guest.tick()
        }
        #expect(guest.closing == nil && node.topology.queues.count == 4)
        #expect(node.topology.queues.all.filter(\.settings.isQuorum).map(\.name) == ["new"])
    }
}
