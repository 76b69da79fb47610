internal import WarrenAMQP
internal import WarrenAMQPClient
internal import WarrenManagementModel

/// Measures the queues at a move's target.
struct QueueMeter: Sendable {
    /// How long the management API may take to catch up with the message count that AMQP reports.
    private static let statisticsPatience: Duration = .seconds(60)
    /// A shorter wait than `statisticsPatience`, for a queue whose length keeps changing, because the two counts may
    /// then never agree. It equals the longest delay of RabbitMQ's statistics.
    private static let changingPatience: Duration = .seconds(10)
    private static let interval: Duration = .milliseconds(500)

    /// A channel used only for measuring, because the broker closes it if a passive declaration fails.
    let channel: ClientChannel
    let endpoint: any Inspecting

    /// Measures a queue's length, and its size in bytes if the request asks for that. The management API's figures lag
    /// behind, so this polls until they are present and agree with the current message count.
    ///
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if the length cannot be determined, for example because the
    ///   queue is exclusive to another connection.
    func measure(_ request: TargetRoom.Request) async throws(EndpointError) -> TargetRoom.Length {
        let id = request.queue.id
        let start = ContinuousClock.now
        // Only the management API counts unacknowledged and delayed messages. For a quorum queue, that count is one
        // statistics interval old, so wait for the next one.
        if request.wantsTotal, request.queue.type == .quorum { try await waitForStatistics() }
        var observedCounts: Set<Int> = []
        var haveCountsMatched = false
        while true {
            var length = try await countMessages(for: request)
            let elapsed = ContinuousClock.now - start
            let messageCount = length.total ?? length.ready
            let hasRequestedCount = length.total != nil || !request.wantsTotal
            if hasRequestedCount {
                guard request.wantsBytes, messageCount > 0 else { return length }
                // Only the statistics report the size in bytes.
                let (bytes, statisticsCount) = try await reportedSize(for: request)
                observedCounts.insert(messageCount)
                // If the two counts do not agree in time, estimate the size from the outdated statistics. Do so sooner
                // if the length keeps changing, because they may then never agree.
                let isLengthChanging = observedCounts.count > 1
                let mustEstimate = elapsed > (isLengthChanging ? Self.changingPatience : Self.statisticsPatience)
                let isSizeUsable = statisticsCount == messageCount || mustEstimate
                if isSizeUsable, let bytes, bytes >= 0, let statisticsCount, statisticsCount > 0 {
                    // RabbitMQ collects the size and the message count separately, and may list messages with a size of
                    // 0. So the size is trusted only one interval after the message count first matched.
                    guard haveCountsMatched || mustEstimate else {
                        haveCountsMatched = true
                        try await waitForStatistics()
                        continue
                    }
                    length.bytes = Self.scale(bytes, fromCount: statisticsCount, toCount: messageCount)
                    return length
                }
            }
            if elapsed > Self.statisticsPatience { throw unknownLengthError(id.name, "the broker does not report it") }
            try await sleep(Self.interval)
        }
    }

    /// Scales a size in bytes up if the queue has grown since the statistics were collected. It never scales down.
    private static func scale(_ bytes: Int, fromCount statisticsCount: Int, toCount currentCount: Int) -> Int {
        let growth = max(1, Double(currentCount) / Double(statisticsCount))
        return Int(min(Double(bytes) * growth, TargetRoom.maxEstimatedBytes))
    }

    /// The ready messages of a queue now, and all its messages if the request asks for them.
    private func countMessages(for request: TargetRoom.Request) async throws(EndpointError) -> TargetRoom.Length {
        let id = request.queue.id
        var length = try await count(id.name)
        if request.wantsTotal {
            let reportedTotal = try await endpoint.reader.queue(id, with: .counts).messages
            // The reported total may be out of date, but the true total is never less than the ready messages.
            if let reportedTotal { length.total = max(reportedTotal, length.ready) }
        }
        return length
    }

    /// The size and the number of a queue's messages, according to the broker's statistics. Only ready messages are
    /// included, unless the request wants the total.
    private func reportedSize(for request: TargetRoom.Request) async throws(EndpointError) -> (bytes: Int?, count: Int?)
    {
        let statistics = try await endpoint.reader.queue(request.queue.id, with: .statistics)
        if request.wantsTotal { return (statistics.messageBytes, statistics.messages) }
        return (statistics.messageBytesReady, statistics.messagesReady)
    }

    /// Asks over AMQP how many messages a queue has ready, and whether it has consumers.
    func count(_ queue: String) async throws(EndpointError) -> TargetRoom.Length {
        if let problem = queue.amqpProblem { throw unknownLengthError(queue, problem) }
        do throws(ClientError) {
            let (ready, consumers) = try await channel.count(queue)
            return TargetRoom.Length(ready: ready, hasConsumers: consumers > 0)
        } catch .refused(ReplyCode.accessRefused.rawValue, _) {
            throw unknownLengthError(
                queue, "asking for it requires the read, write or configure permission for \(queue)")
        } catch {
            throw unknownLengthError(queue, "\(error)")
        }
    }

    /// Waits until RabbitMQ has collected its statistics again. Returns at once for any other broker.
    private func waitForStatistics() async throws(EndpointError) {
        let broker = try await endpoint.capabilities()
        if broker.has(.delayedStatistics) { try await sleep(broker.refreshInterval + Self.interval) }
    }

    private func sleep(_ time: Duration) async throws(EndpointError) {
        do { try await Task.sleep(for: time) } catch { throw .cancelled }
    }

    private func unknownLengthError(_ queue: String, _ reason: String) -> EndpointError {
        .notBegun("the move", reason: "\(queue) has a limit, and its length is not known: \(reason)")
    }
}
