internal import WarrenJournal
package import WarrenManagementModel
internal import WarrenRaft

/// Records what one node sees of a failover: the leaders, and the confirms of watched queues in buckets of 10 ms.
///
/// Used on the node's loop only. The caller that runs the cluster owns it, so that the recording outlives the node.
/// While no queue is watched, the only cost for a publish is a check of `isWatching`.
package final class TimelineRecorder {
    private struct Watch {
        let id: QueueID
        /// The engine's numeric id of the queue (`Queue.id`); nil while the queue is not declared.
        var number: UInt64?
        var confirms = ConfirmBuckets()
        /// The leader as far as this node knows; only for a quorum queue.
        var leader: String?
    }

    /// Publishes of a watched queue that are confirmed once the journal is durable up to a position.
    private struct Waiting {
        let position: JournalPosition
        /// The queue's index in `watches`.
        let watch: Int
        var count: Int
    }

    @exclusivity(unchecked) private(set) var isWatching = false
    private var watches: [Watch] = []
    private var waiting: [Waiting] = []
    /// The events, oldest first.
    private var events: [TimelineReading.Seen] = []
    private static let maxEvents = 512
    private var leader: (name: String, term: UInt64)?

    package init() {}

    // MARK: Recording

    /// Called when the node starts. Forgets the unconfirmed publishes and the leaders of its previous run.
    func begin() {
        waiting = []
        leader = nil
        for index in watches.indices {
            watches[index].number = nil
            watches[index].leader = nil
        }
    }

    /// Records the numeric id of a newly declared queue, if that queue is watched.
    func declared(_ number: UInt64, vhost: String, name: String) {
        guard isWatching else { return }
        let index = watches.firstIndex { $0.id.name.exact == name.exact && $0.id.vhost.exact == vhost.exact }
        if let index { watches[index].number = number }
    }

    /// Records that `count` publishes to a queue have been confirmed to clients.
    package func confirmed(queue number: UInt64, count: Int, at now: Instant) {
        guard let index = watches.firstIndex(where: { $0.number == number }) else { return }
        watches[index].confirms.add(count, at: now)
    }

    /// Returns the ids of the watched queues among `candidates`.
    func watched(of candidates: [Queue]) -> [UInt64] {
        candidates.map(\.id).filter { id in watches.contains { watch in watch.number == id } }
    }

    /// Records a publish in confirm mode. Its confirm is counted now, or when the journal is durable if the publish
    /// must wait for the disk.
    func published(to queues: [Queue], _ outcome: PublishOutcome, in node: Node) {
        guard outcome != .refused else { return }
        for queue in queues {
            guard let index = watches.firstIndex(where: { $0.number == queue.id }) else { continue }
            if outcome == .mustBeDurable {
                addWaitingPublish(watch: index, until: node.store.journal.appended)
            } else {
                watches[index].confirms.add(1, at: node.now)
            }
        }
    }

    /// Notes a publish to a watched queue that is confirmed once the journal is durable up to `position`.
    private func addWaitingPublish(watch index: Int, until position: JournalPosition) {
        // Add the publish to the last entry, if that entry is for the same queue and waits at least as long.
        if let lastIndex = waiting.indices.last, waiting[lastIndex].watch == index,
            waiting[lastIndex].position >= position
        {
            waiting[lastIndex].count += 1
        } else {
            waiting.append(Waiting(position: position, watch: index, count: 1))
        }
    }

    /// Records that the mirrors have stored a publish to a queue that this node leads. The confirm is counted once the
    /// publish is on this node's disk too.
    func mirrored(_ queue: Queue, for channel: Channel) {
        // The publish of another node's client is recorded by that node.
        guard !channel.connection.isRelay else { return }
        let node = queue.node
        let isDiskPending = node.store.journal.appended > node.store.journal.durable
        published(to: [queue], isDiskPending ? .mustBeDurable : .settled, in: node)
    }

    /// Counts the confirms of the publishes that waited for the journal to be durable up to `position`.
    func becameDurable(_ position: JournalPosition, at now: Instant) {
        guard !waiting.isEmpty else { return }
        let durableCount = waiting.firstIndex { $0.position > position } ?? waiting.count
        for entry in waiting[..<durableCount] { watches[entry.watch].confirms.add(entry.count, at: now) }
        waiting.removeFirst(durableCount)
    }

    /// Records a change of the metadata leader. A nil `name` means that there is no leader. Only the new leader records
    /// its election, because the others may learn of it much later.
    func recordMetadataLeader(_ name: String?, isSelf: Bool, term: UInt64, at now: Instant) {
        if let name {
            let isAlreadyKnown = leader?.name == name && leader?.term == term
            guard !isAlreadyKnown else { return }
            leader = (name, term)
            if isSelf { recordMetadataEvent(.leaderElected, name, term, now) }
        } else if let lostLeader = leader {
            leader = nil
            recordMetadataEvent(.leaderLost, lostLeader.name, lostLeader.term, now)
        }
    }

    private func recordMetadataEvent(_ kind: ClusterTimeline.Event.Kind, _ node: String, _ term: UInt64, _ now: Instant)
    {
        note(
            ClusterTimeline.Event(
                at: now.milliseconds, kind: kind, node: node, term: Int(clamping: term),
                text: "of the metadata"))
    }

    /// Records a change of a watched quorum queue's leader. A nil `name` means that there is no leader. Every node
    /// records a lost leader, but only the new leader (`isSelf`) records its election. `waiting` counts the publishes
    /// of this node's clients that wait for the queue.
    func recordQueueLeader(
        of number: UInt64, _ name: String?, isSelf: Bool, term: UInt64, waiting: @autoclosure () -> Int, at now: Instant
    ) {
        guard let index = watches.firstIndex(where: { $0.number == number }) else { return }
        let id = watches[index].id
        let previousLeader = watches[index].leader
        watches[index].leader = name
        if let name {
            guard isSelf else { return }
            note(
                ClusterTimeline.Event(
                    at: now.milliseconds, kind: .leaderElected, node: name, vhost: id.vhost, queue: id.name,
                    term: Int(clamping: term)))
        } else if let previousLeader {
            note(
                ClusterTimeline.Event(
                    at: now.milliseconds, kind: .leaderLost, node: previousLeader, vhost: id.vhost, queue: id.name),
                waiting: waiting())
        }
    }

    /// Records that a quorum queue's member on the node `name` has caught up with the leader.
    func recordCatchUp(on name: String, queue number: UInt64, at now: Instant) {
        guard let watch = watches.first(where: { $0.number == number }) else { return }
        note(
            ClusterTimeline.Event(
                at: now.milliseconds, kind: .caughtUp, node: name, vhost: watch.id.vhost, queue: watch.id.name))
    }

    package func note(_ event: ClusterTimeline.Event) { note(event, waiting: 0) }

    private func note(_ event: ClusterTimeline.Event, waiting: Int) {
        if events.count == Self.maxEvents { events.removeFirst() }
        events.append(TimelineReading.Seen(event: event, waitingPublishes: waiting))
    }

    // MARK: Reading

    /// Replaces the set of watched queues. `node` is used to look up those that are already declared.
    package func watch(_ ids: [QueueID], in node: Node?) {
        var newWatches: [Watch] = []
        for id in ids.prefix(ClusterTimeline.watchedMax) {
            var watch = watches.first { $0.id == id } ?? Watch(id: id)
            watch.number = node?.topology.virtualHosts[id.vhost]?.queuesByName[id.name]?.id
            let leaderNode = watch.number.flatMap { node?.quorum.member($0)?.leader }
            watch.leader = leaderNode.flatMap { node?.nodeName($0) }
            newWatches.append(watch)
        }
        watches = newWatches
        // The waiting publishes refer to indexes in the old `watches`.
        waiting = []
        isWatching = !newWatches.isEmpty
    }

    /// The events from `start` to `now`, and the confirms of each watched queue in buckets over the same time.
    package func reading(from start: Instant, to now: Instant) -> TimelineReading {
        TimelineReading(
            // Later events are left out, so that the readings of all nodes end at the same moment and can be merged.
            events: events.filter { $0.event.at >= start.milliseconds && $0.event.at <= now.milliseconds },
            confirms: watches.map { ($0.id, $0.confirms.counts(from: start, to: now)) })
    }
}

/// The events and confirms of a recorder over a span of time.
package struct TimelineReading: Sendable {
    package struct Seen: Sendable {
        package let event: ClusterTimeline.Event
        /// Publishes of the node's clients that waited for the queue at that moment.
        package let waitingPublishes: Int
    }

    /// The events, oldest first.
    package let events: [Seen]
    /// The confirms of each watched queue, by bucket.
    package let confirms: [(queue: QueueID, counts: [Int])]

    /// Rounds `moment` down to the start of its bucket, which is where a reading from that moment begins.
    package static func start(from moment: Instant) -> Instant { ConfirmBuckets.start(of: moment) }
}

extension Instant {
    /// The time in milliseconds, the unit of timelines.
    package var milliseconds: Milliseconds { Milliseconds(Double(nanoseconds) / 1_000_000) }
}

extension MetadataGroup {
    /// Puts a change of the leader on the timeline, and reports it as an event if this node is the new leader.
    func recordLeaderChange(to leader: MemberID?, term: UInt64) {
        if leader?.node == configuration.node { node.report(.leadsMetadata) }
        let name = leader.flatMap { member -> String? in
            // Node numbers start at 1.
            let index = Int(member.node) - 1
            return configuration.names.indices.contains(index) ? configuration.names[index] : nil
        }
        configuration.recorder?.recordMetadataLeader(
            name, isSelf: leader?.node == configuration.node, term: term, at: node.now)
    }
}

extension Node {
    /// Puts a change of a quorum queue's leader on the timeline, and reports it as an event if this node is the new
    /// leader.
    func noteLeader(of member: QuorumMember) {
        if member.replica.isLeader, let queue = quorum.queue(member.queue)?.queue {
            report(.leadsQueue(name: queue.name, vhost: queue.virtualHost.name))
        }
        guard let recorder, recorder.isWatching else { return }
        recorder.recordQueueLeader(
            of: member.queue, member.leader.map(nodeName), isSelf: member.leader == number,
            term: member.replica.group.term, waiting: quorum.queue(member.queue)?.waitingPublishes ?? 0, at: now)
    }

    /// Records on the timeline that the member on `peer` has caught up. Only the leader calls this.
    func noteCaughtUp(_ peer: UInt32, of member: QuorumMember) {
        guard let recorder, recorder.isWatching else { return }
        recorder.recordCatchUp(on: nodeName(peer), queue: member.queue, at: now)
    }
}
