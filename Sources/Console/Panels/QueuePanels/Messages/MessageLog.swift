package import WarrenMessagesModel

/// The messages that the console keeps from one ``MessageFeed``, with their filter, groups, selection and marks.
package struct MessageLog: Sendable {
    /// A message with its number. Messages are numbered from 0 in the order of their arrival.
    package struct Entry: Sendable {
        package let number: Int
        package let message: ReadMessage
        /// These values of the message are cached, because decoding its headers or its JSON body for each frame would
        /// be too slow.
        package let task: String?
        package let failure: MessageFailure?
        let since: Int?
        /// The first fields of a JSON body, which the list can show as columns.
        let bodyFields: [BodyField]
        package fileprivate(set) var group: String

        /// The limits for ``bodyFields``, which keep a fast tail of large messages cheap.
        private static let maxBodyFields = 16
        private static let maxScannedBytes = 2_048

        init(number: Int, _ message: ReadMessage, group: String) {
            self.number = number
            self.message = message
            self.group = group
            task = message.task
            failure = message.failure
            since = message.since
            bodyFields = Array(message.bodyFields(within: Self.maxScannedBytes).prefix(Self.maxBodyFields))
        }
    }

    /// The listed messages that share a label.
    package struct Group: Hashable, Sendable {
        package let label: String
        /// The row of the group's first message.
        package let first: Int
        package var count = 0
    }

    /// The most messages, and bytes, that are kept from a tail, a stream or a file. Beyond either limit the oldest
    /// messages are discarded, starting with those that the filter hides.
    static let maxMessages = 2_000
    package static let maxBytes = 16 << 20
    /// Reading pauses once this many messages, or bytes, lie between the selection and the end of the list.
    private static let maxMessagesAhead = maxMessages / 4
    private static let maxBytesAhead = maxBytes / 4

    /// The messages that pass the filter, oldest first.
    package private(set) var rows: [Entry] = []
    /// The messages that the filter hides, oldest first.
    private var hiddenEntries: [Entry] = []
    /// The groups of the listed messages, largest first.
    private(set) var groups: [Group] = []
    /// What the listed messages share, and in what they differ.
    private(set) var comparison = MessageComparison([])
    package private(set) var grouping = Grouping.cause
    /// Roughly how much memory the kept messages take.
    private var keptBytes = 0
    /// Whether old messages are discarded to stay within ``maxMessages`` and ``maxBytes``.
    private let forgetsOldest: Bool
    package private(set) var filter: MessageSelection
    /// The fields of the ``filter`` that no message has had.
    private(set) var missingFields: MissingFields
    /// The number of messages received, including those that have since been discarded.
    package private(set) var receivedCount = 0
    /// The index of the selected row.
    package private(set) var cursor = 0
    /// The numbers of the marked messages. A message that the filter hides is never marked.
    package private(set) var marks: Set<Int> = []
    /// The scroll position: the first visible row. The view adjusts it to keep the selection visible.
    package var top = 0
    /// Whether the selection moves to each new message.
    var followsNewest: Bool { didSet { if followsNewest { cursor = max(0, rows.count - 1) } } }

    init(followsNewest: Bool, forgetsOldest: Bool, filter: MessageSelection) {
        self.followsNewest = followsNewest
        self.forgetsOldest = forgetsOldest
        self.filter = filter
        missingFields = MissingFields(of: filter)
    }

    package var selected: Entry? { rows.indices.contains(cursor) ? rows[cursor] : nil }

    /// The index in ``groups`` of the selected message's group.
    var groupCursor: Int? { selected.flatMap { entry in groups.firstIndex { $0.label == entry.group } } }

    /// All kept messages, oldest first, including those that the filter hides.
    var all: [Entry] { (rows + hiddenEntries).sorted { $0.number < $1.number } }

    package var keptCount: Int { rows.count + hiddenEntries.count }

    /// Whether more messages should be read. False if the user has stopped following new messages, and enough are
    /// already waiting below the selection.
    package var hasRoom: Bool {
        guard forgetsOldest, !followsNewest else { return true }
        let rowsAhead = rows.dropFirst(cursor)
        guard rowsAhead.count < Self.maxMessagesAhead else { return false }
        return rowsAhead.reduce(0) { $0 + $1.message.weight } < Self.maxBytesAhead
    }

    /// Adds newly received messages, and discards old ones that exceed the limits: first those that the filter hides,
    /// and then listed ones above the selection.
    package mutating func append(_ messages: [ReadMessage]) {
        for message in messages {
            let entry = Entry(number: receivedCount, message, group: grouping.label(of: message))
            missingFields.look(at: message)
            receivedCount += 1
            keptBytes += message.weight
            if filter.matches(message) { rows.append(entry) } else { hiddenEntries.append(entry) }
        }
        if followsNewest { cursor = max(0, rows.count - 1) }
        let hiddenExcessCount = writeOffExcess(in: hiddenEntries[...])
        hiddenEntries.removeFirst(hiddenExcessCount)
        let listedExcessCount = writeOffExcess(in: rows.prefix(cursor))
        rows.removeFirst(listedExcessCount)
        cursor -= listedExcessCount
        top = max(0, top - listedExcessCount)
        rowsDidChange()
    }

    /// Returns how many of the first `entries` the caller must remove to stay within the limits, and subtracts their
    /// size from ``keptBytes``.
    private mutating func writeOffExcess(in entries: ArraySlice<Entry>) -> Int {
        guard forgetsOldest else { return 0 }
        var count = 0
        for entry in entries {
            let isOverLimit = keptCount - count > Self.maxMessages || keptBytes > Self.maxBytes
            guard isOverLimit else { break }
            keptBytes -= entry.message.weight
            count += 1
        }
        return count
    }

    /// Counts the groups, compares the messages, and drops the marks of messages that are not listed.
    private mutating func rowsDidChange() {
        var groupsByLabel: [String: Group] = [:]
        for (row, entry) in rows.enumerated() {
            groupsByLabel[entry.group, default: Group(label: entry.group, first: row)].count += 1
        }
        groups = groupsByLabel.values.sorted { one, other in
            if one.count != other.count { return one.count > other.count }
            return one.first < other.first
        }
        // A single match is compared with the messages that the filter hides, so that the columns stay as they were.
        comparison = MessageComparison(rows.count > 1 ? rows : rows + hiddenEntries)
        if !marks.isEmpty { marks.formIntersection(rows.map(\.number)) }
    }

    /// Moves the selection, and stops following new messages.
    package mutating func move(by step: Int) {
        followsNewest = false
        cursor = max(0, min(cursor + step, rows.count - 1))
    }

    /// Selects the first message of the group that is `step` places further down the list of groups, or up if negative.
    mutating func moveGroup(by step: Int) {
        guard let groupIndex = groupCursor else { return }
        let newGroupIndex = max(0, min(groupIndex + step, groups.count - 1))
        let firstRowOfGroup = groups[newGroupIndex].first
        move(by: firstRowOfGroup - cursor)
    }

    /// Selects the first message of the largest group, unless the selected message is in that group.
    mutating func selectLargestGroup() {
        followsNewest = false
        // The largest group has the index 0.
        if let groupIndex = groupCursor, groupIndex > 0 { moveGroup(by: -groupIndex) }
    }

    /// Marks the given entries or, if all of them are already marked, removes their marks.
    mutating func toggleMarks(_ entries: [Entry]) {
        let numbers = Set(entries.map(\.number))
        if numbers.isSubset(of: marks) { marks.subtract(numbers) } else { marks.formUnion(numbers) }
    }

    package mutating func clearMarks() { marks = [] }

    /// Sets the filter and, if `marks` is given, the marks. Messages that the filter hides lose their marks.
    package mutating func setFilter(_ filter: MessageSelection, marks: Set<Int>? = nil) {
        self.filter = filter
        missingFields = MissingFields(of: filter, in: all.lazy.map(\.message))
        if let marks { self.marks = marks }
        rearrange { $0 }
    }

    mutating func setGrouping(_ grouping: Grouping) {
        self.grouping = grouping
        rearrange { entry in
            var regrouped = entry
            regrouped.group = grouping.label(of: entry.message)
            return regrouped
        }
    }

    /// Removes the messages with these delivery tags, because they have left their queue.
    package mutating func remove(tags: Set<UInt64>) {
        rearrange { entry in
            guard let tag = entry.message.tag, tags.contains(tag) else { return entry }
            return nil
        }
    }

    /// Passes each kept message through `change`, which returns nil to remove it, and applies the filter again. If the
    /// selected message is no longer listed, the selection moves to the next one that is.
    private mutating func rearrange(_ change: (Entry) -> Entry?) {
        let entries = all.compactMap(change)
        let selectedNumber = selected?.number ?? 0
        rows = []
        hiddenEntries = []
        for entry in entries {
            if filter.matches(entry.message) { rows.append(entry) } else { hiddenEntries.append(entry) }
        }
        let lastRow = max(0, rows.count - 1)
        cursor = followsNewest ? lastRow : rows.firstIndex { $0.number >= selectedNumber } ?? lastRow
        rowsDidChange()
    }
}
