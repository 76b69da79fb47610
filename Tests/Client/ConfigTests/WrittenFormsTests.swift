import Foundation
import Testing
import WarrenFiles

@testable import WarrenConfig

@Suite("the ways in which people write a context") struct WrittenFormsTests {
    private func contexts(_ text: String) throws(FileError) -> [Context] {
        try ContextFile.parse("contexts:\n" + text, file: URL(filePath: "/config.yaml"), mode: 0o600, home: nil)
            .contexts
    }

    @Test("a time is a number of seconds, with or without its unit and quotes", arguments: ["5", "5s", "'5'", "5.0s"])
    func time(_ text: String) throws {
        let context = try contexts("  a: {url: 'http://a', refresh: \(text), patience: 2m}")[0]
        #expect(context.refresh == .seconds(5) && context.patience == 120)
    }

    @Test("names without brackets are refused, and a name with a comma needs quotes")
    func names() throws {
        let error = #expect(throws: FileError.self) { try contexts("  a:\n    url: http://a\n    lossy_queues: a, b") }
        #expect(error?.line == 4 && error?.reason.contains("[a, b]") == true)
        #expect(try contexts("  a: {url: 'http://a', lossy_queues: 'a, b'}")[0].lossyQueues == ["a, b"])
    }

    @Test("a merge gives a context the fields that it does not set, from the first mapping that has them")
    func merge() throws {
        let merged = try contexts(
            """
              a: &a {url: 'http://a', user: ops, vhost: one}
              b: &b {url: 'http://b', vhost: two, read_only: true}
              c: {<<: [*a, *b], url: 'http://c'}
            """)[2]
        #expect(merged.urls == ["http://c"] && merged.user == "ops" && merged.vhost == "one" && merged.isReadOnly)
    }

    @Test("merges that multiply are refused")
    func multiplyingMerges() {
        let levels = (1...30).map { "  c\($0): &c\($0) {<<: [*c\($0 - 1), *c\($0 - 1)]}\n" }
        let error = #expect(throws: FileError.self) { try contexts("  c0: &c0 {url: 'http://a'}\n" + levels.joined()) }
        #expect(error?.reason == "at most 100 mappings can be merged")
    }
}
