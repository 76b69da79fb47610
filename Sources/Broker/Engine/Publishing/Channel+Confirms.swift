internal import WarrenAMQP
internal import WarrenJournal

/// Publisher confirms: what each one waits for, and sending them.
extension Channel {
    /// Assigns a sequence number to a publish and registers what its confirm must wait for: this node's disk, the
    /// mirrors of the local queues, and `receivers` other nodes and quorum queues. Each of them calls `settleConfirms`
    /// once. Returns the number, or nil if the channel is not in confirm mode.
    @inline(__always) @discardableResult
    func registerConfirm(of publish: Publish, _ outcome: PublishOutcome, receivers: Int = 0) -> UInt64? {
        guard isConfirming else { return nil }
        let mirrorLeaders = publish.route.isMirrored && outcome != .refused ? node.mirrorsAwaited(publish.queues) : []
        if let recorder = node.recorder, recorder.isWatching {
            record(publish, outcome, except: mirrorLeaders, in: recorder)
        }
        let remoteEvents = mirrorLeaders.count + receivers
        // A local disk write or refusal counts as one more event.
        let localEvents = outcome == .settled ? 0 : 1
        let number = confirms.publish(waitingFor: UInt32(clamping: remoteEvents + localEvents))
        switch outcome {
        case .settled: if remoteEvents == 0 { noteConfirms() }
        case .refused: settleConfirms(number, through: number, isRefused: true)
        case .mustBeDurable:
            // Allow an early confirm (once consumers have acked the message) only if the publish waits for nothing but
            // the disk. The disk write still completes later, and would otherwise be mistaken for one of the other
            // awaited events.
            if remoteEvents == 0, let record = publish.message.record {
                node.allowEarlyConfirm(number, of: self, record)
            }
            node.store.confirmWhenDurable(self, publish: number)
        }
        for leader in mirrorLeaders { leader.wait(.confirm(self, number: number)) }
        return number
    }

    /// Records a publish on the failover timeline. Mirrored queues are skipped, because their leader records the
    /// publish once the mirrors have it. A publish by another node's client is recorded by that node.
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

    @inline(__always)
    func noteConfirms() {
        if !hasConfirmsToSend {
            hasConfirmsToSend = true
            connection.confirming.append(self)
            node.noteDirty(connection)
        }
    }

    /// Sends the confirms of this tick, unless this channel is in the middle of sending a large message body.
    func sendConfirms() {
        guard sending == nil, phase == .open, !isMuted else { return }
        let count = confirms.flush(
            ack: { connection.outbound.writeMethodFrame(BasicAck(deliveryTag: $0, multiple: $1), channel: number) },
            nack: {
                connection.outbound.writeMethodFrame(
                    BasicNack(deliveryTag: $0, multiple: false, requeue: false), channel: number)
            })
        node.statistics.messages.confirm &+= UInt64(count)
        counters.confirm &+= UInt64(count)
    }
}
