import NIOCore
import NIOHTTP1
import Testing
import WarrenManagementModel

@testable import WarrenManagementClient

@Suite struct ReplyCacheTests {
    private struct Item: Decodable { let name: String }

    private let cache = ReplyCache()

    /// The names in a reply, and those of them that had to be decoded.
    private func read(_ json: String) throws -> [[String]] {
        var decoded: [String] = []
        let request = HTTPTransport.Request(method: .GET, path: "/api/things", resource: "the things")
        let list = try cache.list(in: ByteBuffer(string: json), for: request, lifetime: ReplyCache.longLifetime) {
            (item: Item) in
            decoded.append(item.name)
            return item.name
        }
        return [list.items, decoded]
    }

    @Test(
        "only the objects that have changed are decoded, in a list and in a page",
        arguments: ["LIST", #"{"page":1,"items":LIST}"#])
    func changes(form: String) throws {
        let odd = #"{"name":"}]\"\\","more":[{"name":"inner"}]}"#
        let name = #"}]"\"#
        let second = form.replacing("LIST", with: #"[{"name":"b"}, \#(odd), {"name":"a","n":2}]"#)
        #expect(
            try read(form.replacing("LIST", with: #"[\#(odd),{"name":"a","n":1}]"#)) == [[name, "a"], [name, "a"]])
        #expect(try read(second) == [["b", name, "a"], ["b", "a"]])
        #expect(try read(second) == [["b", name, "a"], []])
    }

    @Test("a page with another list beside its items is still read correctly")
    func otherList() throws {
        _ = try read(#"{"items":[{"name":"a"},{"name":"b"}]}"#)
        #expect(try read(#"{"links":[{"name":"a"}],"items":[{"name":"b"}]}"#).first == ["b"])
    }

    @Test(
        "a broken reply is an error, also if its objects are known",
        arguments: [#"[{"name":"a"}"#, #"[{"name":"a"},null]"#, #"[{"name":"a"}}]\"#, ""])
    func broken(json: String) throws {
        _ = try read(#"[{"name":"a"}]"#)
        #expect(throws: EndpointError.self) { try read(json) }
    }
}
