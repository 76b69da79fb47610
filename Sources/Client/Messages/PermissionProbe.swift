internal import NIOCore
internal import NIOPosix
internal import WarrenAMQP
internal import WarrenAMQPClient
package import WarrenManagementModel
package import WarrenMessagesModel

/// Asks a broker what the user of a connection may publish.
///
/// The management API shows permissions only to administrators, and omits those from LDAP or OAuth. However, a broker
/// checks permissions as soon as a message arrives, and queues a transaction's messages only at its commit (AMQP 0-9-1
/// §2.2.9).
/// So the probe publishes empty messages in a transaction and rolls it back. A refusal closes only the probe's own
/// channel.
actor PermissionProbe {
    /// Routing keys are checked one by one until this many were refused. After that, a refused key makes its whole
    /// exchange count as forbidden, because each refusal closes a channel and writes a line to the broker's log.
    private static let maxRefusals = 100

    private let connection: ClientConnection
    private var channel: ClientChannel?
    private var refusals = 0

    init(on connection: ClientConnection) { self.connection = connection }

    /// Returns the permissions among `wanted` that the user lacks. A permission without a routing key stands for all
    /// keys of its exchange. The call waits for as long as the broker blocks publishers.
    func missing(among wanted: Set<WritePermission>) async throws(ClientError) -> Set<WritePermission> {
        // Try all permissions at once first, which takes a single round trip if none is missing.
        if wanted.count > 1, try await refusal(of: wanted) == nil { return [] }
        var missing: Set<WritePermission> = []
        for permission in wanted {
            let wholeExchange = WritePermission(exchange: permission.exchange)
            guard !missing.contains(wholeExchange), let reason = try await refusal(of: [permission]) else { continue }
            // Only the reply text distinguishes a missing topic permission from a missing permission for the exchange.
            let isAboutKey = reason.contains("access to topic '")
            // Each refusal costs a channel, so after too many the exchange's remaining keys are not tried.
            let hasTooManyRefusals = refusals > Self.maxRefusals
            if !isAboutKey || hasTooManyRefusals {
                missing.insert(wholeExchange)
            } else if permission.key != nil {
                // The user may write to the exchange, but not with this routing key. A permission without a key is
                // probed with the empty key, whose refusal says nothing about the other keys.
                missing.insert(permission)
            }
        }
        return missing
    }

    /// Publishes an empty message for each permission and rolls the transaction back. Returns the broker's reply text
    /// if it refuses any of them; nil if it grants all.
    private func refusal(of wanted: Set<WritePermission>) async throws(ClientError) -> String? {
        let channel = try await transactionalChannel()
        channel.onLoop { channel in
            var properties = WireWriter()
            BasicProperties().encode(into: &properties)
            for permission in wanted {
                let template = PublishTemplate(exchange: permission.exchange, key: permission.key ?? [])
                channel.publish(
                    template, properties: properties.bytes, body: UnsafeRawBufferPointer(start: nil, count: 0))
            }
        }
        do throws(ClientError) {
            try await channel.call(TxRollback())
            return nil
        } catch .refused(ReplyCode.accessRefused.rawValue, let text) {
            // The refusal has closed the channel.
            self.channel = nil
            refusals += 1
            return text
        }
    }

    private func transactionalChannel() async throws(ClientError) -> ClientChannel {
        if let channel { return channel }
        let newChannel = try await connection.openChannel()
        try await newChannel.call(TxSelect())
        channel = newChannel
        return newChannel
    }
}

extension MessageMover: PermissionChecking {
    /// How long a check may take. A broker with a resource alarm does not answer a publisher.
    private static let permissionPatience: Duration = .seconds(30)

    /// Returns the permissions among `wanted` that the AMQP user lacks.
    /// - Throws: If no address answers, or if the broker does not answer publishers in time.
    package func missingPermissions(among wanted: Set<WritePermission>, in vhost: String, at endpoint: any Inspecting)
        async throws(EndpointError) -> Set<WritePermission>
    {
        try await withConnection(to: vhost, at: endpoint) { connection in
            // Aborting the connection makes the probe throw `disconnected`, which is reported as a timeout below.
            let timeout = Task {
                try await Task.sleep(for: Self.permissionPatience)
                await connection.abort()
            }
            defer { timeout.cancel() }
            do {
                return try await PermissionProbe(on: connection).missing(among: wanted)
            } catch ClientError.disconnected {
                throw EndpointError.notBegun(
                    "the move", reason: "the broker does not answer publishers; check it for a resource alarm")
            }
        }
    }

    /// The number of messages that are ready now. The management API's count is several seconds old.
    package func countReady(in queue: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> Int {
        try await withConnection(to: queue.vhost, at: endpoint) { try await $0.openChannel().count(queue.name).ready }
    }

    private func withConnection<Value>(
        to vhost: String, at endpoint: any Inspecting, _ work: (ClientConnection) async throws -> Value
    ) async throws(EndpointError) -> Value {
        var connection: ClientConnection?
        do {
            let broker = try await Self.connect(
                to: Destination(self, at: endpoint, vhost: vhost), on: MultiThreadedEventLoopGroup.singleton.next())
            connection = broker.connection
            let value = try await work(broker.connection)
            await broker.connection.close()
            return value
        } catch {
            await connection?.close()
            throw EndpointError(ending: "the move", error) ?? .unreachable("AMQP", reason: .init(amqp: error))
        }
    }
}
