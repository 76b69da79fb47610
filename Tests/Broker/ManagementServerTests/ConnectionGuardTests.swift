import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import WarrenManagementServer

@Suite struct ConnectionGuardTests {
    enum Event: Sendable {
        case headers, endOfBody, answer, silence, stop, stopDelay
    }

    @Test(
        "a connection stays open until the last of these events, and is closed by it",
        arguments: [
            [Event.silence],
            [.headers, .silence],
            [.headers, .endOfBody, .answer, .silence],
            [.headers, .endOfBody, .silence, .silence],
            [.headers, .endOfBody, .headers, .endOfBody, .silence, .answer, .silence, .silence],
            [.stop],
            [.headers, .stop, .stopDelay],
            [.headers, .stop, .endOfBody, .answer],
            [.headers, .endOfBody, .headers, .endOfBody, .stop, .answer, .answer],
        ])
    func closes(events: [Event]) throws {
        let channel = EmbeddedChannel(handler: ConnectionGuard())
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        for event in events {
            #expect(channel.isActive, "before \(event)")
            switch event {
            case .headers:
                try channel.writeInbound(HTTPServerRequestPart.head(.init(version: .http1_1, method: .PUT, uri: "/")))
            case .endOfBody: try channel.writeInbound(HTTPServerRequestPart.end(nil))
            case .answer: try channel.writeOutbound(HTTPServerResponsePart.end(nil))
            case .silence: channel.pipeline.fireUserInboundEventTriggered(IdleStateHandler.IdleStateEvent.all)
            case .stopDelay: channel.embeddedEventLoop.advanceTime(by: ConnectionGuard.stopDelay)
            case .stop: channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
            }
        }
        #expect(!channel.isActive)
    }

    @Test("only a client of HTTP/1.1 can ask for an interim answer", arguments: [HTTPVersion.http1_0, .http1_1])
    func expectHeader(version: HTTPVersion) throws {
        let channel = EmbeddedChannel(handler: ConnectionGuard())
        let sent = HTTPRequestHead(version: version, method: .PUT, uri: "/", headers: ["Expect": "100-continue"])
        try channel.writeInbound(HTTPServerRequestPart.head(sent))
        guard case .head(let passed)? = try channel.readInbound(as: HTTPServerRequestPart.self) else {
            Issue.record("the request was not passed on")
            return
        }
        #expect(passed.headers.contains(name: "expect") == (version == .http1_1))
    }
}
