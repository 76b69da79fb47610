import Foundation
import HTTPTypes
import HummingbirdCore
import NIOCore
import Testing

@testable import WarrenManagementServer

extension Request {
    /// `line` is a method and a target, `login` is "USER:PASSWORD".
    init(_ line: String, body: String = "", login: String? = "guest:guest") throws {
        let parts = line.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let method = try #require(HTTPRequest.Method(parts[0]))
        var head = HTTPRequest(method: method, scheme: "http", authority: nil, path: parts[1])
        head.headerFields[.authorization] = login.map { "Basic " + Data($0.utf8).base64EncodedString() }
        self.init(head: head, body: RequestBody(buffer: ByteBuffer(string: body)))
    }
}

extension APIReply {
    private final class Collector: ResponseBodyWriter {
        var bytes: [UInt8] = []

        func write(_ buffer: ByteBuffer) { bytes += buffer.readableBytesView }
        func finish(_ trailingHeaders: HTTPFields?) {}
    }

    init(_ response: Response) async throws {
        let collector = Collector()
        try await response.body.write(collector)
        self.init(status: response.status.code, headers: response.headers, body: collector.bytes)
    }
}

extension ManagementAPI {
    /// Answers a request as a listener does. `line` is a method and a target, `login` is "USER:PASSWORD".
    func reply(
        to line: String, body: String = "", login: String? = "guest:guest", from client: APIClient = APIClient()
    ) async throws -> APIReply {
        try await APIReply(await respond(to: try Request(line, body: body, login: login), from: client))
    }
}
