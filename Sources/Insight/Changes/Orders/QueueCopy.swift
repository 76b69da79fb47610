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
    static let consumerRefusal = "it has a consumer; stop that first"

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

    package var directory: String { (path as NSString).deletingLastPathComponent }

    /// The move of all ready messages from the queue into the file.
    package var order: MoveOrder {
        var order = MoveOrder(from: queue, to: .file(path))
        order.safetyCopies = directory
        // The messages are to be deleted, so a copy that lacks some fields is better than none.
        order.accepted = [.lostFields]
        return order
    }

    /// - Throws: `diskFailed` if the file cannot be created, or cannot grow to this size.
    package func checkRoom(forBytes bytes: Int) throws(EndpointError) {
        if let reason = DiskSpace.lackOfVolume(for: directory) { throw .diskFailed(reason: reason) }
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
        replacement.copy = self
        replacement.performAsConfirmed = nil
        replacement.usesAMQP = true
        replacement.actsAtOnce = false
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
        purge.readBlastRadius = QueueRemoval(purging: queue, keeping: self).readOne
        return purge
    }

    /// Moves the ready messages into the file, and deletes the queue if it is then empty.
    package var deletion: ChangeOrder {
        var deletion = replacing(.deleteQueue(queue)) { clients throws(EndpointError) in
            // Refuse before the backlog is taken from a running worker. Only AMQP knows of one that has just begun.
            var consumers = try await clients.length(of: queue)?.consumers
            if consumers == nil {
                consumers = try await clients.endpoint.queue(vhost: queue.vhost, name: queue.name).consumers
            }
            if consumers ?? 0 > 0 { throw .notBegun("the copy", reason: Self.consumerRefusal) }
            return .moved(try await moveAndDelete(clients), by: order)
        }
        deletion.readBlastRadius = QueueRemoval(deleting: queue, keeping: self).readOne
        return deletion
    }

    /// Moves the ready messages into the file, and then deletes the queue if it is empty. If the queue is not deleted,
    /// the returned tally's `problem` says why.
    private func moveAndDelete(_ clients: any BrokerClients) async throws(EndpointError) -> MoveTally {
        var tally = try await clients.move(order)
        do throws(EndpointError) {
            if tally.returning.isUnproven { tally.problem = tally.problem ?? "it is not known to be empty" }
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

    /// Polls the queue until the broker reports it as empty, and then deletes it. Gives up if it still has messages
    /// after a timeout. Any further messages that are saved meanwhile are added to `tally`.
    ///
    /// - Returns: Why the queue was not deleted; nil if it was.
    private func deleteIfEmpty(_ clients: any BrokerClients, _ tally: inout MoveTally) async throws(EndpointError)
        -> String?
    {
        let endpoint = clients.endpoint
        let start = ContinuousClock.now
        let statisticsLag = try await endpoint.capabilities().refreshInterval
        var emptySince: ContinuousClock.Instant?
        // Never delete a queue that has consumers: one may take a message at any moment, and the counts would show that
        // too late.
        if tally.consumers > 0 { return Self.consumerRefusal }
        while true {
            let queueInfo = try await endpoint.reader.queue(queue, with: .counts)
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
