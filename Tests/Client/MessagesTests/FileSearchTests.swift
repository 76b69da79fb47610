import Foundation
import Testing
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTestSupport

@testable import WarrenMessages

@Suite("Searching a file of messages")
struct FileSearchTests {
    private let folder: TemporaryFolder
    private var path: String { folder.path + "/dead.jsonl" }

    init() throws {
        folder = try TemporaryFolder()
        let messages = (1...3_000).map {
            SavedMessage(
                queue: QueueID(vhost: "/", name: "dead"), exchange: "", key: [], properties: [0, 0],
                body: Array("order-\($0);".utf8) + [UInt8](repeating: 120, count: 1_000))
        }
        try MessageFileWriter(path: path, mayExist: false).append(messages)
    }

    private func lines(matching filter: String) async throws -> [Int] {
        let search = try FileSearch(path: path, only: try MessageSelection(parsing: filter))
        var lines: [Int] = []
        try await eventually("the end of the file") {
            lines += try search.dequeue(atMost: .max).compactMap(\.offset)
            return search.search?.isDone == true ? true : nil
        }
        return lines
    }

    @Test("finds the matches with their lines, also beyond what it reads ahead")
    func matches() async throws {
        #expect(try await lines(matching: "order-2999;") == [2_999])
        #expect(try await lines(matching: "order") == Array(1...3_000))
    }

    @Test("a taken file counts and shows only the messages that were not restored, and is forgotten without any")
    func taken() async throws {
        var taken = try TakenFile(creating: path)
        taken.restored = IndexSet(1...2_997).union([2_999])
        try taken.save()
        #expect(try TakenFile.all(in: folder.path).map { try $0.countRest() } == [2])
        #expect(try await lines(matching: "") == [2_998, 3_000])
        taken.restored = IndexSet(1...3_000)
        #expect(try taken.countRest() == 0 && TakenFile.all(in: folder.path).isEmpty)
    }

    @Test("a damaged line ends it, and is named")
    func damaged() async throws {
        try Data("nonsense\n".utf8).write(to: URL(filePath: path))
        let error = await #expect(throws: EndpointError.self) { try await lines(matching: "") }
        #expect(error?.message.contains("line 1 of \(path)") == true)
    }
}
