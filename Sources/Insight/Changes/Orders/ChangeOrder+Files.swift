import Foundation
import WarrenBasics
import WarrenConfig
import WarrenFiles
import WarrenManagementModel
package import WarrenMessagesModel

extension ChangeOrder {
    /// Moves all messages of a queue into a file, which is then their only copy. `order` lists those that are held
    /// already, and `perform` carries it out.
    package static func emptyQueue(by order: MoveOrder, into copy: QueueCopy, perform: @escaping Work) -> ChangeOrder {
        let queue = copy.queue
        let bytesEach = estimatedFileBytes(forEachOf: order.listed)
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

        return ChangeOrder(
            words: Words(verb: "empty", inProgress: "Emptying", queue: queue.name, button: "Remove"),
            target: queue, operations: [.move(order)], logged: order.logged, request: order,
            readBlastRadius: { source, _ throws(EndpointError) in
                let neededText = Figures.bytes(try await checkConsumersAndSpace(source.endpoint))
                let freeText = Figures.bytes(DiskSpace(at: copy.path)?.freeBytes)
                return BlastRadius(needsTypedName: true) { _ in
                    [
                        "Remove all \(order.count.counting("message")) from the queue? They will exist only in a file until you restore them.",
                        "The file needs about \(neededText), and \(freeText) is free: \(copy.path)",
                    ]
                }
            },
            perform: { clients throws(EndpointError) in
                // Check again, because consumers or free disk space may have changed since the confirmation.
                _ = try await checkConsumersAndSpace(clients.endpoint)
                FileManager.default.createPrivateDirectory(copy.directory)
                // Mark the file as the only copy of its messages before any of them leaves the queue.
                do throws(MessageFileError) { _ = try TakenFile(creating: copy.path) } catch {
                    throw .notBegun("the removal", reason: error.description)
                }
                return try await perform(clients)
            }, usesAMQP: true)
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

    /// Extends a move of messages that were read from a file. It then warns about earlier restores of that file, and
    /// records which messages it has restored. `notes` is the directory in which restores record their progress.
    package func restoring(from path: String, notes: String?) -> ChangeOrder {
        guard let order = request as? MoveOrder else { return self }
        let trackedFile = notes.map { RestoreFile(path: path, notes: $0) }
        var restore = self
        restore.readBlastRadius = { source, effects throws(EndpointError) in
            var radius = try await readBlastRadius(source, effects)
            radius.cautions +=
                trackedFile.map { RestoreNotes.cautions(about: $0, order, on: source.endpoint.address) } ?? []
            radius.ownHarms += trackedFile.map { RestoreNotes.harms(of: $0, order, on: source.endpoint.address) } ?? []
            return radius
        }
        restore.perform = { clients throws(EndpointError) in
            let result = try await perform(clients)
            guard case .moved(var tally, _) = result, tally.moved > 0 else { return result }
            do throws(MessageFileError) {
                // `takenFile` is nil unless this file is the only copy of its messages. If it is, record which of
                // them are back on the broker.
                var takenFile = TakenFile(path: path)
                takenFile?.restored.formUnion(IndexSet(tally.copiedOffsets))
                try takenFile?.save()
                if let trackedFile {
                    let progress = try RestoreNotes(
                        trackedFile, reader: try MessageFileReader(path: path), order, on: clients.endpoint.address)
                    try progress.recordRestore()
                    try progress.record(restored: IndexSet(tally.copiedOffsets))
                }
            } catch {
                tally.problem = error.description
            }
            return .moved(tally, by: order)
        }
        return restore
    }

    /// Deletes a copy from the disk. If some of its messages exist nowhere else, the user must type its name to
    /// confirm.
    package static func removeCopy(at path: String, bytes: Int) -> ChangeOrder {
        ChangeOrder(
            words: Words(
                verb: "remove", inProgress: "Removing", noun: "copy", title: URL(filePath: path).lastPathComponent
            ),
            target: ObjectID(vhost: "", name: path), operations: [],
            readBlastRadius: { _, _ in
                // A file has a `TakenFile` marker until all the messages that were taken from the broker are restored.
                let isOnlyCopy = TakenFile(path: path) != nil
                return BlastRadius(
                    needsTypedName: isOnlyCopy,
                    cautions: isOnlyCopy ? [Caution(.onlyCopy, "Some of its messages exist nowhere else.")] : []
                ) { _ in
                    [
                        "Deletes \(path), \(Figures.bytes(bytes)). Its messages can then no longer be restored."
                    ]
                }
            },
            perform: { _ throws(EndpointError) in
                do { try FileManager.default.removeItem(atPath: path) } catch {
                    throw .notBegun("the removal", reason: error.systemReason)
                }
                return .accepted
            })
    }
}
