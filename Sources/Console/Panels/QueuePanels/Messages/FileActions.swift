import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessagesModel
package import WarrenPanelKit
import WarrenTerminal

/// Browsing files of messages. A file lets the user search more messages than the browser may hold.
extension Action {
    static let openFile = Action(
        name: "open-file", defaultKeys: ["O"], label: "open file",
        description: "browse and search a file of saved messages",
        group: .view, run: { [.form(.openFile(at: $0.now))] })

    static let takeAll = Action(
        name: "take-all", defaultKeys: ["X"], label: "move all to a file",
        description: "move every message of the queue to a file, to search them all", group: .change, isDangerous: true,
        needs: [.unreadMessages, .noRunningMove],
        run: { state in
            guard let feed = state.feed, let copy = state.copy(of: feed.order.target) else { return [] }
            return [.confirm(.emptyQueue(feed, to: copy))]
        })

    static let restoreAll = Action(
        name: "restore-all", defaultKeys: ["A"], label: "restore all",
        description: "restore all messages of the file that match the filter", group: .change, isDangerous: true,
        needs: [.file, .noRunningMove], footerRank: 1,
        run: { state in
            guard let feed = state.feed, let path = feed.file, let log = state.broker.actionLog else { return [] }
            let queue = feed.order.target
            let file = RestoreFile(path: path, notes: log.restoreNotes, savedVhost: queue.vhost, savedQueue: queue.name)
            let order = MoveOrder(from: queue, source: .file(file), to: .queue(queue.name), selection: feed.log.filter)
            let filter = order.selection.isEmpty ? "" : " Only those that match \(order.selection.text) are restored."
            return [.confirm(.move(order, summary: order.summary + filter))]
        })
}

extension Precondition {
    fileprivate static let file = Precondition { state in
        guard state.feed?.file != nil else { return "no file is open" }
        return state.broker.actionLog == nil ? "this console keeps no files" : nil
    }

    fileprivate static let unreadMessages = Precondition { state in
        guard state.feed?.hasUnread == true else {
            return "only available if the queue has messages that the browser has not read"
        }
        return state.newCopiesDirectory == nil ? "copies of messages are switched off for this broker" : nil
    }
}

extension Form {
    static func openFile(at now: Duration) -> Form {
        let field = Field.text(.file).hint("A file from 'warren messages save', of any size.")
        return .withNextStep("Open a file of messages", verb: "Open", fields: [field], at: now) {
            fields throws(Problem) in
            try checkFile(in: fields)
            return { _ in [.request(OpenFile(path: fields[.file].path))] }
        }
    }
}

extension Form.Field {
    /// Its text as an absolute path.
    var path: String { URL(filePath: NSString(string: text).expandingTildeInPath).path(percentEncoded: false) }
}

extension PanelContext {
    /// Opens the Messages panel on a file that was saved from `queue`, and starts searching it for messages that match
    /// `filter`.
    func search(_ path: String, from queue: QueueID, only filter: MessageSelection) -> [PanelEffect] {
        let order = ReadOrder.file(path, from: queue, only: filter)
        let feed = MessageFeed(order, newTicket, filter: filter, at: now)
        return [MessagesPanel.change { $0.feed = feed }, .show(.messages), .read(.search(feed.ticket, order))]
    }

    /// Updates the reminder of how many messages were taken out of their queues and exist only in files. Empty if the
    /// console keeps no files.
    var recountTaken: [PanelEffect] { existingCopiesDirectory.map { [.request(CountTaken(folder: $0))] } ?? [] }
}

extension MessagesPanel {
    /// Reminds the user of messages that were moved from a queue to a file. Nil once they are all restored.
    package static func reminder(_ state: any PanelContext) -> String? {
        guard let files = state[Self.self].onlyInFiles, let firstFile = files.first else { return nil }
        let count = files.map(\.count).saturatedSum
        let location = files.count == 1 ? URL(filePath: firstFile.path).lastPathComponent : "\(files.count) files"
        let isFileOpen = state.panel == .messages && state.feed?.file == firstFile.path
        let key =
            isFileOpen
            ? state.keyName(of: .restoreAll) : "\(state.keyName(opening: .queues)) \(state.keyName(of: .copies))"
        let leadingText = "\(Figures.messages(count)) \(count == 1 ? "exists" : "exist") only in "
        let hint = "  \(key) restores"
        let minLocationWidth = 12
        // The line is drawn with a margin of two columns and one space on each side.
        let lineWidth = state.panelSize.columns - 6
        let locationWidth = max(minLocationWidth, lineWidth - leadingText.count - hint.count)
        return leadingText + TextWidth.cutMiddle(location, locationWidth) + hint
    }
}

/// Finds the queue that a file was saved from, and opens the file in the browser.
struct OpenFile: PanelRequest {
    let path: String

    func send(_ context: BrokerServices) {
        Task {
            do throws(MessageFileError) {
                guard let queue = try MessageFileReader(path: path).next()?.queue else {
                    return context.post([.refuse("\(path) has no messages")])
                }
                context.post([
                    MessagesPanel.update { _, state in state.search(path, from: queue, only: MessageSelection()) }
                ])
            } catch {
                context.post([.refuse(error.description)])
            }
        }
    }
}

/// Counts the messages that exist only in the files of a directory.
struct CountTaken: PanelRequest {
    let folder: String

    func send(_ context: BrokerServices) {
        Task {
            do {
                let allFiles = try TakenFile.all(in: folder).map { (path: $0.path, count: try $0.countRest()) }
                let files = allFiles.filter { $0.count > 0 }
                context.post([MessagesPanel.change { $0.onlyInFiles = files }])
            } catch {
                context.post([.refuse("\(error)")])
            }
        }
    }
}

extension ConsoleOrder {
    /// Moves the held messages and then the rest of their queue to a file, and opens that file.
    fileprivate static func emptyQueue(_ feed: MessageFeed, to copy: QueueCopy) -> ConsoleOrder {
        let order = copy.order.listing(feed.log.all.map(\.message), waiting: feed.hold?.waiting ?? 0)
        let move = ConsoleOrder.move(order, heldBy: feed.ticket)
        var emptying = move
        emptying.order = .emptyQueue(by: order, into: copy, perform: move.order.perform)
        emptying.didEnd = { state, result in
            let effects = move.didEnd(state, result) + state.recountTaken
            guard case .success(.moved(let tally, _)) = result, tally.moved > 0, state.panel == .messages else {
                return effects
            }
            return effects + state.search(copy.path, from: copy.queue, only: feed.log.filter)
        }
        return emptying
    }

    /// This move, extended to keep track of the file that the chosen messages come from, if there is one.
    func restoring(_ choice: MessageChoice, notes: String?) -> ConsoleOrder {
        guard let path = choice.file else { return self }
        var restore = self
        restore.order = order.restoring(from: path, notes: notes)
        restore.didEnd = { state, result in didEnd(state, result) + state.recountTaken }
        return restore
    }
}
