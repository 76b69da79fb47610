import Testing
import WarrenAMQP
import WarrenMessagesModel
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Suite("the fields of JSON bodies")
struct BodyFieldTests {
    /// A browser with 30 orders that were all rejected in the same queue at about the same time.
    private func orders(size: Size = Size(columns: 120, rows: 36)) throws -> ConsoleState {
        let messages = (0..<30).map { number in
            var message = TailFixture.deadLetter(0)
            message.tag = UInt64(number + 1)
            message.properties.appID = number < 20 ? "checkout" : "importer"
            let body = #"{"currency":"EUR","order_id":"ORD-\#(number + 100)","customer":{"id":\#(61_090 + number)}}"#
            message.body = Array(body.utf8)
            message.size = message.body.count
            return message
        }
        var state = try TailFixture.browser(0, size: size)
        try state.hold(messages)
        return state
    }

    @Test(
        "a field has its path, and its value as it was sent",
        arguments: [
            ("body.id", "12345678901234567890123"), ("body.price", "19.90"), ("body.name", "Zoë \"Z\""),
            ("body.lines[1].sku", "b"), ("body.né", "null"), ("body.lines[2].sku", nil),
            ("id", "12345678901234567890123"), ("sku", nil),
        ])
    func value(name: String, text: String?) {
        let body = #"""
            {"id": 12345678901234567890123, "price": 19.90, "name": "Zo\u00eb \"Z\"", "none": {},
             "lines": [{"sku": "a"}, {"sku": "b"}], "n\u00e9": null}
            """#
        #expect(TailFixture.message(0, body: body).value(named: name) == text)
    }

    @Test("a value that is cut off is not taken for a shorter one, and a body that is not JSON has no fields")
    func incomplete() {
        var message = TailFixture.message(0, body: #"[{"a": 1, "b": 610"#)
        #expect(message.bodyFields().isEmpty)
        message.size = 100
        #expect(message.bodyFields().map(\.name) == ["body[0].a"])
    }

    @Test("deep nesting and long keys give no huge names")
    func deep() {
        let nested = String(repeating: "[", count: 20_000) + "1" + String(repeating: "]", count: 20_000)
        let longKey = String(repeating: "k", count: 20_000)
        let body = #"{"deep": \#(nested), "\#(longKey)": [1, 2], "last": 3}"#
        #expect(TailFixture.message(0, body: body).bodyFields().map(\.name) == ["body.last"])
    }

    @Test(
        "a condition that may be mistyped is refused, because its negation would select every message",
        arguments: [
            "!total>1,000", "!total>", "!total>many", "!error='timeout'", "!error=“timeout”", "!'timeout'",
            "!error==timeout",
            "error!=timeout", "!total=>5", "!error=time*", "!~time", "! error=timeout", "!total > 5", "!total <5",
        ])
    func mistyped(text: String) {
        #expect(throws: MessageSelection.Problem.self) { try MessageSelection(parsing: text) }
    }

    @Test("a tab separates conditions as a space does")
    func tab() throws {
        #expect(try MessageSelection(parsing: "!a=1\tb=2") == MessageSelection(parsing: "!a=1 b=2"))
    }

    @Test(
        "numbers can be compared, and a tag or a quoted word with these signs is text",
        arguments: [
            ("body.total>9", true), ("body.total>10", false), ("body.total>=10", true), ("body.total<10", false),
            ("!body.total<=10", false), ("body.note>1", false), ("<b>1", true), (#""b>1a""#, true), ("total<1k", true),
        ])
    func numbers(filter: String, matches: Bool) throws {
        let message = TailFixture.message(0, body: #"{"total": 10, "note": "<b>1a"}"#)
        #expect(try MessageSelection(parsing: filter).matches(message) == matches)
    }

    @Test("the list says once what all messages share, and has columns for what differs")
    func columns() throws {
        let state = try orders()
        #expect(state.shows("All: 10m old, rejected, from orders.eu, key order.eu,") && state.shows("currency EUR"))
        #expect(state.lines.contains { $0.contains(/# +order_id +customer\.id +APP +│/) }, "\(state.render().text)")
        #expect(state.lines.contains { $0.contains(#/ 2 +ORD-101 +61091 +checkout /#) })
    }

    @Test("a filter on a field that no message has says so, and Tab takes the body's field of that name")
    func missingField() throws {
        var state = try orders()
        _ = state.enter(text: "/id=61098")
        #expect(state.shows("no message has the field id") && !state.shows("0 match"))
        _ = state.press([.tab, .enter])
        #expect(state.shows("1 match /body.customer.id=61098") && state.feed?.log.rows.map(\.number) == [8])
        _ = state.press([.escape]) + state.enter(text: "/body.customer.id=1")
        #expect(state.shows("0 match"))
    }

    @Test("a field of the body matches by the name above its column, without body.")
    func fieldWithoutPrefix() throws {
        var state = try orders()
        _ = state.enter(text: "/customer.id=61098")
        #expect(!state.shows("no message has the field") && state.feed?.log.rows.map(\.number) == [8])
    }

    @Test("the name of a property never means a field of the body")
    func propertyIsNoBodyField() {
        let message = ReadMessage(exchange: "", key: [], body: Array(#"{"type": "test"}"#.utf8), receivedAt: 0)
        #expect(message.value(named: "type") == nil && message.value(named: "body.type") == "test")
    }

    @Test("messages can be grouped by a property and by a field of the body")
    func grouping() throws {
        var log = try #require(try orders().feed?.log)
        #expect(Set(Grouping.all(for: log.rows)).isSuperset(of: [.value("app_id"), .value("body.customer.id")]))
        log.setGrouping(.value("app_id"))
        #expect(log.groups.map { "\($0.count) \($0.label)" } == ["20 checkout", "10 importer"])
    }
}
