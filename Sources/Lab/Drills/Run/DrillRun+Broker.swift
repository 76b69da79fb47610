internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenPattern

/// The operations on the broker that experiments share: connecting, declaring, inspecting queues and crashing nodes.
extension DrillRun {
    /// How long a restarted node may take to accept clients. On a busy machine, RabbitMQ takes minutes to start.
    private static let nodeStartTimeout = Duration.seconds(300)
    /// The pause between two polls starts at the lower bound and doubles up to the upper bound.
    private static let pollPauses = Duration.milliseconds(5)...Duration.milliseconds(250)
    /// The broker deletes a drill's unused queues after this time, in case this process is killed.
    private static let queueExpiryMilliseconds: Int32 = 3_600_000
    /// The drill's policies have at least this priority, so that they outrank the policies that the broker already has.
    private static let basePolicyPriority = 1_000_000
    /// How long a queue may take to reach an expected length.
    private static let countTimeout = Duration.seconds(10)
    /// How long a publish may go unanswered before it is retried on a new channel.
    private static let confirmTimeout = Duration.seconds(5)
    private static let idleTimeBeforeCrashes = Duration.seconds(3)

    // MARK: Clients

    /// A new connection with one channel. It is closed when the experiment ends.
    func connect(to node: DrillNode) async throws -> DrillClient {
        let client = try await DrillClient(node)
        state.withLock { state in
            state.clients.removeAll { $0.isClosed }
            state.clients.append(client)
        }
        return client
    }

    /// A new connection whose channel is in confirm mode.
    func publisher(at node: DrillNode) async throws -> DrillClient {
        let client = try await connect(to: node)
        try await client.selectConfirms()
        return client
    }

    func closeClients() async {
        let clients = state.withLock { exchange(&$0.clients, with: []) }
        for client in clients { await client.close() }
    }

    /// Calls `poll` repeatedly until it returns a value. After a crash, connections and queues fail for a while, so
    /// client errors count as "not yet".
    /// - Throws: `DrillError.late` after `limit`. Its text names `what` was awaited, and the last poll's error, if any.
    @discardableResult
    func wait<Value>(
        for what: String, within limit: Duration = DrillRun.stepTimeout, _ poll: () async throws -> Value?
    ) async throws -> Value {
        let deadline = ContinuousClock.now + limit
        var lastErrorNote = ""
        var pause = Self.pollPauses.lowerBound
        repeat {
            do {
                if let value = try await poll() { return value }
                lastErrorNote = ""
            } catch let error as ClientError {
                // ACCESS_REFUSED is permanent, so retrying would not help.
                if case .refused(code: 403, _) = error { throw error }
                lastErrorNote = " (\(error))"
            }
            try await Task.sleep(for: pause)
            pause = min(pause * 2, Self.pollPauses.upperBound)
        } while .now < deadline
        throw DrillError.late(what + lastErrorNote, limit)
    }

    /// Runs `work` on a new connection, and closes the connection afterwards. If `work` throws, the connection is
    /// dropped without waiting for the broker, which may no longer answer.
    func withConnection<Value>(to node: DrillNode, _ work: (DrillClient) async throws -> Value) async throws -> Value {
        let client = try await connect(to: node)
        do {
            let value = try await work(client)
            await client.close()
            return value
        } catch {
            await client.crash()
            throw error
        }
    }

    // MARK: Declarations

    /// Declares a queue through a node, which becomes the queue's home node or leader. Returns the queue's name with
    /// the run's prefix.
    func declareQueue(
        _ name: String, on node: DrillNode, _ arguments: FieldTable = .classic, isDurable: Bool = true,
        isAutoDelete: Bool = false
    ) async throws -> String {
        let queue = prefix + name
        try checkOperatorPolicies(for: queue)
        // Record the queue before declaring it, so that it is deleted at the end even if the reply never arrives.
        state.withLock { $0.queues.append(queue) }
        var arguments = arguments
        arguments["x-expires"] = arguments["x-expires"] ?? .int32(Self.queueExpiryMilliseconds)
        let method = QueueDeclare(queue: queue, durable: isDurable, autoDelete: isAutoDelete, arguments: arguments)
        do {
            _ = try await withConnection(to: node) { try await $0.call(method) }
        } catch ClientError.refused(let code, let text) {
            // The broker refused, so there is no queue to delete at the end.
            state.withLock { $0.queues.removeAll { $0 == queue } }
            throw ClientError.refused(code: code, text: text)
        }
        return queue
    }

    /// Declares a fanout exchange and binds queues to it. Returns the exchange's name with the run's prefix.
    func declareExchange(_ name: String, to queues: [String], isDurable: Bool = true) async throws -> String {
        let exchange = prefix + name
        state.withLock { $0.exchanges.append(exchange) }
        try await withConnection(to: first) { client in
            try await client.call(ExchangeDeclare(exchange: exchange, type: "fanout", durable: isDurable))
            for queue in queues { try await client.call(QueueBind(queue: queue, exchange: exchange)) }
        }
        return exchange
    }

    /// Sets a policy for the queues and exchanges whose names begin with `namePrefix`. Its priority is above that of
    /// the broker's existing policies. Among the drill's own policies, the longest prefix wins.
    func setPolicy(_ definition: [String: JSONValue], for namePrefix: String) async throws {
        let policy = PolicyInfo(
            vhost: vhost, name: namePrefix + "*", pattern: "^" + namePrefix.replacing(".", with: "\\."),
            priority: Self.basePolicyPriority + namePrefix.count, definition: definition)
        // Record the policy first, so that it is deleted at the end. Only a refusal proves that it was not created.
        state.withLock { $0.policies.append(policy.name) }
        do {
            try await askManagementAPI { endpoint throws(EndpointError) in try await endpoint.setPolicy(policy) }
        } catch let error as EndpointError where error.isRefusal {
            state.withLock { $0.policies.removeAll { $0 == policy.name } }
            throw error
        }
    }

    /// Prevents the broker's existing policies from applying to the drill's queues. Their limits would look like
    /// message loss, and their dead-letter exchanges would put the drill's messages into the user's queues.
    func shieldFromPolicies() async throws {
        guard !target.management.isEmpty else { return }
        let policies = try await askManagementAPI { endpoint throws(EndpointError) in
            try await endpoint.reader.policies(in: vhost)
        }
        state.withLock { $0.operatorPolicies = policies?.filter(\.isOperator) ?? [] }
        try checkOperatorPolicies(for: prefix)
        // Only one policy applies to an object, so displace the existing ones with a policy that has no effect: a
        // length limit that is never reached.
        if let policies, policies.contains(where: { !$0.isOperator }) {
            try await setPolicy(["max-length": 2_000_000_000], for: prefix)
        }
    }

    /// Throws if an operator policy applies to the queue, because the drill's policies cannot override it.
    private func checkOperatorPolicies(for queue: String) throws {
        let operatorPolicies = state.withLock { $0.operatorPolicies }
        let matchingPolicy = operatorPolicies.first { policy in
            // A pattern that cannot be evaluated counts as a match.
            (try? Pattern(policy.pattern).matches(queue)) ?? true
        }
        guard let matchingPolicy else { return }
        throw DrillError.setup(
            "the operator policy \(matchingPolicy.name) would limit its queues; use a vhost without one")
    }

    /// Deletes the exchanges, queues and policies that the run has created. The AMQP deletions are retried, because a
    /// node may still be recovering from a crash.
    func deleteDeclarations() async throws {
        let (queues, exchanges, policies) = state.withLock { ($0.queues, $0.exchanges, $0.policies) }
        if !queues.isEmpty || !exchanges.isEmpty {
            try await wait(for: "their deletion") {
                try await withConnection(to: running.first ?? first) { client in
                    for exchange in exchanges { try await client.call(ExchangeDelete(exchange: exchange)) }
                    for queue in queues { try await client.call(QueueDelete(queue: queue)) }
                }
            }
        }
        for policy in policies {
            _ = try await askManagementAPI { endpoint throws(EndpointError) in
                try await endpoint.clearPolicy(vhost: vhost, name: policy)
            }
        }
    }

    // MARK: Looking into queues

    /// The number of ready messages in a queue; nil if the broker answers 404.
    func count(_ queue: String, at node: DrillNode) async throws -> Int? {
        do {
            return try await withConnection(to: node) { try await $0.count(queue) }
        } catch ClientError.refused(code: 404, _) {
            return nil
        }
    }

    /// Waits until a queue has `wanted` ready messages and returns that number, or the actual number after a timeout.
    /// In both `wanted` and the result, nil means that the queue does not exist.
    func count(_ queue: String, at node: DrillNode, becoming wanted: Int?) async throws -> Int? {
        do {
            try await wait(for: "a count", within: Self.countTimeout) { () -> Bool? in
                let actual = try await count(queue, at: node)
                return actual == wanted ? true : nil
            }
            return wanted
        } catch DrillError.late {
            return try await count(queue, at: node)
        }
    }

    /// Takes all messages out of a queue, and returns their numbers in order. The broker's counts may be stale after a
    /// crash, so a marker message is published to find the end. If the connection fails, this continues on a new one
    /// with a new marker.
    func drain(_ queue: String, at node: DrillNode) async throws -> [Int] {
        var numbers: [Int] = []
        try await wait(for: "the messages of a queue") {
            try await withConnection(to: node) { client -> Bool? in
                guard let marker = try await publishMarker(to: queue, with: client) else { return nil }
                try await client.consume(queue, prefetch: 1000, acks: .atOnce)
                while true {
                    let deliveries = try await client.takeDeliveries(waitingFor: "the messages of a queue")
                    let deliveredNumbers = deliveries.map(\.number)
                    // Negative numbers are markers, possibly of an earlier attempt.
                    numbers += deliveredNumbers.filter { $0 >= 0 }
                    if deliveredNumbers.contains(marker) { return true }
                }
            }
        }
        return numbers
    }

    /// Publishes a message that marks the end of a queue. Returns its number, or nil if it was not confirmed.
    private func publishMarker(to queue: String, with client: DrillClient) async throws -> Int? {
        // A negative number cannot be confused with the drill's own messages.
        let marker = -Int.random(in: 1...Int.max)
        try await client.selectConfirms()
        client.publish([marker], to: .queue(queue))
        // During an election a publish may get no answer. In that case, retry on a new channel.
        let deadline = ContinuousClock.now + Self.confirmTimeout
        try await client.wait(for: "a confirm") { !$0.answers.isEmpty || .now > deadline }
        guard client.takeAnswers().confirmed == 1 else { return nil }
        return marker
    }

    /// A queue as the management API describes it; nil if it does not know the queue.
    func describe(_ queue: String) async throws -> QueueInfo? {
        try await askManagementAPI { endpoint throws(EndpointError) in
            try await endpoint.queue(vhost: vhost, name: queue)
        }
    }

    /// Returns a queue's home node or leader. Without the management API this returns `node`, because by default every
    /// broker places a queue on the node through which it is declared.
    func home(of queue: String, declaredOn node: DrillNode) async throws -> DrillNode {
        guard !target.management.isEmpty, nodes.count > 1 else { return node }
        let name = try await wait(for: "the node of a queue") {
            try await describe(queue).flatMap { $0.leader ?? $0.node }
        }
        guard let home = nodes.first(where: { $0.name == name }) else {
            throw DrillError.skipped("the broker has put the queue on \(name), whose address was not given")
        }
        return home
    }

    /// Sends a request to each management API in turn until one answers. Returns nil if the answer is "not found".
    /// - Throws: Any other error that the broker answers with, or the last error if no API answers.
    @discardableResult
    func askManagementAPI<Value>(_ ask: (DrillTarget.Endpoint) async throws(EndpointError) -> Value) async throws
        -> Value?
    {
        var failure: any Error = DrillError.skipped("it requires the management API")
        for endpoint in target.management {
            do throws(EndpointError) {
                return try await ask(endpoint)
            } catch .notFound {
                return nil
            } catch {
                guard error.isUnanswered else { throw error }
                failure = error
            }
        }
        throw failure
    }

    // MARK: Crashes

    /// The words that a report uses for crashing a node, as in "crashed the leader" or "cut the power of the leader".
    var crashVerb: String { target.control?.cutsPower == true ? "cut the power of" : "crashed" }

    var running: [DrillNode] { state.withLock { state in state.nodes.filter { !state.down.contains($0) } } }

    /// Waits a few seconds before a crash experiment, because the drills test a broker in steady use, not one that has
    /// only just been set up. The wait is skipped for Warren, and if the drill cannot crash nodes.
    func pauseBeforeCrashes() async throws {
        if !broker.has(.syncsDeclarations), target.control != nil {
            try await Task.sleep(for: Self.idleTimeBeforeCrashes)
        }
    }

    /// Crashes a node, and verifies the crash by waiting until a connection to that node ends.
    func crash(_ node: DrillNode) async throws {
        guard let control = target.control else { throw DrillError.skipped(target.whyNoCrashes) }
        let watchingClient = try? await connect(to: node)
        try Task.checkCancellation()
        // Mark the node as down first, so that it is restarted later even if the crash command reports an error. The
        // command may have killed the node all the same.
        state.withLock { $0.down.append(node) }
        // Use a new task, so that cancelling the drill does not interrupt the command.
        try await Task { try await control.crash(node) }.value
        do {
            try await watchingClient?.wait(for: "a node to stop", within: .seconds(25)) { $0.end != nil }
        } catch DrillError.late {
            throw DrillError.setup(
                "\(node.name) still serves its clients 25 s after the crash command, which must kill it at once")
        }
    }

    /// Starts the nodes that are down and waits until all nodes accept clients. The nodes are started concurrently,
    /// because a starting node may wait for its peers.
    func restartAll() async throws {
        guard let control = target.control else { return }
        let downNodes = state.withLock { $0.down }
        guard !downNodes.isEmpty else { return }
        // Use a new task, so that cancelling the drill does not interrupt the restarts.
        try await Task {
            try await restart(downNodes, with: control)
        }.value
        for node in nodes { try await waitUntilStarted(node) }
    }

    /// Runs the restarts concurrently, and removes each node from the list of down nodes once its restart has
    /// succeeded.
    private func restart(_ downNodes: [DrillNode], with control: any NodeControl) async throws {
        let lastCrashedFirst = downNodes.reversed()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in lastCrashedFirst {
                group.addTask {
                    try await control.restart(node)
                    self.state.withLock { $0.down.removeAll { $0 == node } }
                }
            }
            try await group.waitForAll()
        }
    }

    /// Waits until a node accepts a connection. A timeout becomes a setup error, because a node that does not start
    /// neither proves nor refutes the experiment's claim.
    private func waitUntilStarted(_ node: DrillNode) async throws {
        do {
            try await wait(for: "\(node.name) to start", within: Self.nodeStartTimeout) {
                try await withConnection(to: node) { _ in true }
            }
        } catch let error as DrillError {
            throw DrillError.setup("\(error)")
        }
    }
}

extension FieldTable {
    /// The arguments of a classic queue. The type is explicit, because a vhost may have a different default type.
    static let classic: FieldTable = ["x-queue-type": .string("classic")]

    /// The arguments of a quorum queue with the given number of members.
    static func quorum(members: Int) -> FieldTable {
        ["x-queue-type": .string("quorum"), "x-quorum-initial-group-size": .int32(Int32(clamping: members))]
    }

    func with(_ more: FieldTable) -> FieldTable { FieldTable(pairs + more.pairs) }
}
