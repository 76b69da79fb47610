import Foundation
import Testing
import WarrenManagementModel

@testable import WarrenManagementServer

@Suite("Answers as JSON")
struct JSONWriterTests {
    private struct Everything: Codable, Equatable {
        struct Part: Codable, Equatable {
            var name: String
            var parts: [Part]
        }
        var text = "quote \" backslash \\ slash / tab \t bell \u{7} é 漢 🐇"
        var none: String?
        var yes = true
        var small: Int8 = -128
        var large = UInt64.max
        var whole = 5.0
        var fraction = 0.1
        var tiny = 1e-300
        var empty: [Int] = []
        var nothing: [String: Int] = [:]
        var lists = [[1, 2], [], [3]]
        var optional: [Int?] = [1, nil]
        var tree = Part(
            name: "a", parts: [Part(name: "b", parts: []), Part(name: "c", parts: [Part(name: "d", parts: [])])])
        var values: JSONValue = ["a": [1, 2.5, "x", .null, true, ["deep": [:]]], "b": []]
    }

    @Test("come back as they were, whatever is in them")
    func roundTrip() throws {
        let value = Everything()
        let written = try JSONWriter.write(value)
        #expect(try JSONDecoder().decode(Everything.self, from: Data(written)) == value)
        #expect(try JSONWriter.write([Int]()) == Array("[]".utf8))
        #expect(try JSONWriter.write("a\nb") == Array(#""a\u000ab""#.utf8))
    }

    @Test("of a queue with all that is known of it, too")
    func queue() throws {
        var queue = QueueInfo(vhost: "/", name: "orders")
        queue.type = "quorum"
        queue.arguments = ["x-queue-type": "quorum", "x-max-length": 5]
        queue.messageStats = MessageStats()
        queue.messageStats?.publish = Measured(7, rate: 0.5)
        queue.members = ["a", "b"]
        #expect(try JSONDecoder().decode(QueueInfo.self, from: Data(try JSONWriter.write(queue))) == queue)
        let page = Page(whole: [queue, queue])
        #expect(
            try JSONDecoder().decode(Page<QueueInfo>.self, from: Data(try JSONWriter.write(page))).items == page.items)
    }

    @Test("cannot hold a number that is none")
    func numbers() {
        #expect(throws: EncodingError.self) { try JSONWriter.write([Double.nan]) }
    }
}
