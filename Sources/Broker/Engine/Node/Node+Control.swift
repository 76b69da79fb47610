internal import WarrenAMQP

/// Requests of the control plane, which are answered by a callback instead of a frame.
extension Node {
    /// Carries out a request and calls `completed` on the loop when it has been answered.
    func request(_ request: NodeRequest, in host: String, completed: @escaping (NodeAnswer) -> Void) {
        guard let virtualHost = topology.virtualHosts[host] else {
            completed(.failed(ProtocolException(.notFound, "no vhost '\(host)'")))
            return
        }
        guard isServing else { return completed(.failed(.notServing(configuration.name))) }
        submit(request, from: .control(awaitAnswer(completed)), in: virtualHost)
    }

    /// Registers `completed` as the callback for a new request, and returns that request's number. The callback gets an
    /// error if no answer arrives in time.
    func awaitAnswer(_ completed: @escaping (NodeAnswer) -> Void) -> UInt64 {
        let number = expectAnswer(completed)
        timers.insert(Timer(deadline: now.advanced(milliseconds: Limits.controlMilliseconds), target: .control(number)))
        return number
    }

    /// Like `awaitAnswer`, but sets no timeout. Use this for work that has its own timeout.
    func expectAnswer(_ completed: @escaping (NodeAnswer) -> Void) -> UInt64 { controlAnswers.add(completed) }

    /// Drops all requests, and tells the callers in the control plane that the node stops.
    func failRequests() {
        work.dropRequests()
        for completed in controlAnswers.removeAll() { completed(.failed(.brokerStops)) }
    }

    /// Passes an answer to the callback that was registered for the request with this number.
    func answerControl(_ number: UInt64, _ answer: NodeAnswer) {
        if let completed = controlAnswers.remove(number) { return completed(answer) }
        // Nobody waits for this answer any more, because the caller has received an error. Requeue the message if the
        // answer carries one.
        guard case .got(let entry, let queue) = answer else { return }
        // In a quorum queue, a temporary consumer holds the message of a get.
        queue.quorum?.end(entry.subscription)
        queue.putBack(entry)
    }

    /// Visits the existing queues in the order of their declaration, `perSlice` queues at a time, and then calls
    /// `finished`. The default batch size assumes that a visit is as quick as reading counters.
    func visitQueues(
        perSlice: Int = Limits.countedPerSlice, _ visit: @escaping (Queue) -> Void,
        finished: @escaping () -> Void
    ) {
        // `slots` has nil gaps where queues were deleted. Pass it as it is, because making a compact copy would block
        // the loop.
        self.visit(topology.queues.slots, perSlice: perSlice, visit, finished: finished)
    }

    /// Like `visitQueues`, for the given queues. Nil entries and deleted queues are skipped.
    func visit(
        _ queues: some Collection<Queue?>, perSlice: Int, _ visit: @escaping (Queue) -> Void,
        finished: @escaping () -> Void
    ) {
        visitInSlices(
            queues, perSlice: perSlice,
            { slot in
                if let queue = slot, !queue.isDeleted { visit(queue) }
            }, finished: finished)
    }

    /// Visits the clients' connections, some in each tick, then calls `finished`.
    func visitConnections(_ visit: @escaping (Connection) -> Void, finished: @escaping () -> Void) {
        visitInSlices(clientConnections, { if $0.phase != .closed { visit($0) } }, finished: finished)
    }

    /// Visits the clients' channels, by connection and number, some in each tick, then calls `finished`.
    func visitChannels(_ visit: @escaping (Channel) -> Void, finished: @escaping () -> Void) {
        let channels = clientConnections.flatMap(\.sortedChannels)
        visitInSlices(channels, { channel in if channel.phase != .ended { visit(channel) } }, finished: finished)
    }

    /// Visits every unacknowledged delivery, spreading the work over several ticks. If `change` returns an entry, it
    /// replaces the delivery's entry.
    func visitUnacked(
        _ change:
            @escaping (Node, QueueEntry, Queue, ChannelReference, _ tag: UInt64) -> QueueEntry?,
        finished: @escaping (Node) -> Void
    ) {
        let references = sortedConnections.flatMap { connection in connection.sortedChannels.map(\.reference) }
        var remainingChannels = references[...]
        var lastVisitedTag: UInt64 = 0
        scheduleTask(
            .control { node in
                for _ in 0..<node.sliceLimit(Limits.channelsPerSlice) {
                    guard let reference = remainingChannels.first else {
                        finished(node)
                        return true
                    }
                    if let channel = node.channel(reference) {
                        let stoppedAtTag = channel.unacked.update(
                            after: lastVisitedTag, limit: node.sliceLimit(Limits.unackedPerSlice),
                            { delivery, queue in change(node, delivery.entry, queue, reference, delivery.tag) })
                        if let stoppedAtTag {
                            // The channel has more deliveries than one step may visit, so the next step continues here.
                            lastVisitedTag = stoppedAtTag
                            return false
                        }
                    }
                    remainingChannels = remainingChannels.dropFirst()
                    lastVisitedTag = 0
                }
                return false
            })
        wakeUnlessTicking()
    }

    /// Schedules a task that visits `perSlice` elements in each step, and calls `finished` after the last one.
    private func visitInSlices<Element>(
        _ elements: some Collection<Element>, perSlice: Int = Limits.listedPerSlice,
        _ visit: @escaping (Element) -> Void, finished: @escaping () -> Void
    ) {
        var rest = elements[...]
        let perSlice = sliceLimit(perSlice)
        scheduleTask(
            .control { _ in
                for element in rest.prefix(perSlice) { visit(element) }
                rest = rest.dropFirst(perSlice)
                let isTaskFinished = rest.isEmpty
                if isTaskFinished { finished() }
                return isTaskFinished
            })
    }
}

/// The callers in the control plane that wait for an answer, by the number of their request.
struct ControlAnswers {
    typealias Callback = (NodeAnswer) -> Void

    private var callbacks: [UInt64: Callback] = [:]
    private var lastNumber: UInt64 = 0

    func isAwaited(_ number: UInt64) -> Bool { callbacks[number] != nil }

    /// Registers a callback, and returns the number of its request.
    mutating func add(_ completed: @escaping Callback) -> UInt64 {
        lastNumber += 1
        callbacks[lastNumber] = completed
        return lastNumber
    }

    mutating func remove(_ number: UInt64) -> Callback? { callbacks.removeValue(forKey: number) }

    /// Removes and returns all callbacks, the oldest first.
    mutating func removeAll() -> [Callback] {
        defer { callbacks = [:] }
        return callbacks.sorted { $0.key < $1.key }.map(\.value)
    }
}
