import WarrenManagementModel
import WarrenTopology

/// The queues of a broker. When there are very many, most are empty and never change. Such a quiet queue exists only as
/// a row in the latest lists. It has no record, and no rule looks at it unless another object refers to it.
struct QueueTable: Sendable {
    /// Queues whose names differ only in generated parts.
    struct Family: Sendable {
        var members: [QueueID] = []
        var sizes = Timeline<Int>()
    }

    /// A queue that is gone, or whose counters have begun anew.
    struct EndedLife: Sendable {
        let id: QueueID
        let record: QueueRecord
        /// The messages that a queue of the same name holds now.
        let survivors: Int
    }

    /// Where a queue is in the list of counts.
    private struct Place {
        let index: Int
        let firstSeen: Seconds
    }

    /// The traits by which the settings of the queues are interpreted.
    var broker = BrokerTraits.unknown
    /// All queues except the quiet ones.
    private(set) var records: [QueueID: QueueRecord] = [:]
    /// Whether there are so many queues that only their counts and settings are listed. Suspicious queues are then read
    /// individually.
    private(set) var isScreened = false
    /// The groups of two or more queues whose names follow one pattern, such as `reply.*`, by vhost and pattern.
    private(set) var families: [ObjectID: Family] = [:]
    /// How many queues each vhost has.
    private(set) var countsByVhost: [String: Int] = [:]
    /// When the first list of queues was read.
    private(set) var firstListedAt: Seconds?
    /// When the settings of all queues were last stored.
    private(set) var declarationsReadAt: Seconds?

    /// The lives that have ended since the last evaluation.
    var endedLives: [EndedLife] = []

    // The latest lists of the queues' counts, settings (outlines) and consumers. These lists arrive in any order.
    private var counts: [QueueCounts.Entry] = []
    private var countedAt: Seconds = 0
    /// The position of each queue in `counts`.
    private var places: [QueueID: Place] = [:]
    private var outlines: [QueueOutline] = []
    /// The index of each queue in `outlines`.
    private var outlinePlaces: [QueueID: Int] = [:]
    /// The effective policy definitions, computed here for the queues whose outlines do not include them.
    private var definitions: [QueueID: [String: JSONValue]] = [:]
    private var consumers: [QueueID?: [ConsumerInfo]] = [:]

    /// All queues, in no order. O(n).
    var ids: [QueueID] { isScreened ? counts.map(\.id) : Array(records.keys) }

    /// The stored record of a queue, or a temporary one for a quiet queue; nil if the queue is not listed.
    subscript(id: QueueID) -> QueueRecord? { records[id] ?? quietRecord(of: id) }

    /// A queue with at least its settings; nil if it is not in the last list of them.
    func declaration(of id: QueueID) -> QueueInfo? { outlines.isEmpty ? records[id]?.info : outline(of: id)?.queue }

    /// The queues that are not temporary, as of ``declarationsReadAt``. O(n).
    var lastingQueues: some Sequence<QueueInfo> {
        (outlines.isEmpty ? Array(records.keys) : outlines.map(\.id)).lazy.compactMap(declaration).filter(\.isLasting)
    }

    /// The same as `self[id]?.consumerCount`, without making a record.
    func consumerCount(of id: QueueID) -> Int? {
        isScreened ? places[id].flatMap { counts[$0.index].consumers } : records[id]?.consumerCount
    }

    /// The queues that are listed without message counts, and have had none for `grace` or since the start. Temporary
    /// queues may be gone before their first statistics, and other types of queues may never have any.
    func withoutDepth(at now: Seconds, grace: Seconds) -> [QueueID] {
        if isScreened { return counts.contains { $0.ready != nil } ? [] : ids }
        return records.compactMap { id, record in
            guard record.info?.messagesReady == nil, !record.isListedAsDown, !record.isExclusive, !record.isAutoDelete,
                [nil, .classic, .quorum].contains(record.type)
            else { return nil }
            let hasNoneSinceStart = record.firstSeen == firstListedAt && record.history.last == nil
            return hasNoneSinceStart || now - max(record.firstSeen, record.history.end) > grace ? id : nil
        }
    }

    // MARK: Readings

    /// Records all queues with their statistics. The cheaper lists of counts and settings are then no longer needed, so
    /// they are dropped, and every queue gets a record.
    mutating func record(_ list: [QueueInfo], at now: Seconds) {
        declarationsReadAt = now
        isScreened = false
        counts = []
        places = [:]
        outlines = []
        outlinePlaces = [:]
        definitions = [:]
        let hasSameQueues = list.count == records.count && list.allSatisfy { records[$0.id] != nil }
        if !hasSameQueues {
            let listedIDs = Set(list.map(\.id))
            dropRecords { !listedIDs.contains($0) }
        }
        for queue in list {
            if records[queue.id] == nil { records[queue.id] = newRecord(of: queue.id, firstSeen: now) }
            noteNewLife(of: queue)
            records[queue.id]?.record(listed: queue, on: broker, at: now)
        }
        finishList(hasSameQueues: hasSameQueues, at: now)
    }

    /// Records the counts of all queues, which starts screening. A quiet queue gets a record once its counts change.
    mutating func record(_ entries: [QueueCounts.Entry], at now: Seconds) {
        let isUnchanged = entries == counts
        let hasSameQueues = isUnchanged || entries.elementsEqual(counts) { $0.id == $1.id }
        // Do this before `counts` is replaced, so that each new record starts from the previous counts.
        let newcomers = isUnchanged ? [] : keepRecordsOfChangedQueues(in: entries, hasSameQueues: hasSameQueues)
        if !hasSameQueues { updatePlaces(from: entries, at: now) }
        counts = entries
        countedAt = now
        isScreened = true
        for index in records.values.indices {
            if let place = places[records.keys[index]] { records.values[index].record(entries[place.index], at: now) }
        }
        for id in newcomers { keepRecordUnlessQuiet(of: id) }
        finishList(hasSameQueues: hasSameQueues, at: now)
    }

    /// Gives a record to each queue whose counts have changed, as it is no longer quiet.
    ///
    /// - Parameter hasSameQueues: Whether `entries` has the same queues in the same order as the previous list.
    /// - Returns: The queues that were not in the previous list.
    private mutating func keepRecordsOfChangedQueues(in entries: [QueueCounts.Entry], hasSameQueues: Bool) -> [QueueID]
    {
        var newcomers: [QueueID] = []
        for (index, entry) in entries.enumerated() {
            let indexInPreviousList = hasSameQueues ? index : places[entry.id]?.index
            guard let previousIndex = indexInPreviousList else {
                newcomers.append(entry.id)
                continue
            }
            if counts[previousIndex] != entry { keepRecord(of: entry.id) }
        }
        return newcomers
    }

    /// Indexes a new list of counts, and drops the records of the queues that are gone.
    private mutating func updatePlaces(from entries: [QueueCounts.Entry], at now: Seconds) {
        let newPlaces = entries.enumerated().map { index, entry in
            (entry.id, Place(index: index, firstSeen: places[entry.id]?.firstSeen ?? now))
        }
        places = Dictionary(newPlaces) { first, _ in first }
        dropRecords { [places] in places[$0] == nil }
    }

    private mutating func dropRecords(where isGone: (QueueID) -> Bool) {
        for id in records.keys.filter(isGone) {
            if let record = records.removeValue(forKey: id) {
                endedLives.append(EndedLife(id: id, record: record, survivors: 0))
            }
        }
    }

    private mutating func noteNewLife(of queue: QueueInfo) {
        guard let sample = StatsSample(queue), records[queue.id]?.history.startsOver(with: sample) == true,
            let record = records[queue.id]
        else { return }
        endedLives.append(EndedLife(id: queue.id, record: record, survivors: sample.stored))
    }

    /// Marks the queues that Warren itself is working on.
    mutating func noteOwnUse(at now: Seconds, where isInUse: (QueueID, QueueRecord) -> Bool) {
        for id in records.filter(isInUse).keys { records[id]?.noteOwnUse(at: now) }
    }

    /// Records the settings of all queues.
    mutating func record(_ list: [QueueOutline], policies: PolicyIndex, at now: Seconds) {
        declarationsReadAt = now
        guard list != outlines else { return }
        let changedIDs = list.filter { outline(of: $0.id) != $0 }.map(\.id)
        outlines = list
        outlinePlaces = Dictionary(zip(list.lazy.map(\.id), list.indices)) { first, _ in first }
        definitions = definitions.filter { outlinePlaces[$0.key] != nil }
        applySettings(to: changedIDs, policies)
    }

    /// Applies changed policies to all queues in `outlines`.
    mutating func record(_ policies: PolicyIndex) {
        applySettings(to: outlines.map(\.id), policies)
    }

    /// Records the consumers of all queues. A list that is not complete has only those of the user, and so counts only
    /// for a queue that has no others.
    mutating func record(_ list: [ConsumerInfo], isComplete: Bool, at now: Seconds) {
        consumers = Dictionary(grouping: list, by: \.queue)
        for index in records.values.indices {
            let queueConsumers = consumers[records.keys[index]]
            let hasAllConsumers = (queueConsumers ?? []).count == records.values[index].consumerCount
            guard isComplete || hasAllConsumers else { continue }
            // A queue that is missing from the list has no consumers, so any that were recorded before are cleared.
            let wereConsumersRecorded = records.values[index].consumers != nil
            if queueConsumers != nil || wereConsumersRecorded {
                records.values[index].record(queueConsumers ?? [], at: now)
            }
        }
        // A queue is not quiet if it has a consumer whose deliveries the broker does not count.
        for id in list.filter({ !$0.isCounted }).compactMap(\.queue) { keepRecord(of: id) }
    }

    /// Records the response for a single queue. `queue` is nil if there was no response.
    mutating func record(_ id: QueueID, alone queue: QueueInfo?, past: KeptCounters?, at now: Seconds) {
        keepRecord(of: id)
        records[id]?.record(alone: queue, past: past, on: broker, at: now)
    }

    /// Stores the user and heartbeat of one consumer's connection in each queue's record. `connection` looks up a
    /// consumer's connection, and returns nil if it is not listed.
    mutating func noteConnections(_ connection: (ConsumerInfo) -> ConnectionInfo?) {
        for index in records.values.indices {
            if let firstConnection = records.values[index].consumers?.compactMap(connection).first {
                records.values[index].lastConnection = (firstConnection.user, firstConnection.timeout)
            }
        }
    }

    mutating func forgetHistories() {
        for index in records.values.indices { records.values[index].forgetHistory() }
    }

    /// Updates the records of these queues from their listed settings. If a queue is listed without its effective
    /// policy, that is computed from `policies`.
    private mutating func applySettings(to ids: [QueueID], _ policies: PolicyIndex) {
        for id in ids {
            if let queue = outline(of: id)?.queue, queue.effectivePolicyDefinition == nil {
                let definition = policies.applied(to: queue).effectivePolicyDefinition ?? [:]
                definitions[id] = definition.isEmpty ? nil : definition
            }
            if records[id] != nil, let settings = settings(of: id) {
                records[id]?.record(settings: settings, on: broker)
            }
            keepRecordUnlessQuiet(of: id)
        }
    }

    /// Called after each list of queues or counts, to update the families and record their sizes.
    private mutating func finishList(hasSameQueues: Bool, at now: Seconds) {
        firstListedAt = firstListedAt ?? now
        if !hasSameQueues {
            regroupFamilies()
            countsByVhost = Dictionary(ids.lazy.map { ($0.vhost, 1) }, uniquingKeysWith: +)
        }
        for index in families.values.indices {
            let size = families.values[index].members.count
            families.values[index].sizes.append(size, at: now)
        }
    }

    /// Groups the queues by their name patterns. A family that already existed keeps the history of its size.
    private mutating func regroupFamilies() {
        var members: [ObjectID: [QueueID]] = [:]
        for id in ids {
            guard let pattern = NamePattern(id.name) else { continue }
            members[ObjectID(vhost: id.vhost, name: pattern.text), default: []].append(id)
        }
        let previousFamilies = families
        families = [:]
        for (name, ids) in members where ids.count > 1 {
            families[name] = Family(members: ids.sorted(), sizes: previousFamilies[name]?.sizes ?? Timeline())
        }
    }

    // MARK: Quiet queues

    /// Stores a record for a queue that has none yet, so that it gets a history and the rules look at it.
    private mutating func keepRecord(of id: QueueID) {
        if records[id] == nil { records[id] = quietRecord(of: id) }
    }

    /// Like ``keepRecord(of:)``, but skips a quiet queue. The temporary queue of a conversion always gets a record,
    /// because even an empty one can show that the conversion is unfinished.
    private mutating func keepRecordUnlessQuiet(of id: QueueID) {
        guard records[id] == nil, let record = quietRecord(of: id) else { return }
        if !record.isQuiet || ConversionNames.isTemporary(id) { records[id] = record }
    }

    /// Makes a record from the last lists; nil if the queue is not among the counts.
    private func quietRecord(of id: QueueID) -> QueueRecord? {
        guard let place = places[id] else { return nil }
        var record = newRecord(of: id, firstSeen: place.firstSeen)
        // The counts of a quiet queue have been the same from its first listing to the latest.
        for time in [place.firstSeen, countedAt] { record.record(counts[place.index], at: time) }
        if let settings = settings(of: id) { record.record(settings: settings, on: broker) }
        return record
    }

    private func newRecord(of id: QueueID, firstSeen: Seconds) -> QueueRecord {
        var record = QueueRecord(at: firstSeen)
        if let listedConsumers = consumers[id] { record.record(listedConsumers, at: firstSeen) }
        return record
    }

    private func outline(of id: QueueID) -> QueueOutline? { outlinePlaces[id].map { outlines[$0] } }

    /// A queue's listed settings with its effective policy filled in; nil if it is not in the list of settings.
    private func settings(of id: QueueID) -> QueueInfo? {
        guard var queue = outline(of: id)?.queue else { return nil }
        queue.effectivePolicyDefinition = queue.effectivePolicyDefinition ?? definitions[id] ?? [:]
        return queue
    }
}
