import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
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
    private static let fragile: FieldTable = ["x-queue-type": .string("quorum"), "x-delivery-limit": .int32(1)]

    @Test(
        "a look saves the messages at the delivery limit, names the copy, and its restore warns of duplicates",
        arguments: [true, false])
    func deliveryLimit(isAllowed: Bool) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let copies = isAllowed ? folder.path + "/copies" : nil
            try await broker.declare("old", Self.fragile)
            try await broker.publish(3, to: "old")
            let notice = MoveNotice(
                try await MovePlan.read(.look(at: old, count: 3, safetyCopies: copies), at: broker.endpoint))
            #expect(
                notice.risksLoss != isAllowed && notice.warnings.contains { $0.contains(copies ?? "No copy is kept") })
            let first = try await broker.hold(old, count: 1, copies: copies).hold
            await first.close()
            #expect(try first.hold?.atRisk == nil && folder.copiedBodies() == [])

            let second = try await broker.hold(old, copies: copies).hold
            await second.close()
            let risk = try #require(second.hold?.atRisk)
            #expect(risk.count == 1 && risk.wereReturned && (risk.path != nil) == isAllowed)
            #expect(try await broker.ready("old") == 2)
            #expect(try folder.copiedBodies() == (isAllowed ? ["m0"] : []))
            guard let path = risk.path else { return }
            let restore = MoveOrder(
                from: old, source: .file(RestoreFile(path: path, notes: folder.path)), to: .queue("old"))
            #expect(
                MoveNotice(try await MovePlan.read(restore, at: broker.endpoint)).warnings.first?.hasSuffix(
                    "duplicates.") == true)
            #expect(try await broker.move(restore).moved == 1)
        }
    }

    @Test("the copy is on the disk while messages are held, and loses those that are then moved or dropped")
    func pruned() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            try await broker.declare("old", ["x-queue-type": .string("quorum"), "x-delivery-limit": .int32(0)])
            try await broker.publish(3, to: "old")
            let (hold, messages) = try await broker.hold(old, copies: folder.path + "/copies")
            try await eventually("the copy") { (try? folder.copiedBodies())?.count == 3 ? true : nil }
            _ = try await hold.move(
                MoveOrder(from: old, source: .listed([messages[1]]), to: .nowhere), at: broker.endpoint
            ) { _ in }
            await hold.close()
            #expect(try hold.hold?.atRisk?.count == 2 && folder.copiedBodies() == ["m0", "m2"])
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

    @Test("a restore stops at a message of another virtual host, and a second restore is warned of")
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
            #expect(try await warnings().first?.hasPrefix("This file was already restored to old in vhost /") == true)
        }
    }
}
