import WarrenBasics
import WarrenChanges
package import WarrenConsoleKit
package import WarrenDiagnosis
import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

/// The retry and dead-letter queues that are counted in the row of a work queue.
package struct QueueFamily: Sendable {
    package private(set) var retries: [QueueRow] = []
    package private(set) var deadLetters: [QueueRow] = []

    /// Those of them that have no row of their own.
    package private(set) var members: [QueueRow] = []

    /// Splits by bytes, because it runs for every queue on every refresh, and characters take several times as long.
    private static func nameParts(_ name: String) -> [Substring] {
        name.utf8.split(whereSeparator: isSeparator).map(Substring.init)
    }

    private static func isSeparator(_ byte: UInt8) -> Bool {
        let scalar = Unicode.Scalar(byte)
        return scalar == "." || scalar == "-" || scalar == "_" || scalar == ":"
    }

    /// Folds queues such as `orders.retry` and `orders.dlq` into the row of `orders`, if that queue is listed.
    package static func fold(_ rows: [QueueRow], _ context: QueueContext, except keepsRow: (QueueRow) -> Bool)
        -> [QueueRow]
    {
        let listedIDs = Set(rows.map(\.id))
        var families: [QueueID: QueueFamily] = [:]
        var remainingRows: [QueueRow] = []
        for row in rows {
            guard !row.queue.isUsedForWork, let (workQueue, role) = membership(of: row.id, among: listedIDs) else {
                remainingRows.append(row)
                continue
            }
            families[workQueue, default: QueueFamily()].add(row, as: role, isFolded: !keepsRow(row))
            if keepsRow(row) { remainingRows.append(row) }
        }
        return remainingRows.map { row in families[row.id].map { QueueRow(row.queue, context, family: $0) } ?? row }
    }

    private mutating func add(_ row: QueueRow, as role: QueueRole, isFolded: Bool) {
        if role == .deadLetters { deadLetters.append(row) } else { retries.append(row) }
        if isFolded { members.append(row) }
    }

    /// Finds the listed work queue that a retry or dead-letter queue is named after; nil for any other queue.
    private static func membership(of id: QueueID, among listedIDs: Set<QueueID>) -> (
        workQueue: QueueID, role: QueueRole
    )? {
        if let retried = id.retriedQueue, listedIDs.contains(retried) { return (retried, .delay) }
        for word in nameParts(id.name).dropFirst() {
            let nameBeforeSeparator = Substring(id.name.utf8[..<word.startIndex].dropLast())
            let workQueue = QueueID(vhost: id.vhost, name: String(nameBeforeSeparator))
            guard listedIDs.contains(workQueue) else { continue }
            // The word keeps its separator, which belongs to suffixes such as `.XQ`.
            let marker = id.name[nameBeforeSeparator.endIndex..<word.endIndex]
            guard QueueRole(suggestedBy: String(marker)) != nil else { continue }
            // A name such as `orders.retry.dlq` is a dead-letter queue, although its first marker says "retry".
            return QueueRole(suggestedBy: String(id.name[marker.startIndex...])).map { (workQueue, $0) }
        }
        return nil
    }
}

extension [QueueRow] {
    /// The ready messages of these queues together; nil if there are no queues, or if one has no count.
    package var totalReady: Int? {
        let counts = compactMap(\.queue.messagesReady)
        return isEmpty || counts.count < count ? nil : counts.saturatedSum
    }

    /// The ``totalReady`` as a cell, which is empty if there are no queues.
    package var totalReadyText: String { isEmpty ? "" : Figures.count(totalReady) }

    /// The colour of the worst problem of these queues; nil if they have none.
    package var problemRole: ThemeRole? { filter(\.isProblem).map(\.severity).max()?.role }

    /// Says which queues an action on these rows applies to; nil if no queues are folded into them.
    package func foldNote(unfoldingKey: String) -> String? {
        let foldedCount = foldedQueues.count
        guard foldedCount > 0 else { return nil }
        let others =
            foldedCount == 1 ? "retry or dead-letter queue" : "\(foldedCount.grouped) retry and dead-letter queues"
        return "This applies only to \(map(\.id.name).listed), not to \(count == 1 ? "its" : "their") \(others). "
            + "\(unfoldingKey) lists each queue."
    }

    /// The queues that are folded into these rows.
    var foldedQueues: [QueueRow] { flatMap { $0.family?.members ?? [] } }

    /// These queues, each followed by those that are folded into its row.
    var unfolded: [QueueRow] { flatMap { [$0] + ($0.family?.members ?? []) } }
}

extension Column<QueueRow> {
    /// A column that adds up the ready messages of a row's retry or dead-letter queues, which `members` returns.
    static func folded(_ title: String, priority: Int, _ meaning: String, _ members: @escaping Read<[QueueRow]?>)
        -> Self
    {
        let width = 5
        return count(title, width, priority, meaning) { members($0)?.totalReady }.dimmedIfZero
            .written { members($0)?.totalReadyText ?? "" }.styled { members($0)?.problemRole }.hiddenIfEmpty
    }
}

extension Action {
    package static let fold = Action(
        name: "fold", defaultKeys: ["Z", .function(5)], label: "retry queues",
        description: "list the retry and dead-letter queues, or count them in their work queue's row", group: .list,
        footerRank: 6,
        run: { state in
            let isFolded = QueuesPanel.isFolded(state)
            let note =
                isFolded
                ? "Every queue has its own row."
                : "RETRY and DEAD count the messages in each queue's retry and dead-letter queues."
            return [QueuesPanel.change { $0.prefersFolded = !isFolded }, .reload(.queues), .note(note)]
        })
}

extension QueueRow {
    /// The severity of the worst problem of this queue or of one that is folded into its row.
    package var severityWithFamily: Problem.Severity {
        family?.members.map(\.severity).reduce(severity, max) ?? severity
    }

    /// Whether the queue holds messages for a retry. The diagnosis recognises such a queue only while it has messages,
    /// so the name is checked too.
    package var isRetryQueue: Bool {
        if purpose == .delay { return true }
        return queue.consumers == 0 && QueueRole(suggestedBy: id.name) == .delay
    }
}
