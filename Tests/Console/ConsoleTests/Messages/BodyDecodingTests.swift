import Testing
import WarrenConfig
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Suite("a context's decode_command")
struct BodyDecodingTests {
    /// A tail with a text message, followed by two binary ones.
    private func console(_ script: String) throws -> ConsoleState {
        var state = try TailFixture.tail(1)
        state.settings.decodeCommand = UserCommand(words: ["/bin/sh", "-c", script], limit: .seconds(90))
        try state.arrive([1, 2].map { TailFixture.message($0, body: "\u{1}binary \($0)") })
        return state
    }

    private func requests(in effects: [Effect]) -> [DecodeBody] {
        effects.compactMap { if case .request(let request) = $0 { request.base as? DecodeBody } else { nil } }
    }

    private func answer(_ request: DecodeBody, in state: inout ConsoleState) async -> [DecodeBody] {
        let outcome = await request.run()
        return requests(in: state.update(.news([request.reply(outcome)]), at: state.now))
    }

    @Test("one command runs at a time, and its output is shown only for its own message")
    func oneAtATime() async throws {
        var state = try console(#"printf '\033[2J%s:' "$WARREN_ROUTING_KEY"; tr a-z A-Z"#)
        let first = try #require(requests(in: state.press([.enter])).first)
        #expect(state.shows("decoding …") && requests(in: state.press([.left])).isEmpty)
        let second = try #require(await answer(first, in: &state).first)
        #expect(state.shows("decoding …"))
        #expect(await answer(second, in: &state).isEmpty)
        #expect(state.shows("order.us:") && state.shows("BINARY 1") && !state.shows("\u{1B}"))
        #expect(state.feed?.targetEntries.first?.message.body == Array("\u{1}binary 1".utf8))
    }

    @Test("a body that looks like text is decoded only on request")
    func textOnRequest() throws {
        var state = try console("cat")
        #expect(requests(in: state.press(["g", .enter, "d", "d"])).isEmpty)
        #expect(requests(in: state.press(["d"])).count == 1)
    }

    @Test("a failure is named above the bytes, and a body that was cut is not decoded")
    func failure() async throws {
        var state = try console("exit 3")
        let request = try #require(requests(in: state.press([.enter])).first)
        _ = await answer(request, in: &state)
        #expect(state.shows("decode_command: ended with status 3") && state.shows("01 62 69"))
        var cut = request.message
        cut.size += 1
        let outcome = await DecodeBody(ticket: request.ticket, message: cut, command: request.command).run()
        #expect(outcome == .failure("it was not run, because only a part of the body was read"))
    }
}
