internal import NIOCore
internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel
internal import WarrenMessagesModel

/// Opens AMQP connections, and proves that each reaches the broker behind a management endpoint.
///
/// This is needed because, if only the management port is tunnelled, the AMQP port on this machine may belong to a
/// different broker.
struct BrokerProof {
    /// The error for an AMQP connection that reaches a different broker than the management API, or that might do so.
    struct Unproven: Error {
        let reason: String

        init(_ finding: String) { reason = finding + "; specify the right address with --amqp" }
    }

    private enum Match: Equatable {
        case same, other
        case unknown(String)
    }

    /// The prefix of the names of the temporary queues and of the connections.
    private static let prefix = "warren.proof."
    /// How long the management API may take to list a queue that was declared on another node.
    private static let queuePatience: Duration = .seconds(2)
    /// How long the management API may take to list a new connection.
    private static let connectionPatience: Duration = .seconds(20)
    private static let interval: Duration = .milliseconds(500)

    private let origin: MessageMover.Origin
    private let endpoint: any Inspecting
    /// Nil if the management API does not answer, or if no proof is needed.
    private var overview: Overview?
    private var mayDeclare = false

    /// Reads the broker's overview and nodes, which the proof needs. A proof normally declares a temporary queue. With
    /// `onlyReads`, it waits instead for the management API to list the connection, which may take several seconds.
    init(_ origin: MessageMover.Origin, at endpoint: any Inspecting, onlyReads: Bool) async {
        self.origin = origin
        self.endpoint = endpoint
        guard origin != .thisProcess else { return }
        async let nodes = onlyReads ? nil : try? endpoint.visibleNodes()
        overview = try? await endpoint.overview()
        // Declare a queue only if most nodes are running, because the declaration would otherwise hang for a minute. If
        // the user may not list the nodes, assume that they are running.
        let lacksMajority = await nodes?.lacksMajority == true
        mayDeclare = !onlyReads && !lacksMajority
    }

    /// Opens a connection and checks that it reaches the broker behind the management endpoint: first with a temporary
    /// queue, and if that is inconclusive, by finding the connection in the broker's list. If neither decides, only an
    /// address that the user gave is accepted. If the address `isProven` already, the only check is that of the cluster
    /// name during the login. A broker in this process needs no proof.
    ///
    /// - Throws: ``Unproven``, the `ClientError` of the login, or `EndpointError.cancelled`.
    func open(
        _ uri: AMQPURI, on loop: (any EventLoop)? = nil, isProven: Bool = false
    ) async throws -> ClientConnection {
        let name = Self.prefix + String(UInt64.random(in: .min ... .max), radix: 16)
        let connection = try await logIn(at: uri, as: name, on: loop)
        guard origin != .thisProcess, !isProven else { return connection }
        var match = await findQueue(name, through: connection, in: uri.virtualHost)
        if case .unknown = match { match = await findConnection(name, to: uri) }
        switch match {
        case .same: return connection
        case .unknown where Task.isCancelled:
            await connection.close()
            throw EndpointError.cancelled
        case .unknown where origin == .user: return connection
        case .unknown(let reason):
            await connection.close()
            throw Unproven("AMQP at \(uri) may be another broker (\(reason))")
        case .other:
            await connection.close()
            throw Unproven("AMQP at \(uri) is not the same broker as \(endpoint.address)")
        }
    }

    /// Opens a connection with this name, unless the broker announces the name of another cluster.
    private func logIn(at uri: AMQPURI, as name: String, on loop: (any EventLoop)?) async throws -> ClientConnection {
        do throws(ClientError) {
            let greeting = ClientGreeting(connectionName: name) { [overview] clusterName in
                overview?.mayBeCluster(clusterName) ?? true
            }
            return try await ClientConnection.open(uri, on: loop, greeting: greeting)
        } catch .otherCluster(let cluster) {
            throw Unproven("AMQP at \(uri) is another broker, \(cluster)")
        } catch {
            throw error
        }
    }

    /// Declares an exclusive queue over AMQP, checks whether the management API sees it, and deletes it.
    private func findQueue(_ name: String, through connection: ClientConnection, in vhost: String) async -> Match {
        guard mayDeclare else { return .unknown("declaring a queue is not allowed") }
        do throws(ClientError) {
            let channel = try await connection.openChannel()
            try await channel.call(
                QueueDeclare(queue: name, exclusive: true, arguments: ["x-queue-type": .string("classic")]))
            let match = await poll(for: Self.queuePatience) { () async throws(EndpointError) in
                do throws(EndpointError) {
                    return try await endpoint.queue(vhost: vhost, name: name).name == name
                } catch .notFound {
                    return false
                }
            }
            try await channel.call(QueueDelete(queue: name))
            return match
        } catch {
            return .unknown("\(error)")
        }
    }

    /// Checks whether the management API lists a connection with this name.
    private func findConnection(_ name: String, to uri: AMQPURI) async -> Match {
        guard overview?.statisticsDisabled != true else { return .unknown("the broker does not list connections") }
        if let user = try? await endpoint.capabilities().user, !user.has(.monitoring), user.name != uri.user {
            return .unknown("the management API lists only the connections of \(user.name)")
        }
        return await poll(for: Self.connectionPatience) { () async throws(EndpointError) in
            try await endpoint.reader.connections(in: uri.virtualHost)
                .contains { $0.clientProperties["connection_name"]?.stringValue == name }
        }
    }

    /// Calls `isListed` repeatedly. The match is `same` as soon as it returns true, `other` if it still returns false
    /// after `patience`, and `unknown` after an error or cancellation.
    private func poll(for patience: Duration, _ isListed: () async throws(EndpointError) -> Bool) async -> Match {
        let deadline = ContinuousClock.now + patience
        while true {
            let isLastAttempt = ContinuousClock.now > deadline
            do throws(EndpointError) {
                if try await SharedReads.use(nil, for: isListed) { return .same }
            } catch {
                return .unknown(error.message)
            }
            if isLastAttempt { return .other }
            do { try await Task.sleep(for: Self.interval) } catch { return .unknown("the search was stopped") }
        }
    }
}

extension Overview {
    /// Whether a node of this cluster may announce this name in `connection.start`.
    ///
    /// Until a RabbitMQ cluster is given a name, each node announces a different one: the part of its node name before
    /// the `@`, followed by its machine's host name.
    func mayBeCluster(_ announcedName: String) -> Bool {
        // If the overview has no cluster name, nothing speaks against the announced one.
        guard let clusterName, clusterName != announcedName else { return true }
        // Splits "rabbit@mq1.example" into "rabbit" and "mq1".
        func parts(_ name: String) -> (node: Substring, machine: Substring)? {
            name.firstIndex(of: "@").map { (name[..<$0], name[$0...].dropFirst().prefix { $0 != "." }) }
        }
        // The names differ. Within one cluster, that happens only if it was never given a name. The overview's cluster
        // name then has the same part before the `@` as the name of the node that sent the overview.
        guard let ownParts = node.flatMap(parts), parts(clusterName)?.node == ownParts.node,
            let announcedParts = parts(announcedName)
        else { return false }
        // The announced name must then fit one of the other nodes. A user without the tag "monitoring" sees no
        // listeners, and therefore no other nodes, so any name may be right.
        return listeners.isEmpty
            || listeners.contains { listener in
                guard listener.node != node, let peerParts = listener.node.flatMap(parts) else { return false }
                let looksLikeIPAddress = peerParts.machine.first?.isNumber == true
                let namesNoMachine = peerParts.machine == "localhost" || looksLikeIPAddress
                let mayBeSameMachine = namesNoMachine || peerParts.machine == announcedParts.machine
                return peerParts.node == announcedParts.node && mayBeSameMachine
            }
    }
}

extension EndpointError {
    /// Converts an error that trying another address would not fix, such as a refusal by the broker. Returns nil for
    /// any other error. `what` names the AMQP operation in the message, such as "the move".
    init?(ending what: String, _ error: any Error) {
        switch error {
        case let error as EndpointError: self = error
        case let error as MessageFileError where error.isDiskFailure: self = .diskFailed(reason: error.description)
        case let error as MessageFileError: self = .notBegun(what, reason: error.description)
        case let error as BrokerProof.Unproven: self = .notBegun(what, reason: error.reason)
        case ClientError.silentQueue: self = .notBegun(what, reason: "\(error)")
        case ClientError.refused(let code, let text):
            self = .refused(what, reason: code == ReplyCode.notFound.rawValue ? text : "\(code) \(text)")
        default: return nil
        }
    }
}

extension UnreachableReason {
    /// Why an AMQP connection could not be opened, or has ended.
    init(amqp error: any Error) {
        switch error {
        case ClientError.untrustedCertificate: self = .certificate(.untrusted)
        case ClientError.wrongHost: self = .certificate(.wrongHost)
        default: self = .other("\(error)")
        }
    }
}
