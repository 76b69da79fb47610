import Foundation
import Testing
import WarrenBasics
import WarrenManagementModel

@testable import WarrenDiagnosis

typealias Fields = [String: JSONValue]

extension Decodable {
    /// From fields as the HTTP API names them.
    init(fields: Fields) throws { self = try JSONDecoder().decode(Self.self, from: JSONEncoder().encode(fields)) }
}

extension Fields {
    fileprivate init(counts: [String: Int]) { self = counts.mapValues(JSONValue.integer) }

    fileprivate static func + (left: Fields, right: Fields) -> Fields { left.merging(right) { $1 } }
}

/// The objects of a broker at one moment, all in the virtual host "/".
struct Scene {
    /// Seconds since the first look.
    let time: Int
    var nodes = [NodeReport(Scene.node("mq-1"), state: .running)]
    var overview: Fields = ["node": "mq-1", "message_stats": .object(["publish": 0])]
    var clusterID: String? = "first"
    var vhostCounts: [String: Int] = [:]
    var policies: [PolicyInfo] = []
    /// They replace the empty lists that a scene has otherwise, and may be failures.
    var readings: [Reading] = []
    /// The lists that are not read at this look.
    var skipped: [Source] = []
    private var queues: [Fields] = []
    private var exchanges: [Fields] = [
        ["vhost": "/", "name": "", "type": "direct", "message_stats": .object(["publish_in": 0])]
    ]
    private var bindings: [BindingInfo] = []
    private var consumers: [Fields] = []
    private var channels: [Fields] = []
    private var connections: [Fields] = []

    init(time: Int) { self.time = time }

    static func node(_ name: String, hasAlarm: Bool = false) -> NodeInfo {
        var node = NodeInfo(name: name)
        node.memAlarm = hasAlarm
        node.diskFreeAlarm = false
        return node
    }

    /// Adds a queue. Its publishes are those that it has delivered or still has, and the `unread` ones. The `returned`
    /// ones are among the ready ones, and have been delivered before.
    mutating func queue(
        _ name: String, _ arguments: Fields = [:], ready: Int = 0, unacked: Int = 0, acked: Int = 0, rejected: Int = 0,
        redelivered: Int = 0, returned: Int = 0, unread: Int = 0, more: Fields = [:]
    ) {
        let first = unacked + acked + rejected
        let counts = [
            "publish": first + ready + unread, "deliver_get": first + returned + redelivered, "ack": acked,
            "redeliver": redelivered,
        ]
        let levels = ["messages": ready + unacked, "messages_ready": ready, "messages_unacknowledged": unacked]
        let settings: Fields = [
            "vhost": "/", "name": .string(name), "type": arguments["x-queue-type"] ?? "classic", "state": "running",
            "arguments": .object(arguments), "effective_policy_definition": .object([:]),
            "message_stats": .object(Fields(counts: counts)),
        ]
        queues.append(settings + Fields(counts: levels) + more)
    }

    /// Adds a queue with one consumer, "worker", that holds all of its unacknowledged messages.
    mutating func consumed(
        _ name: String, _ arguments: Fields = [:], ready: Int = 0, unacked: Int = 0, acked: Int = 0, rejected: Int = 0,
        redelivered: Int = 0, unread: Int = 0, prefetch: Int = 10
    ) {
        queue(
            name, arguments, ready: ready, unacked: unacked, acked: acked, rejected: rejected, redelivered: redelivered,
            unread: unread)
        consumer("worker", of: name, prefetch: prefetch, unacked: unacked, acked: acked, other: rejected + redelivered)
    }

    /// Adds a queue that a worker keeps empty with `basic.get`. Its rejected messages come back through a delay queue.
    /// Those that are `givenUp` do not.
    mutating func polled(_ name: String, acked: Int = 0, rejected: Int, givenUp: Int = 0) {
        let gets = acked + rejected
        let counts = ["publish": acked + givenUp, "get": gets, "deliver_get": gets, "ack": acked, "get_empty": time]
        queue(name, more: ["message_stats": .object(Fields(counts: counts))])
        channel("poller of \(name)", ["get": gets, "deliver_get": gets, "ack": acked])
    }

    /// Says when the node has started, in seconds since the first look.
    mutating func start(at startTime: Int) {
        var node = NodeInfo(name: "mq-1")
        node.uptime = (time - startTime) * 1_000
        readings.append(.resources([NodeResources(node)]))
    }

    /// Says how many messages the node has dropped.
    mutating func count(_ drops: [DropCause: Int]) {
        var counters = NodeCounters()
        counters.drops = drops
        readings.append(.nodeCounters([counters]))
    }

    /// Sets what the node uses, in MiB. Each limit is 1,000.
    mutating func use(memory: Int = 100, freeDisk: Int = 900_000, descriptors: Int = 100) {
        var node = NodeInfo(name: "mq-1")
        node.memUsed = memory << 20
        node.memLimit = 1_000 << 20
        node.diskFree = freeDisk << 20
        node.diskFreeLimit = 1_000 << 20
        node.fdUsed = descriptors
        node.fdTotal = 1_000
        readings.append(.resources([NodeResources(node)]))
    }

    /// Adds a consumer with its own channel and connection. `other` are the deliveries that it has given back.
    /// The channel may `also` consume another queue.
    mutating func consumer(
        _ client: String, of queue: String, prefetch: Int = 10, unacked: Int = 0, acked: Int = 0, other: Int = 0,
        also otherQueue: String? = nil, more: Fields = [:], connection: Fields = [:]
    ) {
        let counts = ["deliver_get": unacked + acked + other, "ack": acked]
        channel(
            client, counts,
            more: ["messages_unacknowledged": .integer(unacked), "consumer_count": otherQueue == nil ? 1 : 2],
            connection: connection)
        consumers.append(
            [
                "queue": .object(["vhost": "/", "name": .string(queue)]), "consumer_tag": .string(client),
                "ack_required": true,
                "prefetch_count": .integer(prefetch),
                "channel_details": .object([
                    "name": .string("\(client) (1)"), "connection_name": .string(client), "number": 1,
                ]),
            ] + more)
        guard let otherQueue else { return }
        consumers.append(
            consumers[consumers.count - 1] + ["queue": .object(["vhost": "/", "name": .string(otherQueue)])])
    }

    /// Adds an AMQP 1.0 client with one session, whose links consume a queue.
    mutating func link(
        _ client: String, of queue: String, credit: Int, delivered: Int, unsettled: Int = 0, connectedAt: Int = 0,
        linkCount: Int = 1
    ) throws {
        connection(client, more: ["protocol": "AMQP 1-0", "connected_at": .integer(connectedAt * 1_000)])
        let consumer: Fields = [
            "queue": .object(["vhost": "/", "name": .string(queue)]), "consumer_tag": .string(client),
            "ack_required": true,
            "channel_details": .object(["connection_name": .string(client)]),
        ]
        consumers += Array(repeating: consumer, count: linkCount)
        let links = (0..<linkCount).map { handle in
            JSONValue.object([
                "handle": .integer(handle), "queue_name": .string(queue), "credit": .integer(credit),
                "delivery_count": .integer(delivered),
            ])
        }
        let session = try SessionInfo(fields: [
            "channel_number": 0, "outgoing_unsettled_deliveries": .integer(unsettled),
            "outgoing_links": .array(links),
        ])
        readings.append(.links(connection: client, Link.all(in: [session])))
    }

    /// Adds a channel with its own connection.
    mutating func channel(
        _ client: String, _ counts: [String: Int], more: Fields = [:], connection fields: Fields = [:]
    ) {
        connection(client, more: fields)
        channels.append(
            [
                "vhost": "/", "name": .string("\(client) (1)"), "message_stats": .object(Fields(counts: counts)),
                "connection_details": .object(["name": .string(client)]),
            ] + more)
    }

    mutating func connection(_ name: String, client: String? = nil, more: Fields = [:]) {
        connections.append(
            [
                "vhost": "/", "name": .string(name), "user": "app", "protocol": "AMQP 0-9-1", "send_oct": 0,
                "client_properties": .object(["connection_name": .string(client ?? name)]),
            ] + more)
    }

    /// Adds an exchange that is bound to some queues with the key "key".
    mutating func exchange(
        _ name: String, _ type: String = "direct", to queues: [String] = [], in: Int = 0, out: Int = 0,
        policy: String? = nil
    ) {
        exchanges.removeAll { $0["name"] == .string(name) }
        exchanges.append([
            "vhost": "/", "name": .string(name), "type": .string(type), "policy": policy.map(JSONValue.string) ?? .null,
            "message_stats": .object(Fields(counts: ["publish_in": `in`, "publish_out": out])),
        ])
        bindings += queues.map { BindingInfo(vhost: "/", source: name, destination: $0, routingKey: "key") }
    }

    func listedQueues() throws -> [QueueInfo] {
        try queues.map { queue in
            let count = consumers.count { $0["queue"] == .object(["vhost": "/", "name": queue["name"] ?? .null]) }
            return try QueueInfo(fields: ["consumers": .integer(count)] + queue)
        }
    }

    /// The queues of the last of some scenes, which are ten seconds apart, with the samples that RabbitMQ would have kept.
    static func samples(of scenes: [Scene]) throws -> [Reading] {
        let newestFirst = try scenes.reversed().map { try $0.listedQueues() }
        return newestFirst[0].indices.map { index in
            func series(_ figure: (QueueInfo) -> Int?) -> [Int] { newestFirst.map { figure($0[index]) ?? 0 } }
            let figures = [
                "messages": series(\.messages), "messages_ready": series(\.messagesReady),
                "publish": series(\.messageStats?.publish?.value), "ack": series(\.messageStats?.ack?.value),
                "deliver_get": series(\.messageStats?.deliverGet?.value),
            ]
            return .queue(newestFirst[0][index], past: KeptCounters(figures: figures))
        }
    }

    func allReadings() throws -> [Reading] {
        let vhost: Fields = ["name": "/", "message_stats": .object(Fields(counts: vhostCounts))]
        let own: [Reading] = try [
            .overview(Overview(fields: overview)), .nodes(nodes), .vhosts([VhostInfo(fields: vhost)]),
            .policies(policies),
            .queues(listedQueues()), .exchanges(exchanges.map(ExchangeInfo.init(fields:))),
            .bindings(bindings),
            .connections(connections.map(ConnectionInfo.init(fields:))),
            .consumers(consumers.map(ConsumerInfo.init(fields:))),
            .channels(channels.map(ChannelInfo.init(fields:))), .limits(vhosts: [], users: []), .shovels([]),
            .federationLinks([]),
            .streamReaders([]), .streamPublishers([]), .logins([]), .certificates([]),
        ]
        let replaced = readings.map { reading -> Source? in
            if case .failed(let source, _) = reading { return source }
            if case .resources = reading { return nil }
            return reading.source
        }
        let omitted = replaced + skipped
        return own.filter { !omitted.contains($0.source) } + readings + [
            clusterID.map(Reading.clusterID) ?? .unanswered(.clusterID)
        ]
    }
}

/// A diagnosis that looks at a RabbitMQ without samples of its own every ten seconds.
struct Watch {
    private(set) var diagnosis: Diagnosis
    private(set) var time = 0
    /// Every alarm that has begun, as in ``alarms``, in order.
    private(set) var raised: [String] = []

    /// Seconds since 1970 at the first look.
    let wallClock: Seconds

    init(
        version: String = "4.3.6", findsCauses: Bool = true, findsQueueUses: Bool = false, maxWaits: [MaxWait] = [],
        wallClock: Seconds = 0
    ) {
        self.wallClock = wallClock
        diagnosis = Diagnosis(maxWaits: maxWaits, wallClock: wallClock)
        diagnosis.findsCauses = findsCauses
        diagnosis.findsQueueUses = findsQueueUses
        diagnosis.record(.broker(BrokerProfile(EndpointCapabilities(product: .rabbitMQ, version: version))), at: 0)
    }

    /// A new run that starts from what `earlier` knew, `gap` seconds after its last look. Its clock starts at 0.
    init(after earlier: Watch, gap: Int) throws {
        let wallClock = earlier.wallClock + Seconds(earlier.time - 10 + gap)
        self.init(wallClock: wallClock)
        let knowledge = try #require(earlier.diagnosis.knowledge)
        let saved = try JSONEncoder().encode(knowledge.lasting)
        diagnosis.restore(try JSONDecoder().decode(Knowledge.self, from: saved))
    }

    mutating func intervene(_ change: Intervention) { diagnosis.record(.intervention(change), at: Seconds(time)) }

    /// Watches from the start for some minutes.
    init(minutes: Int, version: String = "4.3.6", _ build: (inout Scene) throws -> Void) throws {
        self.init(version: version)
        try pass(minutes * 60, build)
    }

    mutating func pass(_ seconds: Int, _ build: (inout Scene) throws -> Void) throws {
        for _ in 0..<seconds / 10 {
            var scene = Scene(time: time)
            try build(&scene)
            let before = alarms
            for reading in try scene.allReadings() + diagnosis.requests.filter(\.isForPast).map(Reading.unanswered) {
                diagnosis.record(reading, at: Seconds(time))
            }
            diagnosis.evaluate(at: Seconds(time))
            raised += alarms.filter { !before.contains($0) }
            time += 10
        }
    }

    var verdict: Verdict { Verdict(diagnosis.log) }

    /// The causes as "SEVERITY KIND NAME".
    var alarms: [String] {
        verdict.alarms.map { "\($0.severity) \($0.problem.kind.rawValue) \($0.problem.subject.name)" }
    }

    /// The words of the first cause and its effects.
    var summary: String { (verdict.alarms.first?.problems ?? []).map(\.cause.summary).joined(separator: "; ") }
}

extension DetailRequest {
    fileprivate var isForPast: Bool {
        switch self {
        case .queue, .channelPast, .vhostPast, .nodePast: true
        case .channel, .links, .userConnections, .channelCount, .writeAheadLog, .nodeCounters, .clusterID: false
        }
    }
}
