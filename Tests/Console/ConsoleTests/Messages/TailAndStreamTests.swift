import Testing
import WarrenAMQP
import WarrenConsoleKit
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

private typealias Given = TailFixture

private func command(_ text: String) -> [Key] { (":" + text).map(Key.character) + [.enter] }

@Suite("the live tail and the reading of streams")
struct TailAndStreamTests {
    @Test("the list follows the newest message until the user moves, and G follows again")
    func following() throws {
        var state = try Given.tail(100)
        #expect(state.shows("following") && state.shows("order.us  99 "))
        _ = state.press(["k"])
        try state.arrive((100..<200).map { Given.message($0) })
        #expect(state.feed?.log.selected?.number == 98 && !state.shows("order.us  199 "))
        _ = state.press(["G"])
        #expect(state.shows("order.us  199 "))
    }

    @Test("memory is bounded by count and by bytes, and the selected message is never pushed out")
    func bounded() throws {
        var state = try Given.tail(2_500)
        #expect(state.feed?.log.keptCount == MessageLog.maxMessages && state.shows("2,500 received"))
        let large = Given.message(0, body: String(repeating: "x", count: ReadMessage.keptBytes))
        try state.arrive(Array(repeating: large, count: 400))
        #expect(try #require(state.feed).log.keptCount <= MessageLog.maxBytes / ReadMessage.keptBytes)
        _ = state.press(["g"])
        let selected = state.feed?.log.selected?.number
        #expect(try state.arrive(Array(repeating: large, count: 10)).isEmpty)
        #expect(state.feed?.log.selected?.number == selected && state.shows("Paused: the broker drops"))
    }

    @Test("skipped messages and a lost connection are shown, also in another panel")
    func truth() throws {
        var state = try Given.tail()
        var status = Given.status
        status.skipped = 1_203
        try state.arrive([], status)
        #expect(state.shows("at least 1,203 skipped"))
        _ = state.press(["2"])
        #expect(state.shows("tail of orders: 5 received"))
        let ticket = try #require(state.feed).ticket
        _ = state.update(.read(.ended(ticket, reason: "the broker closed the connection")), at: state.now)
        #expect(state.shows("The tail of orders ended: the broker closed the connection"))
        _ = state.press(command("messages"))
        #expect(state.shows("ENDED") && state.shows("r starts a new tail"))
    }

    @Test("Esc and S end the tail, and its late messages are ignored", arguments: [Key.escape, "S"])
    func ending(key: Key) throws {
        var state = try Given.tail()
        #expect(state.press([key]).contains(.read(.stop(try #require(state.feed).ticket))))
        #expect(try state.arrive([Given.message(9)]).isEmpty && state.feed?.log.receivedCount == 5)
    }

    @Test("a read-only console refuses a tail, but reads a stream, also by m in the list of queues")
    func readOnly() throws {
        var state = try Fixture.console(monitor: Given.monitor(), isReadOnly: true)
        _ = state.press(command("tail orders"))
        #expect(state.form == nil && state.status?.text.contains("read-only") == true)
        let effects = state.press(command("queues events") + ["m", "7", .enter])
        #expect(effects.contains(.read(.begin(try #require(state.feed).ticket, Given.events, .offset(7)))))
    }

    @Test("a tail of unroutable messages is sent only after a confirmation")
    func unroutable() throws {
        var state = try Fixture.console(monitor: Given.monitor())
        let effects = state.press(command("tail orders") + [.tab, .tab, " ", .enter])
        #expect(state.feed == nil && effects.contains { if case .reread = $0 { true } else { false } })
    }

    @Test("a stream is read on as the user moves down, and after a failure behind its latest message")
    func paging() throws {
        var state = try Fixture.console(monitor: Given.monitor())
        _ = state.press(command("read events") + [.enter])
        let ticket = try #require(state.feed).ticket
        #expect(try state.arrive((0..<505).map { Given.message($0, offset: 100 + $0) }).isEmpty)
        #expect(state.press([.pageDown]) == [.read(.more(ticket))])
        _ = state.update(.read(.ended(ticket, reason: "gone")), at: state.now)
        #expect(
            state.press(["r"]).contains(.read(.begin(try #require(state.feed).ticket, Given.events, .offset(605)))))
        #expect(state.feed?.log.keptCount == 505)
    }

    @Test(
        "a filter finds texts, keys and headers",
        arguments: [
            ("key=order.us", [1, 3]), ("x-tenant=0", [0, 3]), ("x-tenant=0 !key=order.us", [0]), (#""ID":4"#, [4]),
            ("key=order", []),
        ] as [(String, [Int])])
    func filter(text: String, numbers: [Int]) throws {
        var state = try Given.tail()
        _ = state.press(["/"] + text.map(Key.character))
        #expect(state.feed?.log.rows.map(\.number) == numbers, "the list follows the typing")
        _ = state.press([.enter])
        #expect(state.feed?.log.rows.map(\.number) == numbers)
        _ = state.press([.escape])
        #expect(state.feed?.log.rows.count == 5 && state.feed?.isActive == true)
    }

    @Test(
        "the start of a stream is a word, an offset, an age or a local time",
        arguments: [
            ("last", .last), ("1200", .offset(1_200)), ("15m", .ago(900)), ("1970-01-02 01:30", .time(88_200)),
            ("1970-01-02", .time(82_800)), ("-1", nil), ("", nil), ("2026-02-31", nil), ("99999999999999999999", nil),
            ("99999999999d", nil),
        ] as [(String, StreamStart?)])
    func start(text: String, wanted: StreamStart?) { #expect(StreamStart(text, utcOffset: .seconds(3_600)) == wanted) }

    @Test("JSON is indented with its numbers, escapes and keys as they were sent")
    func json() {
        let text = #"{"z":0.10000000000000000001,"a":[1E400,{}],"z":"\"}\u00e9"}"#
        let lines = [
            "{", #"  "z": 0.10000000000000000001,"#, #"  "a": ["#, "    1E400,", "    {}", "  ],",
            #"  "z": "\"}\u00e9""#, "}",
        ]
        #expect(JSONLayout.lines(text, isCut: false) == lines)
        for count in 1..<text.count {
            #expect(JSONLayout.lines(String(text.prefix(count)), isCut: true) != nil)
            #expect(JSONLayout.lines(String(text.prefix(count)), isCut: false) == nil)
        }
        for other in ["[INFO] started", "{a: 1}", "[1,]", "{} {}", "[1}", "12"] {
            #expect(JSONLayout.lines(other, isCut: false) == nil, "\(other)")
        }
    }

    @Test("a binary body opens as hex, and no control character reaches the screen at any size")
    func hostile() throws {
        var message = Given.message(0, body: "\u{1B}[2J\u{7}\u{0}a")
        message.key = Array("\u{1B}]0;x\u{7}".utf8)
        message.properties.headers = ["\u{1B}c": .string("\r\n\u{9B}")]
        for size in [Size(columns: 40, rows: 10), Size(columns: 80, rows: 24), Size(columns: 160, rows: 48)] {
            var state = try Given.tail(0, size: size)
            try state.arrive([message])
            for key in ["k", .enter, "G", "d", "d"] as [Key] {
                _ = state.press([key])
                #expect(state.lines.joined().unicodeScalars.allSatisfy { $0.properties.generalCategory != .control })
            }
            #expect(state.shows("0000  1b 5b 32 4a"))
        }
    }

    @Test("an open stream shows its offsets, members, readers and publishers")
    func detail() throws {
        var state = try Fixture.console(columns: 120, rows: 40, monitor: Given.monitor(), panel: .streams)
        #expect(state.press([.enter]).contains(.read(.findFirstOffset(Given.events))))
        #expect(state.shows("about 129  (a reader's offset + lag)"))
        _ = state.update(.read(.firstOffset(Given.events, .success(100))), at: state.now)
        let words = state.lines.map { $0.split(separator: " ").joined(separator: " ") }
        for line in [
            "last committed offset about 129 (first offset + messages)", "billing 101 28 10.0.4.9:41450, no credit",
            "members rabbit@mq-1 (leader)", "rabbit@mq-2 (down)", "importer 30 29 10.0.4.9:41450, 1 refused",
        ] {
            #expect(words.contains(line))
        }
    }
}
