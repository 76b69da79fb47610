import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenBasics
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenMessages
@testable import WarrenMessagesModel

private let old = QueueID(vhost: "/", name: "old")

extension TemporaryFolder {
    /// The bodies of the messages in all files of the directory `copies`.
    fileprivate func copiedBodies() throws -> [String] {
        let directory = path + "/copies"
        guard FileManager.default.fileExists(atPath: directory) else { return [] }
        return try FileManager.default.contentsOfDirectory(atPath: directory).flatMap { name in
            let reader = try MessageFileReader(path: directory + "/" + name)
            var bodies: [String] = []
            while let message = try reader.next() { bodies.append(String(decoding: message.body, as: UTF8.self)) }
            return bodies
        }
    }
}

@Suite("A message that an action could drop is first saved to a copy, and only such a message")
struct SafetyCopyTests {
    @Test("the copy is on the disk while messages are held, and is removed once they are safe")
    func removed() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            try await broker.declare("old", ["x-queue-type": .string("quorum"), "x-delivery-limit": .int32(0)])
            try await broker.publish(3, to: "old")
            let (hold, messages) = try await broker.hold(
                old, copies: folder.path + "/copies", accepting: [.lostMessages])
            try await eventually("the copy") { (try? folder.copiedBodies())?.count == 3 ? true : nil }
            _ = try await hold.move(
                MoveOrder(from: old, source: .listed([messages[1]]), to: .nowhere), at: broker.endpoint
            ) { _ in }
            await hold.close()
            #expect(try hold.hold?.atRisk == nil && folder.copiedBodies() == [])
            #expect(try await broker.drain("old").map(\.body) == ["m0", "m2"])
        }
    }

    @Test(
        "a message that is at its limit and cannot be published again stays in the copy, whose restore warns of duplicates"
    )
    func kept() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            try await broker.declare("old", ["x-queue-type": .string("quorum"), "x-delivery-limit": .int32(0)])
            try await broker.publish(1, to: "old")
            let readOnly = PermissionInfo(user: "guest", vhost: "/", configure: ".*", write: "^$", read: ".*")
            try await broker.endpoint.set([.permission(readOnly)])
            let hold = try await broker.hold(old, copies: folder.path + "/copies").hold
            await hold.close()
            let path = try #require(hold.hold?.atRisk?.path)
            #expect(try hold.hold?.atRisk?.count == 1 && folder.copiedBodies() == ["m0"])
            let restore = MoveOrder(
                from: old, source: .file(RestoreFile(path: path, notes: folder.path)), to: .queue("old"))
            let warnings = MoveNotice(try await MovePlan.read(restore, at: broker.endpoint)).warnings
            #expect(warnings.first?.hasSuffix("duplicates.") == true)
        }
    }

    @Test(
        "the copy of messages with a TTL is removed if they are back in time, and stays if they have expired",
        arguments: [false, true])
    func expiry(expires: Bool) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            try await broker.declare("old")
            let ttl = expires ? "3000" : "600000"
            try await broker.publish(2, to: "old") { BasicProperties(expiration: $0 == 0 ? ttl : nil) }
            let (hold, messages) = try await broker.hold(old, copies: folder.path + "/copies")
            // Time is the subject.
            if expires { try await Task.sleep(for: .milliseconds(3_100)) }
            await hold.close()
            // On a very busy machine the first message may expire before it is read.
            #expect(try folder.copiedBodies() == (expires && messages.count == 2 ? ["m0"] : []))
            #expect(try await broker.ready("old") == (expires ? 1 : 2))
        }
    }

    @Test(
        "a move to a queue that may drop messages keeps a copy, unless a consumer takes them in time",
        arguments: [false, true])
    func target(hasConsumer: Bool) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            try await broker.declare("old")
            try await broker.declare("new", ["x-expires": .int32(600_000)])
            try await broker.publish(3, to: "old")
            if hasConsumer { try await broker.channel.call(BasicConsume(queue: "new", noAck: true)) }
            var order = MoveOrder(from: old, to: .queue("new"))
            order.safetyCopies = folder.path + "/copies"
            let tally = try await broker.move(order)
            #expect(tally.moved == 3 && tally.atRisk.map(\.count) == (hasConsumer ? [] : [3]))
            #expect(try folder.copiedBodies() == (hasConsumer ? [] : ["m0", "m1", "m2"]))
        }
    }

    @Test("nothing is taken if the copy cannot be made, and a safe queue needs no directory for it")
    func unwritable() async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old", ["x-message-ttl": .int32(600_000)])
            for queue in ["safe", "new"] { try await broker.declare(queue) }
            for queue in ["old", "safe"] { try await broker.publish(3, to: queue) }
            await #expect(throws: EndpointError.self) { try await broker.hold(old, copies: "/dev/null/copies") }
            var order = MoveOrder(from: QueueID(vhost: "/", name: "safe"), to: .queue("new"), keeps: true)
            order.safetyCopies = "/dev/null/copies"
            #expect(MoveNotice(try await MovePlan.read(order, at: broker.endpoint)).warnings == [])
            let tally = try await broker.move(order)
            #expect(tally.moved == 3 && tally.atRisk == [] && tally.problem == nil)
        }
    }

    @Test("a target's unacknowledged messages need room, because they may come back", arguments: ["classic", "quorum"])
    func room(type: String) async throws {
        try await withConnectedBroker { broker in
            try await broker.declare("old")
            try await broker.declare("new", ["x-max-length": .int32(10), "x-queue-type": .string(type)])
            try await broker.publish(10, to: "old")
            try await broker.publish(7, to: "new")
            let hold = try await broker.hold(QueueID(vhost: "/", name: "new")).hold
            let tally = try await broker.move(MoveOrder(from: old, to: .queue("new")))
            await hold.close()
            #expect(tally.moved == 2 && tally.problem?.contains("and it has 7 unacknowledged") == true)
            #expect(try await broker.ready("new") + broker.ready("old") == 17)
        }
    }

    @Test("a file that is removed during a save is rescued, and takes no more messages")
    func removedFile() throws {
        let folder = try TemporaryFolder()
        let path = folder.path + "/saved"
        let message = SavedMessage(queue: old, exchange: "", key: [], properties: [0, 0], body: [65])
        let writer = try MessageFileWriter(path: path, mayExist: false)
        try writer.append([message])
        try FileManager.default.removeItem(atPath: path)
        let problem = "\(path) was removed during the save; the messages saved so far are now in \(path).rescued"
        #expect(throws: MessageFileError(problem)) { try writer.append([message, message]) }
        let rescued = try MessageFileReader(path: path + ".rescued")
        #expect(try rescued.next() == message && rescued.next() == nil)
    }

    @Test("a restore stops at a message of another virtual host, and a finished one publishes nothing again")
    func restoring() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            try await broker.declare("old")
            try MessageFileWriter(path: folder.path + "/saved", mayExist: false).append(
                ["/", "other"].map {
                    SavedMessage(
                        queue: QueueID(vhost: $0, name: "old"), exchange: "", key: [], properties: [0, 0], body: [])
                })
            var file = RestoreFile(path: folder.path + "/saved", notes: folder.path, savedVhost: "/", savedQueue: "old")
            func order() -> MoveOrder { MoveOrder(from: old, source: .file(file), to: .queue("old")) }
            func warnings() async throws -> [String] {
                MoveNotice(try await MovePlan.read(order(), at: broker.endpoint)).warnings
            }
            #expect(try await warnings() == [])
            let tally = try await broker.move(order())
            #expect(
                tally.moved == 1
                    && tally.problem?.hasPrefix("line 2 was saved from another queue, old in vhost other") == true)
            file.savedVhost = nil
            #expect(try await warnings() == [], "rerun the restore to resume at line 2")
            #expect(try await broker.move(order()).moved == 1)
            #expect(try await warnings().first?.hasPrefix("Skips 2 lines that this queue has already got") == true)
            #expect(try await broker.move(order()).moved == 0)
        }
    }
}
