internal import WarrenAMQP

extension Node {
    /// Timers that have not fired; for tests.
    var timerCount: Int { timers.count }

    /// Schedules a check of the connection's timeouts and heartbeats for the next tick.
    func watch(_ connection: Connection) {
        watch(connection, until: now)
    }

    /// Sets the connection's only deadline. Timers that were set for it before are ignored when they fire.
    func watch(_ connection: Connection, until deadline: Instant) {
        connection.deadline = deadline
        timers.insert(Timer(deadline: deadline, target: .connection(connection.id)))
    }

    /// Sets a timer that checks the queue's first messages at `deadline`, for example for expiry.
    func watch(_ queue: Queue, until deadline: Instant) {
        timers.insert(Timer(deadline: deadline, target: .queue(queue.id)))
    }

    /// Sets the timer for the next check of the delivery acknowledgement timeout, as long as there are connections.
    func watchDeliveryAcks() {
        guard !isWatchingDeliveryAcks, let timeout = configuration.deliveryAckTimeout, !connections.isEmpty else {
            return
        }
        isWatchingDeliveryAcks = true
        // Check at least twice per timeout, so that an overdue delivery is noticed reasonably soon.
        let interval = min(max(timeout / 2, 1), Limits.deliveryAckCheckMilliseconds)
        timers.insert(Timer(deadline: now.advanced(milliseconds: interval), target: .deliveryAcks))
    }

    /// Called when the timer of `watchDeliveryAcks` fires. Closes the channels that have held a delivery for too long,
    /// and sets the timer again.
    func checkDeliveryAcks() {
        isWatchingDeliveryAcks = false
        guard let timeout = configuration.deliveryAckTimeout else { return }
        for connection in sortedConnections {
            for channel in connection.sortedChannels { channel.checkDeliveryAcks(timeout: timeout) }
        }
        watchDeliveryAcks()
    }

    /// Sets a timer that checks at `deadline` whether the queue has expired for lack of use.
    func watchUse(of queue: Queue, until deadline: Instant) {
        timers.insert(Timer(deadline: deadline, target: .queueUse(queue.id)))
    }

    /// Called when the timer of `watchUse` fires. Requests the deletion of the queue if it has been unused for longer
    /// than its `expires` setting allows.
    func checkQueueExpiry(_ id: UInt64) {
        guard let queue = queue(id: id), let classic = queue.stored else { return }
        let hasExpired = classic.checkUnusedTimer()
        guard hasExpired else { return }
        // Schedule another check in advance, in case the deletion fails.
        classic.watchUse(again: now.advanced(milliseconds: Limits.unusedRetryMilliseconds))
        // Until the limits are final, a policy that has not been applied yet may change `expires`, so leave the
        // decision to the next check.
        guard areLimitsFinal else { return }
        submit(.reap(queueID: id), from: .check, in: queue.virtualHost)
    }

    /// Handles all timers that are due, and then drops obsolete ones if there are many.
    func fireTimers() {
        while let timer = timers.popDue(at: now) {
            // The memory timer does not count as work, or the memory checks would keep the node from ever becoming
            // idle.
            if timer.target != .memory { alarms.noteWork() }
            switch timer.target {
            case .connection(let id):
                // Ignore a timer that another deadline has replaced.
                guard let connection = connections[id], connection.deadline == timer.deadline else { continue }
                if let nextCheck = connection.checkTime() { watch(connection, until: nextCheck) }
            case .queue(let id):
                queue(id: id)?.stored?.expiryTimerFired()
            case .memory:
                // `checkMemory` follows in this tick; a publisher that it pauses sets the next timer.
                alarms.timerFired()
            case .queueUse(let id):
                checkQueueExpiry(id)
            case .quorumQueue(let id):
                quorum.queue(id)?.timerFired()
            case .statistics:
                sampleStatistics()
            case .deliveryAcks:
                checkDeliveryAcks()
            case .deadLetters:
                retryDeadLetterWork()
            case .rollForward:
                rollForward.timerFired()
            case .control(let number):
                let text = "no answer in time: the request may still be carried out"
                answerControl(number, .failed(ProtocolException(.internalError, text)))
            case .flush:
                store.flushTimerFired()
            }
        }
        timers.dropIdle(keeping: isNeeded)
    }

    /// Whether a timer's target still waits for it. A timer is obsolete if one with an earlier deadline has replaced
    /// it, because that one sets the next timer when it fires.
    private func isNeeded(_ timer: Timer) -> Bool {
        switch timer.target {
        case .connection(let id):
            return connections[id]?.deadline == timer.deadline
        case .queue(let id):
            guard let classic = queue(id: id)?.stored else { return false }
            return classic.watchedExpiry == timer.deadline || classic.deadLettering.retry == timer.deadline
        case .queueUse(let id):
            return queue(id: id)?.stored?.watchedUse == timer.deadline
        case .control(let number):
            return controlAnswers.isAwaited(number)
        case .quorumQueue, .memory, .statistics, .deliveryAcks, .flush, .deadLetters, .rollForward:
            // Always keep these timers, because there are few of them or they are due within seconds.
            return true
        }
    }
}
