internal import WarrenBasics
internal import WarrenJournal

/// Journals the durable topology of a single node. A cluster keeps its topology in a Raft group instead.
///
/// Each change is a record. Before a segment with such records is removed, the whole topology is written again.
final class TopologyJournal {
    /// A rewrite of the whole topology that is in progress.
    private struct Rewrite {
        /// The journal segment in which the rewrite begins.
        let floor: UInt64
        /// The changes that have not been journaled yet.
        var changes: ArraySlice<IndexedChange>
        var bytes = 0
    }

    /// Unowned: the store outlives its parts.
    private unowned(unsafe) let store: MessageStore
    /// The oldest segment that the topology needs.
    private(set) var floor: UInt64 = 0
    /// The size of the last rewrite, in bytes.
    private(set) var byteCount = 0
    private var rewrite: Rewrite?
    /// The journal's position after the last topology record.
    private var written = JournalPosition.zero

    init(_ store: MessageStore) { self.store = store }

    /// Whether the disk has all changes so far.
    var isDurable: Bool { written <= store.journal.durable }
    var isRewriting: Bool { rewrite != nil }

    /// Called after recovery, with the journal's first segment. Any recovered segment may hold topology records, so all
    /// of them are needed until the next rewrite.
    func recovered(from segment: UInt64) { floor = segment }

    func journal(_ change: TopologyChange, index: UInt64) {
        // Finish any rewrite first, because this change may depend on or delete an object that the rewrite has not
        // written yet.
        continueRewrite(atMost: .max)
        write(change, index: index)
    }

    /// Journals the deletion of each exchange in `VirtualHost.deletedExchanges`, empties those lists, and returns
    /// whether anything was journaled. An auto-delete exchange that lost its last binding needs such a record, because
    /// a replay of the journal might not delete it.
    func journalDeletedExchanges() -> Bool {
        var didJournal = false
        // order-free: a change affects only one vhost.
        for host in store.node.topology.virtualHosts.values where !host.deletedExchanges.isEmpty {
            let deletedNames = host.deletedExchanges
            host.deletedExchanges = []
            // A journal that stores nothing needs no records, but the list must still be emptied.
            guard store.journal.keepsBytes else { continue }
            // Skip exchanges that have been declared again since.
            for name in deletedNames where host.exchanges[name] == nil {
                let change = TopologyChange.deleteExchange(virtualHost: host.name, name: name, ifUnused: false)
                journal(change, index: store.node.topology.index)
                didJournal = true
            }
        }
        return didJournal
    }

    /// Journals the whole topology again, over several ticks, so that the segments with its old records can be removed.
    func beginRewrite() {
        guard rewrite == nil else { return }
        rewrite = Rewrite(floor: store.journal.segment, changes: store.node.durableTopology[...])
        // The node runs the task again and again, until `continueRewrite` returns true.
        store.node.scheduleTask(
            .control { [self] node in continueRewrite(atMost: node.sliceLimit(Limits.listedPerSlice)) })
        store.node.wakeUnlessTicking()
    }

    /// Journals up to `count` more changes of the rewrite. Returns true if the rewrite is complete, or if none is in
    /// progress.
    @discardableResult
    private func continueRewrite(atMost count: Int) -> Bool {
        guard var progress = rewrite.take() else { return true }
        for (index, change) in progress.changes.prefix(count) { progress.bytes += write(change, index: index) }
        progress.changes = progress.changes.dropFirst(count)
        guard progress.changes.isEmpty else {
            rewrite = progress
            return false
        }
        // The whole topology has been written again, so it no longer needs the segments before the rewrite.
        floor = progress.floor
        byteCount = progress.bytes
        return true
    }

    /// Appends a change to the journal, and returns the size of its record in bytes.
    @discardableResult
    private func write(_ change: TopologyChange, index: UInt64) -> Int {
        let bytes = TopologyRecord.encode(change, index: index)
        var writer = store.append(.topology, byteCount: bytes.count)
        bytes.withUnsafeBytes { writer.write($0) }
        written = store.journal.appended
        return bytes.count
    }
}
