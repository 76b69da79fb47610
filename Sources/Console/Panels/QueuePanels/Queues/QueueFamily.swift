import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

/// The retry and dead-letter queues that are folded into the row of a work queue.
struct QueueFamily: Sendable {
    private static let retryWords: Set<Substring> = ["retry", "retries", "delay", "wait"]
    private static let deadWords: Set<Substring> = [
        "dlq", "dead", "deadletter", "error", "errors", "failed", "skipped", "parking",
    ]

    private(set) var retries: [QueueRow] = []
    private(set) var deadLetters: [QueueRow] = []

    var members: [QueueRow] { retries + deadLetters }

    /// Whether a part of the name other than the first marks a retry queue, as in `orders.retry`.
    fileprivate static func hasRetryWord(_ name: String) -> Bool {
        nameParts(name).dropFirst().contains(where: retryWords.contains)
    }

    private static func nameParts(_ name: String) -> [Substring] {
        name.split { ".-_:".contains($0) }
    }

    /// Folds queues such as `orders.retry` and `orders.dlq` into the row of `orders`, if that queue is listed.
    static func fold(_ rows: [Row<QueueRow>], _ context: QueueContext) -> [Row<QueueRow>] {
        let listedIDs = Set(rows.map(\.item.id))
        var families: [QueueID: QueueFamily] = [:]
        var remainingRows: [Row<QueueRow>] = []
        for row in rows {
            guard let (workQueue, holdsDeadLetters) = membership(of: row.item.id, among: listedIDs) else {
                remainingRows.append(row)
                continue
            }
            if holdsDeadLetters {
                families[workQueue, default: QueueFamily()].deadLetters.append(row.item)
            } else {
                families[workQueue, default: QueueFamily()].retries.append(row.item)
            }
        }
        return remainingRows.map { remainingRow in
            guard let family = families[remainingRow.item.id] else { return remainingRow }
            var row = remainingRow
            row.item = QueueRow(remainingRow.item.queue, context, family: family)
            // A problem of a folded queue must not be hidden.
            let queuesInRow = [remainingRow.item] + family.members
            if let worstSeverity = queuesInRow.map(\.severity).max(), worstSeverity > .info {
                row.role = worstSeverity.role
            }
            return row
        }
    }

    /// Finds the listed work queue that a retry or dead-letter queue is named after; nil for any other queue.
    private static func membership(
        of id: QueueID, among listedIDs: Set<QueueID>
    ) -> (workQueue: QueueID, holdsDeadLetters: Bool)? {
        let words = nameParts(id.name)
        for word in words.dropFirst() where retryWords.contains(word) || deadWords.contains(word) {
            let nameBeforeSeparator = id.name[..<word.startIndex].dropLast()
            let workQueue = QueueID(vhost: id.vhost, name: String(nameBeforeSeparator))
            guard listedIDs.contains(workQueue) else { continue }
            // A name such as `orders.retry.dlq` is a dead-letter queue, although its first marker says "retry".
            let endsWithDeadWord = words.last.map(deadWords.contains) == true
            return (workQueue, endsWithDeadWord || deadWords.contains(word))
        }
        return nil
    }
}

extension Column<QueueRow> {
    /// A column that adds up the ready messages of a row's retry or dead-letter queues, which `members` returns. The
    /// total is unknown if any of them has no count. The cell takes the colour of their worst problem, and is empty if
    /// the row has no such queues.
    static func folded(_ title: String, _ meaning: String, _ members: @escaping Read<[QueueRow]?>) -> Self {
        let ready: Read<Int?> = { row in
            guard let queues = members(row), !queues.isEmpty else { return nil }
            let counts = queues.compactMap(\.queue.messagesReady)
            return counts.count == queues.count ? counts.saturatedSum : nil
        }
        let width = 5
        let highestPriority = 0
        return count(title, width, highestPriority, meaning, ready).dimmedIfZero
            .written { row in members(row)?.isEmpty == false ? Figures.count(ready(row)) : "" }
            .styled { row in members(row)?.filter(\.isProblem).map(\.severity).max()?.role }
            .hiddenIfEmpty
    }
}

extension Action {
    static let fold = Action(
        name: "fold", defaultKeys: ["Z", .function(5)], label: "fold",
        description: "show a queue with its retry and dead-letter queues as one row, or unfold them", group: .list,
        footerRank: 6,
        run: { state in
            let note =
                state[QueuesPanel.self].isFolded
                ? "Every queue has its own row."
                : "Retry and dead-letter queues are folded. Actions apply only to the queue that is named."
            return [QueuesPanel.change { $0.isFolded.toggle() }, .reload(.queues), .note(note)]
        })
}

extension QueueRow {
    /// Whether the queue holds messages for a retry. The diagnosis recognises such a queue only while it has messages,
    /// so the name is checked too.
    package var isRetryQueue: Bool {
        if purpose == .delay { return true }
        return queue.consumers == 0 && QueueFamily.hasRetryWord(id.name)
    }
}
