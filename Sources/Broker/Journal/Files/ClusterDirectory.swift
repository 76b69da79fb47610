internal import Synchronization
internal import WarrenPOSIX

/// The data directory of a cluster, which holds a subdirectory for each of its nodes.
///
///     cluster   the number of nodes, which never changes, followed by "begins" until every node has a journal
///     lock      locked as long as a process uses the directory
///     NAME      the directory of a node
package final class ClusterDirectory: Sendable {
    package let path: String
    /// The names of the nodes' directories.
    package let members: [String]
    private let lock: Int32
    /// Whether every node has had a journal at some time. This stays false if the cluster's first start was
    /// interrupted.
    private let isFirstStartComplete: Mutex<Bool>
    /// `lost` names the nodes whose journals were missing when the directory was opened. `asked` names the nodes for
    /// which `hasLostJournal(of:)` has been called since.
    private let atOpening = Mutex<(lost: [String], asked: Set<String>)>(([], []))

    /// Opens a cluster's directory for this process alone, and creates it if it is missing. `members` are the names of
    /// the nodes' directories.
    /// - Throws: If the directory cannot be used, is in use, holds something else, or if half of the nodes or more have
    ///   lost their journals; its contents are then left unchanged.
    package init(path: String, members: [String]) throws(StorageError) {
        self.path = path
        self.members = members
        let nodes = members.count
        let contents = try Self.contents(path)
        isFirstStartComplete = Mutex(contents?.isFirstStartComplete ?? false)
        let storedNodeCount = contents?.nodes
        if let storedNodeCount, storedNodeCount != nodes {
            throw StorageError(
                "\(path) holds a cluster of \(storedNodeCount) nodes, not of \(nodes). Start it with --nodes \(storedNodeCount), or choose another "
                    + "directory with --data.")
        }
        if storedNodeCount == nil { try Self.checkHoldsNoSingleNode(path) }
        try DataDirectory.make(path)
        lock = try Self.acquireLock(in: path)
        // All properties are set, so `deinit` closes the lock file if one of these throws.
        if storedNodeCount == nil {
            try SystemCall.replace(Self.fileName(path), with: "\(nodes)\n\(Self.firstStartMarker)\n", in: path)
        } else {
            // An earlier run may have stopped after every node had written its journal, but before recording that.
            try markFirstStartComplete()
            try checkMajorityHasJournals()
            try recordLostJournals()
        }
    }

    /// Remembers which nodes have lost their journals, before any node starts to write; see `hasLostJournal(of:)`.
    private func recordLostJournals() throws(StorageError) {
        var nodesWithoutJournal: [String] = []
        for member in members where try lacksJournal(member) { nodesWithoutJournal.append(member) }
        atOpening.withLock { [nodesWithoutJournal] atOpening in atOpening.lost = nodesWithoutJournal }
    }

    /// Locks the directory's lock file and returns its descriptor. Throws if the directory is in use.
    private static func acquireLock(in path: String) throws(StorageError) -> Int32 {
        let lockPath = path + "/lock"
        let file = try SystemCall.open(lockPath, O_RDWR | O_CREAT, doing: "opened")
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else {
            SystemCall.close(file)
            throw StorageError(
                "\(path) is in use. Stop who uses it first, or choose another directory with --data.", isInUse: true)
        }
        return file
    }

    deinit {
        // Unlock explicitly, because a child process that is just being started would keep the lock after `close`.
        flock(lock, LOCK_UN)
        SystemCall.close(lock)
    }

    /// If every node has a journal, records that fact on disk. From then on, a missing journal counts as lost. Call
    /// this once all nodes are serving.
    /// - Throws: The system's error.
    package func markFirstStartComplete() throws(StorageError) {
        guard !isFirstStartComplete.withLock({ $0 }), try nodesWithJournal().count == members.count else { return }
        try SystemCall.replace(Self.fileName(path), with: "\(members.count)\n", in: path)
        isFirstStartComplete.withLock { $0 = true }
    }

    package func path(of node: String) -> String { path + "/" + node }

    /// Whether a node has lost its journal, which means that it has none although more than half of the nodes have one.
    /// Such a node has forgotten the votes and acknowledgements that it gave to the others.
    ///
    /// The first call for each node reports the state at the time the directory was opened, because other nodes may
    /// have begun to write since.
    /// - Throws: If a directory cannot be read.
    package func hasLostJournal(of node: String) throws(StorageError) -> Bool {
        let wasLostAtOpening = atOpening.withLock { atOpening -> Bool? in
            let isFirstCall = atOpening.asked.insert(node).inserted
            return isFirstCall ? atOpening.lost.contains(node) : nil
        }
        if let wasLostAtOpening { return wasLostAtOpening }
        return try lacksJournal(node)
    }

    /// Whether a node has no journal now, although most nodes have one. Always false until the cluster's first start is
    /// complete, because the node may never have had one.
    private func lacksJournal(_ node: String) throws(StorageError) -> Bool {
        guard isFirstStartComplete.withLock({ $0 }) else { return false }
        let withJournal = try nodesWithJournal()
        let majorityHasJournal = 2 * withJournal.count > members.count
        return majorityHasJournal && !withJournal.contains(node)
    }

    private func nodesWithJournal() throws(StorageError) -> [String] {
        var nodes: [String] = []
        for member in members where SystemCall.exists(path(of: member)) {
            if try DataDirectory.hasJournal(in: path(of: member)) { nodes.append(member) }
        }
        return nodes
    }

    /// Throws if half of the nodes or more have lost their journals.
    private func checkMajorityHasJournals() throws(StorageError) {
        guard isFirstStartComplete.withLock({ $0 }) else { return }
        let withJournal = try nodesWithJournal()
        let majorityHasJournal = 2 * withJournal.count > members.count
        if majorityHasJournal { return }
        let missing = members.filter { !withJournal.contains($0) }.joined(separator: ", ")
        throw StorageError(
            "\(path) has no journal of \(missing), so most of what the cluster has agreed upon may be gone. Restore what is "
                + "missing from a copy; of a cluster that was never used, remove the directory.")
    }

    private static func fileName(_ path: String) -> String { path + "/cluster" }
    private static let firstStartMarker = "begins"

    /// Reads the `cluster` file of a directory: the number of nodes, and whether every node has had a journal. Returns
    /// nil if there is no such file.
    static func contents(_ path: String) throws(StorageError) -> (nodes: Int, isFirstStartComplete: Bool)? {
        let name = fileName(path)
        guard SystemCall.exists(name) else { return nil }
        let text = String(decoding: try SystemCall.read(name), as: UTF8.self)
        let fields = text.split(whereSeparator: \.isWhitespace)
        let isRestValid = fields.dropFirst().allSatisfy { $0 == firstStartMarker }
        guard let count = fields.first.flatMap({ Int($0) }), count > 1, isRestValid else {
            throw StorageError(
                "\(name) does not hold the number of a cluster's nodes. Restore it, or choose another directory with --data."
            )
        }
        // The marker stays in the file until `markFirstStartComplete` removes it.
        let hasMarker = fields.count > 1
        return (nodes: count, isFirstStartComplete: !hasMarker)
    }

    /// Throws if the directory already holds the data of a single-node broker.
    private static func checkHoldsNoSingleNode(_ path: String) throws(StorageError) {
        guard SystemCall.exists(path) else { return }
        let hasJournal = try !DataDirectory.segments(in: path).isEmpty
        guard hasJournal || SystemCall.exists(path + "/format") else { return }
        throw StorageError(
            "\(path) holds what one node alone keeps. Start it with --nodes 1, or choose another directory for the cluster with "
                + "--data.")
    }
}
