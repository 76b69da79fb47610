import Foundation
import WarrenBasics
import WarrenChanges
import WarrenConfig
package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenPanelKit
import WarrenTerminal

/// The file in which a purge or a deletion keeps the messages of a queue.
package struct QueueCopy: Hashable, Sendable {
    package static let label = "keep a copy of the messages"

    /// The approximate size of a message's line in the file, without the body.
    static let lineOverheadBytes = 200
    /// How long a deletion waits at most for the broker's statistics to show that the queue is empty.
    private static let statisticsTimeout: Duration = .seconds(20)
    /// How often the queue's message count is read while a deletion waits for it to reach 0.
    private static let pollInterval: Duration = .milliseconds(250)
    private static let consumerRefusal = "it has a consumer"

    package let queue: QueueID
    package let path: String
    /// The directory in which restores of the file are recorded. See ``RestoreFile/notes``.
    package let notes: String

    /// Publishes the messages to their queue again.
    package var restore: Mutation {
        let file = RestoreFile(path: path, notes: notes, savedVhost: queue.vhost, savedQueue: queue.name)
        return .move(MoveOrder(from: queue, source: .file(file), to: .queue(queue.name)))
    }

    package var directory: String { (path as NSString).deletingLastPathComponent }

    /// The move of all ready messages from the queue into the file.
    private var order: MoveOrder {
        var order = MoveOrder(from: queue, to: .file(path))
        order.safetyCopies = directory
        return order
    }

    /// The text that confirms a purge or deletion with a copy. `caveat` is the sentence specific to that action.
    private func blastRadius(_ queueInfo: QueueInfo, undo: Undo?, caveat: String) -> BlastRadius {
        let fileBytes = both(queueInfo.messageBytesReady, queueInfo.messagesReady).map { bodyBytes, messageCount in
            bodyBytes &+ messageCount &* Self.lineOverheadBytes
        }
        let messages = queueInfo.messagesReady?.counting("ready message") ?? "The ready messages"
        let size = fileBytes.map { "about \(Figures.bytes($0))" } ?? "of unknown size"
        return BlastRadius(undo: undo) { age in
            [
                "\(messages) (\(age)) will be saved to a copy, \(size): \(path)",
                "Each is removed after it is written to disk. " + caveat,
                "A message with another user's user-id can be restored only by that user.",
            ]
        }
    }

    /// Makes a mutation that moves the messages into the file, but is presented like `original`, the purge or
    /// deletion that it replaces.
    private func mutation(inPlaceOf original: Mutation, perform: @escaping Mutation.Work) -> Mutation {
        let move = Mutation.move(order)
        return Mutation(
            words: original.words, target: queue, changes: move.changes + original.changes, kind: original.kind,
            logged: original.logged.merging(move.logged) { $1 },
            request: order,
            refusal: move.refusal, willStart: move.willStart,
            perform: { context throws(EndpointError) in
                FileManager.default.createPrivateDirectory(directory)
                return try await perform(context)
            }, usesAMQP: true, job: .move, didEnd: move.didEnd, removes: original.removes)
    }

    /// The mutation that replaces the plain purge `original`: it empties the queue by moving the ready messages into
    /// the file. The broker's own purge is never sent, because it would also delete messages that arrived meanwhile.
    package func purge(inPlaceOf original: Mutation) -> Mutation {
        var purge = mutation(inPlaceOf: original) { context throws(EndpointError) in
            .moved(try await context.move(order), by: order)
        }
        purge.readBlastRadius = { endpoint, _ throws(EndpointError) in
            let queueInfo = try await endpoint.queue(vhost: queue.vhost, name: queue.name)
            return blastRadius(
                queueInfo, undo: .restoring(restore, to: queue),
                caveat: "Unacked messages stay, and so do those that arrive meanwhile.")
        }
        return purge
    }

    /// Moves the ready messages into the file, and deletes the queue if it is then empty.
    func delete(inPlaceOf original: Mutation) -> Mutation {
        var deletion = mutation(inPlaceOf: original) { context throws(EndpointError) in
            .moved(try await moveAndDelete(context), by: order)
        }
        deletion.readBlastRadius = { endpoint, effects throws(EndpointError) in
            let plainRadius = try await original.readBlastRadius(endpoint, effects)
            let queueInfo = try await endpoint.queue(vhost: queue.vhost, name: queue.name)
            let undo = plainRadius.undo.map(alsoRestoringMessages)
            let quorumWarning =
                queueInfo.type == .quorum ? " A message that is published at the last moment is lost." : ""
            return blastRadius(
                queueInfo, undo: undo,
                caveat: "The queue is deleted only if it then has no ready or unacked messages and no consumers."
                    + quorumWarning)
        }
        return deletion
    }

    /// Moves the ready messages into the file, and then deletes the queue if it is empty. If the queue is not deleted,
    /// the returned tally's `problem` says why.
    private func moveAndDelete(_ context: BrokerServices) async throws(EndpointError) -> MoveTally {
        var tally = try await context.move(order)
        do throws(EndpointError) {
            if tally.problem == nil {
                let reasonNotDeleted = try await deleteIfEmpty(context, &tally)
                tally.problem = reasonNotDeleted
            }
        } catch {
            tally.problem = error.message
            // The broker may have deleted the queue without its answer arriving.
            if error.leavesResultUnknown, error != .cancelled {
                tally.problem = "it is not known whether the queue is deleted: \(error.message)"
                return tally
            }
        }
        tally.problem = tally.problem.map { "the queue is not deleted: \($0)" }
        return tally
    }

    /// Extends the undo of a plain deletion, which only declares the queue again, to publish the copy too.
    private func alsoRestoringMessages(_ undo: Undo) -> Undo {
        Undo(
            target: queue, hint: "brings it back", question: undo.question, button: "Restore",
            // Keep only the first sentence, because the next one says that the messages are gone.
            sentences: undo.sentences.prefix(1) + Self.restoreSentences, steps: undo.steps + [restore],
            refusal: undo.refusal)
    }

    fileprivate static let restoreSentences = [
        "The messages of the copy are published to the end of the queue. "
            + "An interrupted restore resumes where it stopped. The copy is kept."
    ]

    /// Polls the queue until the broker reports it as empty, and then deletes it. Gives up if it still has messages
    /// after a timeout. Any further messages that are saved meanwhile are added to `tally`.
    ///
    /// - Returns: Why the queue was not deleted; nil if it was.
    private func deleteIfEmpty(_ context: BrokerServices, _ tally: inout MoveTally) async throws(EndpointError)
        -> String?
    {
        let endpoint = context.endpoint
        let start = ContinuousClock.now
        let statisticsLag = try await endpoint.capabilities().statisticsInterval
        var emptySince: ContinuousClock.Instant?
        // Never delete a queue that has consumers: one may take a message at any moment, and the counts would show that
        // too late.
        if tally.consumers > 0 { return Self.consumerRefusal }
        while true {
            let queueInfo = try await endpoint.listedQueue(queue, withStatistics: false)
            let isClassic = queueInfo.type == nil || queueInfo.type == .classic
            if queueInfo.messages != 0 {
                emptySince = nil
            } else if emptySince == nil {
                emptySince = .now
            }
            // A quorum queue's counts lag, so a zero may predate the latest messages. Trust it only after a full
            // statistics interval.
            if let emptySince, isClassic || .now - emptySince >= statisticsLag {
                return try await deleteAfterFinalMove(context, &tally, isClassic: isClassic)
            }
            // A classic queue's count is current, so a short wait is enough. A count that lags gets several statistics
            // intervals to reach 0.
            let currentCountTimeout = statisticsLag / 2
            let laggingCountTimeout = min(Self.statisticsTimeout, statisticsLag * 3)
            let timeout = isClassic ? currentCountTimeout : laggingCountTimeout
            if emptySince == nil, .now - start > timeout {
                return queueInfo.messages.map { "it still has \(Figures.messages($0)), unacked or new" }
                    ?? "its count is not known"
            }
            do { try await Task.sleep(for: Self.pollInterval) } catch { throw .cancelled }
        }
    }

    /// Deletes the queue, unless one more move finds messages or consumers. Messages that it saves are added to
    /// `tally`.
    ///
    /// - Returns: Why the queue was not deleted; nil if it was.
    private func deleteAfterFinalMove(_ context: BrokerServices, _ tally: inout MoveTally, isClassic: Bool)
        async throws(EndpointError) -> String?
    {
        // Run the move once more to check that the queue is empty. For a quorum queue this is the last check, because
        // it supports neither `if-empty` nor `if-unused`.
        let finalMove = try await context.move(order)
        tally.moved += finalMove.moved
        if finalMove.moved > 0 || finalMove.problem != nil {
            return finalMove.problem ?? "messages keep arriving"
        }
        if finalMove.consumers > 0 { return Self.consumerRefusal }
        guard !Task.isCancelled else { throw .cancelled }
        try await context.endpoint.deleteQueue(
            vhost: queue.vhost, name: queue.name, ifEmpty: isClassic, ifUnused: isClassic)
        return nil
    }
}

extension Mutation {
    /// Adjusts a purge or deletion that kept a copy to what actually happened: the queue may not have been deleted, and
    /// there may be no messages to restore.
    package func adjusted(to tally: MoveTally) -> Mutation {
        var mutation = self
        // After a problem, assume that the queue still exists. The undo then needs only its last step, the restore.
        if tally.problem != nil, let restore = undo?.steps.last {
            mutation.removes = nil
            mutation.undo = .restoring(restore, to: target)
        }
        if tally.moved == 0 { mutation.undo?.steps.removeAll(where: Undo.restoresCopy) }
        return mutation
    }

    /// Adds the option "keep a copy" to this mutation's confirmation, unless `copy` is nil. `makeCopying` builds the
    /// mutation that runs instead of this one if the user turns the option on.
    func offeringCopy(_ copy: QueueCopy?, _ makeCopying: @escaping @Sendable (QueueCopy, Mutation) -> Mutation)
        -> Mutation
    {
        guard let copy else { return self }
        var offer = self
        let label = QueueCopy.label
        offer.options.append(
            Option(label: label, isOn: false, isCondition: false) {
                var withCopy = makeCopying(copy, self)
                // Turning the option off again leads back to this mutation.
                withCopy.options = [
                    Option(label: label, isOn: true, isCondition: false) { offeringCopy(copy, makeCopying) }
                ]
                return withCopy
            })
        return offer
    }
}

extension Undo {
    fileprivate static func restoring(_ restore: Mutation, to queue: QueueID) -> Undo {
        Undo(
            target: queue, hint: "brings them back",
            question: "Bring the messages of \(queue.name) back?",
            button: "Restore", sentences: QueueCopy.restoreSentences, steps: [restore])
    }
}

extension PanelContext {
    /// The directory that holds the messages saved from this broker; nil if the console keeps no files.
    var existingCopiesDirectory: String? { broker.actionLog?.copies(of: broker.copiesOwner ?? brokerName) }

    /// The directory for new copies of messages; nil if the console may not make any.
    var newCopiesDirectory: String? { broker.allowsCopies ? existingCopiesDirectory : nil }

    /// Where a copy of the queue would go; nil if none can be made.
    package func copy(of queue: QueueID) -> QueueCopy? {
        guard let log = broker.actionLog, let folder = newCopiesDirectory else { return nil }
        return QueueCopy(queue: queue, path: folder + "/" + fileName(for: queue), notes: log.restoreNotes)
    }
}

// MARK: Old copies

extension Action {
    package static let copies = Action(
        name: "copies", defaultKeys: ["U"], label: "copies",
        description: "list the copies of messages, to restore or remove one",
        group: .change, needs: [Precondition { $0.broker.actionLog == nil ? "this console keeps no copies" : nil }],
        run: { state in
            both(state.existingCopiesDirectory, state.broker.actionLog).map {
                [.request(ListCopies(folder: $0, notes: $1.restoreNotes))]
            } ?? []
        })
}

/// Opens a menu of the files in which messages were saved, the newest first.
struct ListCopies: PanelRequest {
    /// The entries of the menu for one copy, in their order.
    private enum Command: String, CaseIterable {
        case restore, remove, browse

        var title: String {
            switch self {
            case .restore: "restore to its queue"
            case .remove: "remove the file"
            case .browse: "browse and search"
            }
        }
    }

    private struct CopyFile: Sendable {
        let path: String
        let bytes: Int
        let time: Date
        /// The queue of the file's first message; nil if the file is empty.
        let queue: Result<QueueID?, MessageFileError>
    }

    let folder: String
    let notes: String

    func send(_ context: BrokerServices) {
        Task {
            do {
                let files = try read()
                // Do not replace a dialog that was opened while the files were being read.
                context.post([QueuesPanel.update { _, state in state.dialog == nil ? [menu(of: files)] : [] }])
            } catch {
                context.post([.refuse("\(folder) cannot be read: \(error.systemReason)")])
            }
        }
    }

    /// Lists the copies in the folder, the newest first.
    private func read() throws -> [CopyFile] {
        guard FileManager.default.fileExists(atPath: folder) else { return [] }
        let names = try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".jsonl") }
        let files = try names.map { try copyFile(at: folder + "/" + $0) }
        return files.sorted { $0.time > $1.time }
    }

    private func copyFile(at path: String) throws -> CopyFile {
        let attributes = try FileManager.default.attributesOfItem(atPath: path)
        return CopyFile(
            path: path, bytes: attributes[.size] as? Int ?? 0,
            time: attributes[.modificationDate] as? Date ?? Date(),
            queue: Result { () throws(MessageFileError) in try MessageFileReader(path: path).next()?.queue })
    }

    private func menu(of files: [CopyFile]) -> PanelEffect {
        guard !files.isEmpty else { return .note("no copies in \(folder); a purge can keep one") }
        let menu = ChoiceMenu(
            title: "Copies: age, size and file", verb: "open", key: "U", choices: files.map(menuLine), cursor: 0
        ) { index, _ in [.dialog(commandMenu(for: files[index]))] }
        return .dialog(menu)
    }

    /// A copy's line in the menu. Its age and size take the place of the mark before the text.
    private func menuLine(for file: CopyFile) -> (mark: String, text: String) {
        let age = Figures.age(.seconds(Date().timeIntervalSince(file.time)))
        let ageWidth = 4
        let sizeWidth = 6
        let figures = TextWidth.padLeft(age, ageWidth) + TextWidth.padLeft(Figures.bytes(file.bytes), sizeWidth) + " "
        return (figures, title(of: file))
    }

    /// The file's name, followed by the vhost of its queue if that is known.
    private func title(of file: CopyFile) -> String {
        let fileName = URL(filePath: file.path).lastPathComponent
        guard let queue = try? file.queue.get() else { return fileName }
        return fileName + "  vhost \(queue.vhost)"
    }

    private func commandMenu(for file: CopyFile) -> ChoiceMenu {
        let blankMark = " "
        return ChoiceMenu(
            title: title(of: file), verb: "run", key: "U", choices: Command.allCases.map { (blankMark, $0.title) },
            cursor: 0
        ) { choice, state in run(Command.allCases[choice], on: file, state) }
    }

    private func run(_ command: Command, on file: CopyFile, _ state: any PanelContext) -> [PanelEffect] {
        // Browsing changes nothing, so it is allowed even if the console is read-only or locked.
        if command == .browse { return [.request(OpenFile(path: file.path))] }
        if let refusal = state.writeGuard.refusal(at: state.now) {
            return [.refuse("\(command.rawValue): \(refusal)")]
        }
        return command == .restore ? [restore(file)] : [.confirm(removal(of: file))]
    }

    private func restore(_ file: CopyFile) -> PanelEffect {
        switch file.queue {
        case .failure(let error): .refuse("restore: \(error)")
        case .success(nil): .refuse("restore: the copy is empty")
        case .success(let queue?): .confirm(QueueCopy(queue: queue, path: file.path, notes: notes).restore)
        }
    }

    /// Deletes a copy from the disk. If some of its messages exist nowhere else, the user must type its name to
    /// confirm.
    private func removal(of file: CopyFile) -> Mutation {
        Mutation(
            words: Mutation.Words(
                verb: "remove", inProgress: "Removing", noun: "copy", title: URL(filePath: file.path).lastPathComponent
            ),
            target: ObjectID(vhost: "", name: file.path), changes: [],
            readBlastRadius: { _, _ in
                // A file has a `TakenFile` marker until all the messages that were taken from the broker are restored.
                let isOnlyCopy = TakenFile(path: file.path) != nil
                return BlastRadius(
                    needsTypedName: isOnlyCopy, warnings: isOnlyCopy ? ["Some of its messages exist nowhere else."] : []
                ) { _ in
                    [
                        "Deletes \(file.path), \(Figures.bytes(file.bytes)). Its messages can then no longer be restored."
                    ]
                }
            },
            refusal: { Precondition.noRunningMove.refusal($0).map { "remove: \($0)" } },
            perform: { _ throws(EndpointError) in
                do { try FileManager.default.removeItem(atPath: file.path) } catch {
                    throw .notBegun("the removal", reason: error.systemReason)
                }
                return .accepted
            }, didEnd: { state, _ in state.recountTaken })
    }
}
