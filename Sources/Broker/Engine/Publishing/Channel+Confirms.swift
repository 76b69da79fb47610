internal import WarrenAMQP
internal import WarrenJournal

/// Publisher confirms: what each one waits for, and sending them.
extension Channel {
    /// Assigns a sequence number to a publish and registers the events that its confirm must wait for: the write to
    /// this node's disk, the mirrors of each local queue, and the answer of each receiver. Each event calls
    /// `settleConfirms` once.
    ///
    /// - Parameter outcome: What the queues on this node did with the message.
    /// - Parameter receivers: The number of other nodes and quorum queues that the message is also sent to.
    /// - Returns: The sequence number; nil if the channel is not in confirm mode.
    @inline(__always) @discardableResult
    func registerConfirm(of publish: Publish, _ outcome: PublishOutcome, receivers: Int = 0) -> UInt64? {
        guard isConfirming else { return nil }
        let mayWaitForMirrors = publish.route.isMirrored && outcome != .refused
        let mirrorLeaders = mayWaitForMirrors ? node.mirrorsAwaited(publish.queues) : []
        if let recorder = node.recorder, recorder.isWatching {
            record(publish, outcome, except: mirrorLeaders, in: recorder)
        }
        let remoteEvents = mirrorLeaders.count + receivers
        // A local disk write or refusal counts as one more event.
        let localEvents = outcome == .settled ? 0 : 1
        let number = confirms.publish(waitingFor: UInt32(clamping: remoteEvents + localEvents))
        switch outcome {
        // With nothing to wait for, the confirm is sent at the end of this tick.
        case .settled: if remoteEvents == 0 { noteConfirms() }
        case .refused: settleConfirms(number, through: number, isRefused: true)
        case .mustBeDurable:
            // A consumer's ack may trigger the confirm before the disk write has finished. Allow that only if nothing
            // but the disk is awaited. Otherwise the ack and the write would count as two events, and the confirm would
            // be sent before a mirror or receiver has answered.
            if remoteEvents == 0, let record = publish.message.record {
                node.allowEarlyConfirm(number, of: self, record)
            }
            node.store.confirmWhenDurable(self, publish: number)
        }
        for leader in mirrorLeaders { leader.wait(.confirm(self, number: number)) }
        return number
    }

    /// Records a publish on the failover timeline. Skips the mirrored queues of `leaders`, which record it themselves
    /// once their mirrors have it. A publish that another node has relayed is recorded by that node.
    private func record(
        _ publish: Publish, _ outcome: PublishOutcome, except leaders: [MirrorLeader], in recorder: TimelineRecorder
    ) {
        guard !connection.isRelay else { return }
        let queues = publish.queues.filter { queue in !leaders.contains { $0 === queue.mirrorLeader } }
        recorder.published(to: queues, outcome, in: node)
    }

    /// Counts one awaited event, such as a disk write, for each publish in `first...last`. With `isRefused`, these
    /// publishes will get a `basic.nack`.
    func settleConfirms(_ first: UInt64, through last: UInt64, isRefused: Bool = false) {
        guard phase == .open else { return }
        confirms.settle(first, through: last, refused: isRefused)
        noteConfirms()
    }

    /// Makes the node call `sendConfirms` for this channel at the end of the tick.
    @inline(__always)
    func noteConfirms() {
        if !hasConfirmsToSend {
            hasConfirmsToSend = true
            connection.confirming.append(self)
            node.noteDirty(connection)
        }
    }

    /// Sends the acks and nacks that are due. Does nothing if the channel is closing. No other frame of the channel may
    /// interrupt a large message body, so it also does nothing while one is being sent (`sending`), or after one was
    /// cut off (`isMuted`).
    func sendConfirms() {
        guard sending == nil, phase == .open, !isMuted else { return }
        let ackedCount = confirms.flush(
            ack: { tag, isMultiple in
                connection.outbound.writeMethodFrame(BasicAck(deliveryTag: tag, multiple: isMultiple), channel: number)
            },
            nack: { tag in
                connection.outbound.writeMethodFrame(
                    BasicNack(deliveryTag: tag, multiple: false, requeue: false), channel: number)
            })
        node.statistics.messages.confirm &+= UInt64(ackedCount)
        counters.confirm &+= UInt64(ackedCount)
    }
}
