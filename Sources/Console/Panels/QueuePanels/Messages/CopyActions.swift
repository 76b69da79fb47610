import Foundation
import WarrenBasics
package import WarrenChanges
import WarrenConfig
import WarrenFiles
package import WarrenManagementModel
import WarrenMessagesModel
package import WarrenPanelKit
import WarrenTerminal

extension ConsoleOrder {
    /// Adjusts a purge or deletion that kept a copy to what actually happened: the queue may not have been deleted, and
    /// there may be no messages to restore.
    package func adjusted(to result: OrderResult) -> ConsoleOrder {
        guard case .moved(let tally, _) = result else { return self }
        var consoleOrder = self
        // After a problem, assume that the queue still exists. The undo then needs only its last step, the restore.
        if tally.problem != nil, let restore = undo?.steps.last {
            consoleOrder.removes = nil
            consoleOrder.undo = .restoring(restore, to: order.target)
        }
        if tally.moved == 0 { consoleOrder.undo?.steps.removeAll { $0.restore != nil } }
        return consoleOrder
    }

    /// This purge or deletion, changed to move the messages into `copy` first.
    func keeping(_ copy: QueueCopy) -> ConsoleOrder {
        var withCopy = ConsoleOrder.move(copy.order)
        withCopy.order = order.kind == .purge ? copy.purge : copy.deletion
        withCopy.removes = removes
        return withCopy
    }

    /// Adds the option "keep a copy" to the confirmation of this purge or deletion, unless `copy` is nil.
    func offeringCopy(_ copy: QueueCopy?) -> ConsoleOrder { copy.map { offeringCopies(by: keeping($0)) } ?? self }

    /// Adds the option "keep a copy", which leads to `alternative` and back.
    func offeringCopies(by alternative: ConsoleOrder) -> ConsoleOrder {
        var offer = self
        let label = QueueCopy.label
        offer.options.append(
            Option(label: label, isOn: false, isCondition: false) {
                var withCopy = alternative
                withCopy.omission = omission
                withCopy.options = [
                    Option(label: label, isOn: true, isCondition: false) { offeringCopies(by: alternative) }
                ]
                return withCopy
            })
        return offer
    }
}

extension Undo {
    /// The undo as the console sends it. A restore shows its progress, like any other move.
    package var consoleOrder: ConsoleOrder {
        ConsoleOrder(self, steps: steps.map { step in step.restore.map { .move($0) } ?? ConsoleOrder(step) })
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
        case .success(let queue?): .confirm(.move(QueueCopy(queue: queue, path: file.path, notes: notes).restoreOrder))
        }
    }

    private func removal(of file: CopyFile) -> ConsoleOrder {
        ConsoleOrder(
            .removeCopy(at: file.path, bytes: file.bytes),
            refusal: { Precondition.noRunningMove.refusal($0).map { "remove: \($0)" } },
            didEnd: { state, _ in state.recountTaken })
    }
}
