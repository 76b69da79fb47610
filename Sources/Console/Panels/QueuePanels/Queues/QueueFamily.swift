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

    fileprivate static func hasRetryWord(_ name: String) -> Bool {
        name.split { ".-_:".contains($0) }.dropFirst().contains(where: retryWords.contains)
    }

    /// Folds queues such as `orders.retry` and `orders.dlq` into the row of `orders`, if that queue is listed.
    static func fold(_ rows: [Row<QueueRow>], _ context: QueueContext) -> [Row<QueueRow>] {
        let listed = Set(rows.map(\.item.id))
        var families: [QueueID: QueueFamily] = [:]
        let heads = rows.filter { row in
            let id = row.item.id
            let words = row.item.id.name.split { ".-_:".contains($0) }
            for word in words.dropFirst() where retryWords.contains(word) || deadWords.contains(word) {
                let head = QueueID(vhost: id.vhost, name: String(id.name[..<word.startIndex].dropLast()))
                guard listed.contains(head) else { continue }
                if words.last.map(deadWords.contains) == true || deadWords.contains(word) {
                    families[head, default: QueueFamily()].deadLetters.append(row.item)
                } else {
                    families[head, default: QueueFamily()].retries.append(row.item)
                }
                return false
            }
            return true
        }
        return heads.map { head in
            guard let family = families[head.item.id] else { return head }
            var row = head
            row.item = QueueRow(head.item.queue, context, family: family)
            // A problem of a folded queue must not be hidden.
            if let worst = ([head.item] + family.members).map(\.severity).max(), worst > .info { row.role = worst.role }
            return row
        }
    }
}

extension Column<QueueRow> {
    /// A column with the total ready messages of the folded queues that `members` returns.
    static func folded(_ title: String, _ meaning: String, _ members: @escaping Read<[QueueRow]?>) -> Self {
        let ready: Read<Int?> = { row in
            members(row).flatMap {
                $0.isEmpty || $0.contains { $0.queue.messagesReady == nil }
                    ? nil : $0.compactMap(\.queue.messagesReady).saturatedSum
            }
        }
        return count(title, 5, 0, meaning, ready).dimmedIfZero.written {
            members($0)?.isEmpty == false ? Figures.count(ready($0)) : ""
        }
        .styled { members($0)?.filter(\.isProblem).map(\.severity).max()?.role }.hiddenIfEmpty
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
