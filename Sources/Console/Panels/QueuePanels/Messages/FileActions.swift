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
        let queue = copy.queue
        let heldMessages = feed.log.all.map(\.message)
        var wholeQueueOrder = MoveOrder(from: queue, to: .file(copy.path))
        wholeQueueOrder.safetyCopies = copy.directory
        let order = wholeQueueOrder.listing(heldMessages, waiting: feed.hold?.waiting ?? 0)
        let bytesEach = estimatedFileBytes(forEachOf: heldMessages)

        /// Returns the bytes that the file needs. Throws if the queue has other consumers, or if the file would not fit.
        @Sendable func checkConsumersAndSpace(_ endpoint: any Inspecting) async throws(EndpointError) -> Int {
            let queueInfo = try await endpoint.queue(vhost: queue.vhost, name: queue.name)
            try requireNoOtherConsumers(of: queueInfo, queue)
            // Base64 turns 3 bytes into 4. The multiplication wraps, so that an absurd reported size cannot trap.
            let estimateFromQueueSize = (queueInfo.messageBytes ?? 0) / 3 &* 4
            let estimateFromHeldMessages = order.count * bytesEach
            let neededBytes = max(estimateFromHeldMessages, estimateFromQueueSize)
            try copy.checkRoom(forBytes: neededBytes)
            return neededBytes
        }

        let move = ConsoleOrder.move(order, heldBy: feed.ticket)
        return ConsoleOrder(
            words: Words(verb: "empty", inProgress: "Emptying", queue: queue.name, button: "Remove"),
            target: queue, operations: move.operations, logged: move.logged, request: order,
            readBlastRadius: { endpoint, _ throws(EndpointError) in
                let neededText = Figures.bytes(try await checkConsumersAndSpace(endpoint))
                let freeText = Figures.bytes(DiskSpace(at: copy.path)?.freeBytes)
                return BlastRadius(needsTypedName: true) { _ in
                    [
                        "Remove all \(Figures.messages(order.count)) from the queue? They will exist only in a file until you restore them.",
                        "The file needs about \(neededText), and \(freeText) is free: \(copy.path)",
                    ]
                }
            }, refusal: move.refusal, willStart: move.willStart,
            perform: { context throws(EndpointError) in
                // Check again, because consumers or free disk space may have changed since the confirmation.
                _ = try await checkConsumersAndSpace(context.endpoint)
                FileManager.default.createPrivateDirectory(copy.directory)
                // Mark the file as the only copy of its messages before any of them leaves the queue.
                do throws(MessageFileError) { _ = try TakenFile(creating: copy.path) } catch {
                    throw .notBegun("the removal", reason: error.description)
                }
                return try await move.order.perform(context)
            }, usesAMQP: true, job: .move,
            didEnd: { state, result in
                let effects = move.didEnd(state, result) + state.recountTaken
                guard case .success(.moved(let tally, _)) = result, tally.moved > 0, state.panel == .messages else {
                    return effects
                }
                return effects + state.search(copy.path, from: queue, only: feed.log.filter)
            })
    }

    /// The mean size of one message in the file, in bytes, estimated from those that the browser holds.
    private static func estimatedFileBytes(forEachOf heldMessages: [ReadMessage]) -> Int {
        // A body may grow by a third as Base64, and a header takes about three times its size as JSON.
        let heldBytes = heldMessages.reduce(0) { $0 + $1.size * 4 / 3 + $1.header.count * 3 }
        return heldBytes / max(1, heldMessages.count) + QueueCopy.lineOverheadBytes
    }

    private static func requireNoOtherConsumers(of queueInfo: QueueInfo, _ queue: QueueID) throws(EndpointError) {
        // Do not count the browser's own consumers, which the statistics may still list.
        let otherConsumers = queueInfo.consumerDetails?.count { !$0.consumerTag.hasPrefix(HoldStatus.tagPrefix) }
        guard let consumers = otherConsumers ?? queueInfo.consumers else {
            throw .notBegun("the removal", reason: "the broker does not report whether the queue has consumers")
        }
        guard consumers == 0 else {
            throw .notBegun(
                "the removal",
                reason:
                    "\(queue.name) has \(consumers.counting("consumer")); stop \(consumers == 1 ? "it" : "them") first"
            )
        }
    }

    /// Returns this move, extended to warn about earlier restores of the same file and to record which messages it has
    /// restored. Returns the move unchanged if the chosen messages are not from a file. `notes` is the directory in
    /// which restores record their progress.
    func restoring(_ choice: MessageChoice, notes: String?) -> ConsoleOrder {
        guard let path = choice.file, let order = self.order.request as? MoveOrder else { return self }
        let trackedFile = notes.map { RestoreFile(path: path, notes: $0) }
        var restore = self
        restore.order.readBlastRadius = { endpoint, effects throws(EndpointError) in
            var radius = try await self.order.readBlastRadius(endpoint, effects)
            radius.warnings += trackedFile.map { RestoreNotes.warnings(about: $0, order, on: endpoint.address) } ?? []
            return radius
        }
        restore.order.perform = { context throws(EndpointError) in
            let result = try await self.order.perform(context)
            guard case .moved(var tally, _) = result, tally.moved > 0 else { return result }
            do throws(MessageFileError) {
                // `takenFile` is nil unless this file is the only copy of its messages. If it is, record which of
                // them are back on the broker.
                var takenFile = TakenFile(path: path)
                takenFile?.restored.formUnion(IndexSet(tally.copiedOffsets))
                try takenFile?.save()
                if let trackedFile {
                    let progress = try RestoreNotes(
                        trackedFile, reader: try MessageFileReader(path: path), order, on: context.endpoint.address)
                    try progress.recordRestore()
                    try progress.record(restored: IndexSet(tally.copiedOffsets))
                }
            } catch {
                tally.problem = error.description
            }
            return .moved(tally, by: order)
        }
        restore.didEnd = { state, result in didEnd(state, result) + state.recountTaken }
        return restore
    }
}
