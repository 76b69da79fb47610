internal import Synchronization
internal import WarrenAMQP
internal import WarrenAMQPClient
package import WarrenManagementModel
package import WarrenMessagesModel

extension MessageMover: QueuePurging {
    /// How long a purge waits for a proven connection. The true count is not worth a longer delay.
    private static let connectionPatience: Duration = .seconds(8)
    /// After waiting this long in vain, purges do without AMQP for a while, so that a firewall does not delay each one.
    private static let noticeableDelay: Duration = .seconds(1)
    private static let pauseAfterTimeout: Duration = .seconds(300)
    /// How long the broker may take to answer a purge. RabbitMQ itself waits as long for a quorum queue.
    private static let purgePatience: Duration = .seconds(60)

    /// Leaves the broker in this process to its endpoint, which returns the count itself.
    package func purge(_ queue: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> Int? {
        guard queue.name.amqpProblem == nil,
            let (connection, channel) = await promptChannel(in: queue.vhost, at: endpoint)
        else { return nil }
        let purging = Task {
            let result = await Self.purge(queue.name, on: channel)
            await connection.close()
            return result
        }
        guard let result = await purging.value(within: Self.purgePatience) else {
            Task { await connection.close() }
            throw Task.isCancelled ? .cancelled : .timedOut("AMQP", after: Self.purgePatience)
        }
        return try result.get()
    }

    package func lengths(of queues: [QueueID], at endpoint: any Inspecting) async throws(EndpointError) -> [QueueID:
        QueueLength]
    {
        var lengths: [QueueID: QueueLength] = [:]
        for (vhost, ids) in Dictionary(grouping: queues.filter { $0.name.amqpProblem == nil }, by: \.vhost.exact) {
            guard let (connection, channel) = await promptChannel(in: vhost.wrappedValue, at: endpoint) else {
                continue
            }
            let counting = Task { await Self.lengths(of: ids, on: channel, of: connection) }
            let answers = await counting.value(within: Self.purgePatience)
            await connection.close()
            if Task.isCancelled { throw .cancelled }
            guard let answers else {
                throw .notBegun("the change", reason: "the queues do not say how many messages they have")
            }
            lengths.merge(try answers.get()) { $1 }
        }
        return lengths
    }

    private static func lengths(of queues: [QueueID], on firstChannel: ClientChannel, of connection: ClientConnection)
        async -> Result<[QueueID: QueueLength], EndpointError>
    {
        var lengths: [QueueID: QueueLength] = [:]
        var channel = firstChannel
        for id in queues {
            do throws(ClientError) { lengths[id] = try await channel.count(id.name) } catch {
                if case .silentQueue = error { return .failure(.notBegun("the change", reason: "\(error)")) }
                // A refusal has closed the channel.
                guard let nextChannel = try? await connection.openChannel() else { break }
                channel = nextChannel
            }
        }
        return .success(lengths)
    }

    /// A channel on a proven connection; nil if there is none within ``connectionPatience``, and for the broker in this
    /// process.
    private func promptChannel(in vhost: String, at endpoint: any Inspecting) async -> (
        connection: ClientConnection, channel: ClientChannel
    )? {
        guard origin != .thisProcess else { return nil }
        if let timedOutAt = purgeTimedOutAt.withLock({ $0 }), .now - timedOutAt < Self.pauseAfterTimeout { return nil }

        let connecting = Task { await provenChannel(in: vhost, at: endpoint) }
        let start = ContinuousClock.now
        if let opened = await connecting.value(within: Self.connectionPatience) ?? nil { return opened }
        if .now - start > Self.noticeableDelay { purgeTimedOutAt.withLock { $0 = .now } }
        Task { await connecting.value?.connection.close() }
        return nil
    }

    /// Asks the management API for the listeners, unless the user has given an address.
    package func requireAddress() async throws(EndpointError) { _ = try await addresses() }

    /// Nil after any error, because the management API can purge the queue instead.
    private func provenChannel(in vhost: String, at endpoint: any Inspecting) async -> (
        connection: ClientConnection, channel: ClientChannel
    )? {
        // Even an address that the user gave must be proven, like a listener.
        let proof = await BrokerProof(.listeners, at: endpoint, onlyReads: false)
        for var uri in (try? await addresses()) ?? [] {
            uri.virtualHost = vhost
            guard let connection = try? await proof.open(uri) else { continue }
            if let channel = try? await connection.openChannel() { return (connection, channel) }
            await connection.close()
        }
        return nil
    }

    private static func purge(_ name: String, on channel: ClientChannel) async -> Result<Int?, EndpointError> {
        do throws(ClientError) {
            guard case .queuePurgeOK(let reply) = try await channel.call(QueuePurge(queue: name)) else {
                return .failure(.malformed("a wrong answer to queue.purge"))
            }
            return .success(Int(reply.messageCount))
        } catch .refused(ReplyCode.accessRefused.rawValue, _) {
            // The user of the management API may have other permissions.
            return .success(nil)
        } catch .refused(ReplyCode.notFound.rawValue, let text), .refused(ReplyCode.resourceLocked.rawValue, let text) {
            return .failure(.refused("the purge", reason: text))
        } catch {
            return .failure(.unreachable("AMQP", reason: .connectionClosed))
        }
    }
}
