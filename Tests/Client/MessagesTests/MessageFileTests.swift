import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenManagementModel
import WarrenTestSupport

@testable import WarrenMessages
@testable import WarrenMessagesModel

private let old = QueueID(vhost: "/", name: "old")

private func restore(_ path: String, _ folder: TemporaryFolder, to queue: String = "old", from line: Int? = nil)
    -> MoveOrder
{
    MoveOrder(
        from: old, source: .file(RestoreFile(path: path, firstLine: line, notes: folder.path + "/notes")),
        to: .queue(queue))
}

private func bodies(_ numbers: Range<Int>) -> [String] { numbers.map { "m\($0)" } }

@Suite("Messages in files")
struct MessageFileTests {
    private static let values: [FieldValue] = [
        .boolean(true), .int8(.min), .uint8(.max), .int16(.min), .uint16(.max), .int32(.min), .uint32(.max),
        .int64(.min), .int64(7),
        .float(0.1), .float(-0.0), .float(.greatestFiniteMagnitude), .double(.leastNonzeroMagnitude),
        .double(-.infinity),
        .double(Double(nan: 5, signaling: false)), .double(1e300), .double(3), .decimal(scale: 2, 314),
        .string("\u{FEFF}é\n\0"),
        .bytes([0xFF]), .binary([1]), .timestamp(.max), .void, .array([]),
        .array([.void, .table(["b": .int8(1), "a": .string("")])]),
    ]

    @Test(
        "every type, the order of headers, a repeated name and any body come back byte for byte",
        arguments: [false, true])
    func exact(hasBrokenText: Bool) throws {
        var writer = WireWriter()
        let headers = FieldTable(Self.values.enumerated().map { .init(name: "h\(9 - $0 % 10)", value: $1) })
        BasicProperties(contentType: "text/plain", headers: headers, deliveryMode: 2, messageID: "id", timestamp: .max)
            .encode(into: &writer)
        var properties = Array(writer.bytes)
        if hasBrokenText { properties.replaceSubrange(2..<13, with: [100] + Array(repeating: 0xFF, count: 100)) }
        for body in [[], Array("\u{FEFF}\"€\"\r\n\\".utf8), Array(0...255)] as [[UInt8]] {
            let message = SavedMessage(
                queue: old, exchange: "x", key: hasBrokenText ? [0xFF, 46] : [107], properties: properties, body: body)
            let line = try message.line(JSONEncoder())
            let back = try SavedMessage(line: line, JSONDecoder())
            #expect(back == message && !line.contains(10))
            #expect(String(decoding: line, as: UTF8.self).contains("properties_base64") == hasBrokenText)
        }
    }

    @Test("a save takes the messages into a private file, and a restore brings them back in order")
    func roundTrip() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let path = folder.path + "/saved"
            try await broker.declare("old")
            try await broker.publish(2_500, to: "old") { BasicProperties(headers: ["n": .int32(Int32($0))]) }
            #expect(try await broker.move(MoveOrder(from: old, to: .file(path))).moved == 2_500)
            #expect(try await broker.ready("old") == 0)
            #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
            let tally = try await broker.move(restore(path, folder))
            #expect(tally.moved == 2_500 && tally.nextLine == nil && tally.problem == nil)
            let back = try await broker.drain("old")
            #expect(back.map(\.body) == bodies(0..<2_500) && back[7].properties?.headers == ["n": .int32(7)])
        }
    }

    @Test("a save that leaves the messages stops at the bound and counts the rest; it overwrites nothing")
    func bound() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let order = MoveOrder(from: old, to: .file(folder.path + "/saved"), keeps: true)
            try await broker.declare("old")
            try await broker.publish(HoldStatus.maxMessages + 5, to: "old")
            let tally = try await broker.move(order)
            #expect(tally.moved == HoldStatus.maxMessages && tally.beyondLimit == 5)
            await #expect(
                throws: EndpointError.notBegun("the move", reason: "\(folder.path)/saved exists; choose a new name")
            ) {
                try await broker.move(order)
            }
            #expect(try await broker.ready("old") == HoldStatus.maxMessages + 5)
        }
    }

    @Test(
        "a save goes on behind the last whole line of its file, and adds to no other file",
        arguments: [(1, 3), (9, 2), (0, 3)])
    func continuing(cut: Int, kept: Int) async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let file = URL(filePath: folder.path + "/saved")
            let order = MoveOrder(from: old, to: .file(file.path))
            try await broker.declare("old")
            try await broker.publish(3, to: "old")
            for other in ["notes\n", #"{"body":"my notes"}"#] {
                try Data(other.utf8).write(to: file)
                await #expect(throws: EndpointError.self) { try await broker.move(order) }
                #expect(try String(contentsOf: file, encoding: .utf8) == other)
            }
            try FileManager.default.removeItem(at: file)
            _ = try await broker.move(order)
            try Data(contentsOf: file).dropLast(cut).write(to: file)
            try await broker.publish(1, to: "old")
            _ = try await broker.move(order)
            #expect(try await broker.move(restore(file.path, folder)).problem == nil)
            #expect(try await broker.drain("old").map(\.body) == bodies(0..<kept) + ["m0"])
        }
    }

    @Test("a restore stops at a damaged line or a full queue; only the same restore goes on there")
    func stopping() async throws {
        try await withConnectedBroker { broker in
            let folder = try TemporaryFolder()
            let path = folder.path + "/saved"
            try await broker.declare("old")
            try await broker.declare("small", ["x-max-length": .int32(4)])
            try await broker.publish(10, to: "old")
            _ = try await broker.move(MoveOrder(from: old, to: .file(path)))
            var lines = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
            lines[6] = #"{"body":"m6"}"#
            try (lines.joined(separator: "\n") + "\n").write(toFile: path, atomically: true, encoding: .utf8)
            #expect(try await broker.move(restore(path, folder, to: "small")).nextLine == 5)
            #expect(try await broker.drain("small").map(\.body) == bodies(0..<4))
            let rest = try await broker.move(restore(path, folder, to: "small"))
            #expect(
                rest.firstLine == 5
                    && rest.problem?.hasPrefix("line 7 of \(path) is not a saved message: it has no vhost; fix it")
                        == true
            )
            #expect(try await broker.move(restore(path, folder)).moved == 6)
            #expect(try await broker.move(restore(path, folder, from: 8)).nextLine == nil)
            #expect(try await broker.drain("old").map(\.body) == bodies(0..<6) + bodies(7..<10))
        }
    }

    @Test("messages go to a queue of the same name on another broker, and stop at its limit")
    func otherBroker() async throws {
        try await withConnectedBroker { here in
            try await withConnectedBroker(name: "other@localhost") { there in
                try await here.declare("old")
                try await there.declare("old", ["x-max-length": .int32(7)])
                try await here.publish(10, to: "old")
                let destination = MessageMover.Destination(there.mover, at: there.endpoint, vhost: "/")
                let tally = try await here.mover.move(
                    here.mover.plan(MoveOrder(from: old, to: .queue("old")), at: here.endpoint, to: destination),
                    at: here.endpoint, to: destination
                ) { _ in }
                #expect(tally.problem == "old is full: its limit is 7 messages")
                #expect(try await there.drain("old").map(\.body) == bodies(0..<7))
                #expect(try await here.drain("old").map(\.body) == bodies(7..<10))
            }
        }
    }
}
