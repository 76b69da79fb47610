internal import AMQPClient
internal import ManagementModel

/// Measures the limited queues at a move's target.
struct QueueMeter: Sendable {
    /// How long management may take to list the number of messages that AMQP reports.
    private static let statisticsPatience: Duration = .seconds(60)
    /// The same for a queue that keeps changing, where the two numbers may never agree. RabbitMQ is up to 10 s behind.
    private static let changingPatience: Duration = .seconds(10)
    private static let interval: Duration = .milliseconds(500)

    let vhost: String
    /// A channel of its own: the broker closes it if a queue cannot be asked.
    let channel: ClientChannel
    let endpoint: any Inspecting

    /// The length of a queue now.
    ///
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if it cannot be known, as of another connection's exclusive queue.
    func measure(_ queue: String, withBytes: Bool) async throws(EndpointError) -> TargetRoom.Length {
        let start = ContinuousClock.now
        var counts: Set<Int> = []
        while true {
            var length = try await count(queue)
            guard withBytes, length.ready > 0 else { return length }
            // Only management has the bytes. They are current if the number of messages beside them is.
            let listed = try await endpoint.listedQueue(QueueID(vhost: vhost, name: queue), withStatistics: true)
            counts.insert(length.ready)
            let waited = ContinuousClock.now - start
            let mustEstimate = waited > (counts.count > 1 ? Self.changingPatience : Self.statisticsPatience)
            if let bytes = listed.messageBytesReady, bytes >= 0, let ready = listed.messagesReady, ready > 0,
                ready == length.ready || mustEstimate
            {
                length.bytes = Int(min(Double(bytes) * max(1, Double(length.ready) / Double(ready)), 0x1p62))
                return length
            }
            if waited > Self.statisticsPatience { throw unknown(queue, "the broker does not list its bytes") }
            do { try await Task.sleep(for: Self.interval) } catch { throw .cancelled }
        }
    }

    private func count(_ queue: String) async throws(EndpointError) -> TargetRoom.Length {
        if let problem = queue.amqpProblem { throw unknown(queue, problem) }
        do throws(ClientError) {
            let (ready, consumers) = try await channel.count(queue)
            return TargetRoom.Length(ready: ready, hasConsumers: consumers > 0)
        } catch {
            throw unknown(queue, "\(error)")
        }
    }

    private func unknown(_ queue: String, _ reason: String) -> EndpointError {
        .notBegun("the move", reason: "\(queue) has a limit, and its length is not known: \(reason)")
    }
}
