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

    /// Where a queue is in the list of counts.
    private struct Place {
        let index: Int
        let firstSeen: Seconds
    }

    /// All queues except the quiet ones.
    private(set) var records: [QueueID: QueueRecord] = [:]
    /// Whether there are so many queues that only the suspects among them are read.
    private(set) var isScreened = false
    /// The families with several members, by their vhost and the pattern of their names.
    private(set) var families: [ObjectID: Family] = [:]
    /// When the first list of queues was read.
    private(set) var firstListedAt: Seconds?

    // The last lists. They arrive in any order.
    private var counts: [QueueCounts.Entry] = []
    private var countedAt: Seconds = 0
    private var places: [QueueID: Place] = [:]
    private var outlines: [QueueOutline] = []
    private var outlinePlaces: [QueueID: Int] = [:]
    /// The effective policy definitions, computed here for the queues whose outlines do not include them.
    private var definitions: [QueueID: [String: JSONValue]] = [:]
    private var consumers: [QueueID?: [ConsumerInfo]] = [:]

    /// All queues, in no order. O(n).
    var ids: [QueueID] { isScreened ? counts.map(\.id) : Array(records.keys) }

    subscript(id: QueueID) -> QueueRecord? { records[id] ?? quietRecord(of: id) }

    /// The same as `self[id]?.consumerCount`, without making a record.
    func consumerCount(of id: QueueID) -> Int? {
        isScreened ? places[id].flatMap { counts[$0.index].consumers } : records[id]?.consumerCount
    }

    // MARK: Readings

    /// Records all queues with their statistics.
    mutating func record(_ list: [QueueInfo], at now: Seconds) {
        isScreened = false
        counts = []
        places = [:]
        outlines = []
        outlinePlaces = [:]
        definitions = [:]
        let hasSameQueues = list.count == records.count && list.allSatisfy { records[$0.id] != nil }
        if !hasSameQueues {
            let listedIDs = Set(list.map(\.id))
            records = records.filter { listedIDs.contains($0.key) }
        }
        for queue in list {
            if records[queue.id] == nil { records[queue.id] = newRecord(of: queue.id, firstSeen: now) }
            records[queue.id]?.record(listed: queue, at: now)
        }
        finishList(hasSameQueues: hasSameQueues, at: now)
    }

    /// Records the counts of all queues.
    mutating func record(_ entries: [QueueCounts.Entry], at now: Seconds) {
        let isUnchanged = entries == counts
        let hasSameQueues = isUnchanged || entries.elementsEqual(counts) { $0.id == $1.id }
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

    /// Gives a record to each queue whose counts have changed, as it is no longer quiet. Returns the new queues.
    private mutating func keepRecordsOfChangedQueues(in entries: [QueueCounts.Entry], hasSameQueues: Bool) -> [QueueID]
    {
        var newcomers: [QueueID] = []
        for (index, entry) in entries.enumerated() {
            guard let previousIndex = hasSameQueues ? index : places[entry.id]?.index else {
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
        records = records.filter { places[$0.key] != nil }
    }

    /// Records the settings of all queues.
    mutating func record(_ list: [QueueOutline], policies: PolicyIndex) {
        guard list != outlines else { return }
        let changedIDs = list.filter { outline(of: $0.id) != $0 }.map(\.id)
        outlines = list
        outlinePlaces = Dictionary(zip(list.lazy.map(\.id), list.indices)) { first, _ in first }
        definitions = definitions.filter { outlinePlaces[$0.key] != nil }
        applySettings(to: changedIDs, policies)
    }

    mutating func record(_ policies: PolicyIndex) {
        applySettings(to: outlines.map(\.id), policies)
    }

    /// Records the consumers of all queues.
    mutating func record(_ list: [ConsumerInfo], at now: Seconds) {
        consumers = Dictionary(grouping: list, by: \.queue)
        for index in records.values.indices {
            let queueConsumers = consumers[records.keys[index]]
            if queueConsumers != nil || records.values[index].consumers != nil {
                records.values[index].record(queueConsumers ?? [], at: now)
            }
        }
        for id in list.filter({ !$0.isCounted }).compactMap(\.queue) { keepRecord(of: id) }
    }

    /// Records the response for a single queue. `queue` is nil if there was no response.
    mutating func record(_ id: QueueID, alone queue: QueueInfo?, past: KeptCounters?, at now: Seconds) {
        keepRecord(of: id)
        records[id]?.record(alone: queue, past: past, at: now)
    }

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

    private mutating func applySettings(to ids: [QueueID], _ policies: PolicyIndex) {
        for id in ids {
            if let queue = outline(of: id)?.queue, queue.effectivePolicyDefinition == nil {
                definitions[id] = policies.applied(to: queue).effectivePolicyDefinition.flatMap {
                    $0.isEmpty ? nil : $0
                }
            }
            if records[id] != nil, let settings = settings(of: id) { records[id]?.record(settings: settings) }
            keepRecordUnlessQuiet(of: id)
        }
    }

    private mutating func finishList(hasSameQueues: Bool, at now: Seconds) {
        firstListedAt = firstListedAt ?? now
        if !hasSameQueues { regroupFamilies() }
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
        let previousFamilies = exchange(&families, with: [:])
        for (name, ids) in members where ids.count > 1 {
            families[name] = Family(members: ids.sorted(), sizes: previousFamilies[name]?.sizes ?? Timeline())
        }
    }

    // MARK: Quiet queues

    private mutating func keepRecord(of id: QueueID) {
        if records[id] == nil { records[id] = quietRecord(of: id) }
    }

    private mutating func keepRecordUnlessQuiet(of id: QueueID) {
        guard records[id] == nil, let record = quietRecord(of: id) else { return }
        if !record.isQuiet || ConversionNames.isTemporary(id) { records[id] = record }
    }

    /// Makes a record from the last lists; nil if the queue is not among the counts.
    private func quietRecord(of id: QueueID) -> QueueRecord? {
        guard let place = places[id] else { return nil }
        var record = newRecord(of: id, firstSeen: place.firstSeen)
        for time in [place.firstSeen, countedAt] { record.record(counts[place.index], at: time) }
        if let settings = settings(of: id) { record.record(settings: settings) }
        return record
    }

    private func newRecord(of id: QueueID, firstSeen: Seconds) -> QueueRecord {
        var record = QueueRecord(at: firstSeen)
        if let listed = consumers[id] { record.record(listed, at: firstSeen) }
        return record
    }

    private func outline(of id: QueueID) -> QueueOutline? { outlinePlaces[id].map { outlines[$0] } }

    private func settings(of id: QueueID) -> QueueInfo? {
        guard var queue = outline(of: id)?.queue else { return nil }
        queue.effectivePolicyDefinition = queue.effectivePolicyDefinition ?? definitions[id] ?? [:]
        return queue
    }
}
