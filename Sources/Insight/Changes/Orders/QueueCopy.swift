import Foundation
import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel

/// The file in which a purge or a deletion keeps the messages of a queue.
package struct QueueCopy: Hashable, Sendable {
    package static let label = "keep a copy of the messages"

    /// The approximate size of a message's line in the file, without the body.
    package static let lineOverheadBytes = 200
    /// How long a deletion waits at most for the broker's statistics to show that the queue is empty.
    private static let statisticsTimeout: Duration = .seconds(20)
    /// How often the queue's message count is read while a deletion waits for it to reach 0.
    private static let pollInterval: Duration = .milliseconds(250)
    private static let consumerRefusal = "it has a consumer"

    package let queue: QueueID
    package let path: String
    /// The directory in which restores of the file are recorded. See ``RestoreFile/notes``.
    package let notes: String

    package init(queue: QueueID, path: String, notes: String) {
        self.queue = queue
        self.path = path
        self.notes = notes
    }

    /// Publishes the messages to their queue again.
    package var restoreOrder: MoveOrder {
        let file = RestoreFile(path: path, notes: notes, savedVhost: queue.vhost, savedQueue: queue.name)
        return MoveOrder(from: queue, source: .file(file), to: .queue(queue.name))
    }

    private var restore: ChangeOrder { .move(restoreOrder) }

    package var directory: String { (path as NSString).deletingLastPathComponent }

    /// The move of all ready messages from the queue into the file.
    package var order: MoveOrder {
        var order = MoveOrder(from: queue, to: .file(path))
        order.safetyCopies = directory
        return order
    }

    /// The text that confirms a purge or deletion with a copy. `caveat` is the sentence specific to that action.
    /// - Throws: If the messages cannot be read, or would not fit on the disk.
    private func blastRadius(_ queueInfo: QueueInfo, undo: Undo?, caveat: String) throws(EndpointError) -> BlastRadius {
        // The broker does not report the size of the headers, so this is a lower bound.
        let fileBytes = queueInfo.messagesReady.map {
            $0 &* Self.lineOverheadBytes &+ (queueInfo.messageBytesReady ?? 0)
        }
        if queueInfo.messagesReady != 0 {
            if let obstacle = queueInfo.obstacleToConsuming { throw .notBegun("the copy", reason: obstacle) }
            try checkRoom(forBytes: fileBytes ?? 0)
        }
        let messages = queueInfo.messagesReady?.counting("ready message") ?? "The ready messages"
        let size = fileBytes.map { "about \(Figures.bytes($0)) plus their headers" } ?? "of unknown size"
        var radius = BlastRadius(undo: undo) { age in
            [
                "\(messages) (\(age)) will be saved to a copy, \(size): \(path)",
                "Each is removed after it is written to disk. " + caveat,
                "A message with another user's user-id can be restored only by that user.",
            ]
        }
        if queueInfo.messagesReady != 0 { radius.copy = (self, fileBytes ?? 0) }
        return radius
    }

    /// - Throws: `diskFailed` if the file cannot be created, or cannot grow to this size.
    package func checkRoom(forBytes bytes: Int) throws(EndpointError) {
        guard let reason = DiskSpace.obstacle(toWriting: path) ?? DiskSpace(at: path)?.shortage(forBytes: bytes) else {
            return
        }
        throw .diskFailed(
            reason:
                "cannot keep a copy in \(directory): \(reason); set XDG_STATE_HOME to another directory, or keep no copy"
        )
    }

    /// An order that moves the messages into the file, but is presented like the purge or deletion that it replaces.
    private func replacing(_ original: ChangeOrder, perform: @escaping ChangeOrder.Work) -> ChangeOrder {
        var replacement = original
        replacement.operations.insert(.move(order), at: 0)
        replacement.logged.merge(order.logged) { $1 }
        replacement.request = order
        replacement.evidence = nil
        replacement.usesAMQP = true
        replacement.perform = { clients throws(EndpointError) in
            FileManager.default.createPrivateDirectory(directory)
            return try await perform(clients)
        }
        return replacement
    }

    /// Empties the queue by moving its ready messages into the file. The broker's own purge is never sent, because it
    /// would also delete messages that arrived meanwhile.
    package var purge: ChangeOrder {
        var purge = replacing(.purgeQueue(queue)) { clients throws(EndpointError) in
            .moved(try await clients.move(order), by: order)
        }
        purge.readBlastRadius = { endpoint, _ throws(EndpointError) in
            try blastRadius(
                try await endpoint.purgeableQueue(queue), undo: .restoring(restore, to: queue),
                caveat: "Unacked messages stay, and so do those that arrive meanwhile.")
        }
        return purge
    }

    /// Moves the ready messages into the file, and deletes the queue if it is then empty.
    package func delete(inPlaceOf original: ChangeOrder) -> ChangeOrder {
        var deletion = replacing(original) { clients throws(EndpointError) in
            .moved(try await moveAndDelete(clients), by: order)
        }
        deletion.readBlastRadius = { endpoint, effects throws(EndpointError) in
            let plainRadius = try await original.readBlastRadius(endpoint, effects)
            let queueInfo = try await endpoint.queue(vhost: queue.vhost, name: queue.name)
            let undo = plainRadius.undo.map(alsoRestoringMessages)
            let quorumWarning =
                queueInfo.type == .quorum ? " A message that is published at the last moment is lost." : ""
            return try blastRadius(
                queueInfo, undo: undo,
                caveat: "The queue is deleted only if it then has no ready or unacked messages and no consumers."
                    + quorumWarning)
        }
        return deletion
    }

    /// Moves the ready messages into the file, and then deletes the queue if it is empty. If the queue is not deleted,
    /// the returned tally's `problem` says why.
    private func moveAndDelete(_ clients: any BrokerClients) async throws(EndpointError) -> MoveTally {
        var tally = try await clients.move(order)
        do throws(EndpointError) {
            if tally.problem == nil {
                let reasonNotDeleted = try await deleteIfEmpty(clients, &tally)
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
    private func deleteIfEmpty(_ clients: any BrokerClients, _ tally: inout MoveTally) async throws(EndpointError)
        -> String?
    {
        let endpoint = clients.endpoint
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
                return try await deleteAfterFinalMove(clients, &tally, isClassic: isClassic)
            }
            // A classic queue's count is current, so a short wait is enough. A count that lags gets several statistics
            // intervals to reach 0.
            let currentCountTimeout = statisticsLag / 2
            let laggingCountTimeout = min(Self.statisticsTimeout, statisticsLag * 3)
            let timeout = isClassic ? currentCountTimeout : laggingCountTimeout
            if emptySince == nil, .now - start > timeout {
                return queueInfo.messages.map { "it still has \($0.counting("message")), unacked or new" }
                    ?? "its count is not known"
            }
            do { try await Task.sleep(for: Self.pollInterval) } catch { throw .cancelled }
        }
    }

    /// Deletes the queue, unless one more move finds messages or consumers. Messages that it saves are added to
    /// `tally`.
    ///
    /// - Returns: Why the queue was not deleted; nil if it was.
    private func deleteAfterFinalMove(_ clients: any BrokerClients, _ tally: inout MoveTally, isClassic: Bool)
        async throws(EndpointError) -> String?
    {
        // Run the move once more to check that the queue is empty. For a quorum queue this is the last check, because
        // it supports neither `if-empty` nor `if-unused`.
        let finalMove = try await clients.move(order)
        tally.moved += finalMove.moved
        if finalMove.moved > 0 || finalMove.problem != nil {
            return finalMove.problem ?? "messages keep arriving"
        }
        if finalMove.consumers > 0 { return Self.consumerRefusal }
        guard !Task.isCancelled else { throw .cancelled }
        try await clients.endpoint.deleteQueue(
            vhost: queue.vhost, name: queue.name, ifEmpty: isClassic, ifUnused: isClassic)
        return nil
    }
}

extension Undo {
    package static func restoring(_ restore: ChangeOrder, to queue: QueueID) -> Undo {
        Undo(
            target: queue, hint: "brings them back",
            question: "Bring the messages of \(queue.name) back?",
            button: "Restore", sentences: QueueCopy.restoreSentences, steps: [restore])
    }
}
