import Foundation
import Testing
import WarrenAMQP
import WarrenBasics
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

private typealias Given = TailFixture

private func typed(_ text: String) -> [Key] { text.map(Key.character) }

extension [Effect] {
    fileprivate var performed: ConsoleOrder? {
        lazy.compactMap { if case .perform(let consoleOrder) = $0 { consoleOrder } else { nil } }.first
    }
    fileprivate var order: MoveOrder? { performed?.request as? MoveOrder }
}

extension ConsoleState {

    /// Presses some keys, lets the form find nothing to warn of, and sends it.
    fileprivate mutating func submit(after keys: [Key]) -> [Effect] {
        let effects = press(keys + [.enter])
        return effects + answer(effects)
    }

    /// What the open confirmation says.
    fileprivate var prose: String {
        guard case .known(let radius)? = (dialog as? ConfirmDialog)?.lookup else { return "" }
        return radius.sentences(at: now).joined(separator: " ")
    }
}

@Suite("the browser of messages")
struct BrowserTests {
    private let wide = Size(columns: 120, rows: 40)

    @Test("dead letters are grouped by cause, and the selected one shows its path, its typed headers and its JSON")
    func firstSight() throws {
        let state = try Given.browser(size: wide)
        for text in [
            "holds 12", "6 rejected from orders.eu: card declined", "4 expired from mail", "2 maxlen from audit",
            "published to orders with key order.eu", "rejected in orders.eu 3 times,", "first at 12-26 04:30:00",
            "x-tenant  0  int32", #"  "total": 19.90,"#,
        ] {
            #expect(state.shows(text), "\(text)")
        }
    }

    @Test(
        "the largest group is sent back by four keys, wherever the selection was; those that have gone leave the list")
    func sendBack() throws {
        var state = try Given.browser()
        _ = state.press(["j"])
        let effects = state.submit(after: [.tab, "M"])
        let consoleOrder = try #require(effects.performed)
        let order = try #require(effects.order)
        #expect(order.target == .origin && !order.keeps && order.listed.map(\.tag) == [1, 3, 5, 7, 9, 11])
        var tally = MoveTally()
        tally.moved = 6
        tally.gone = [1, 3, 5, 7, 9, 11]
        _ = state.update(.performed(consoleOrder, .success(.moved(tally, by: order))), at: state.now)
        #expect(state.feed?.log.groups.map(\.count) == [4, 2] && state.shows("6 removed"))
    }

    @Test("marks count before the selection, and a filter takes the marks off what it hides")
    func marks() async throws {
        var state = try Given.browser()
        _ = state.press([" ", " ", " "] + typed("/reason=rejected") + [.enter])
        let asking = state.press([.control("d")])
        _ = await state.plan(asking, with: [QueueInfo(vhost: "/", name: "invoices")])
        #expect(state.prose.contains("2 messages: rejected from orders.eu: card declined."))
        let order = try #require(state.press(["y"]).order)
        #expect(order.target == .nowhere && order.listed.map(\.tag) == [1, 3])
    }

    @Test(
        "the filter knows reasons, origins, ages, headers with spaces and paths, properties and texts",
        arguments: [
            ("reason=maxlen", 2), ("origin=mail", 4), (#"error="card declined""#, 6), ("DECLINED !key=order.eu", 0),
            ("age>10m", 10), ("age<9m", 0), ("x-death[0].count=3", 6), ("content_type=application/json x-tenant=2", 4),
        ])
    func filter(text: String, count: Int) throws {
        let selection = try MessageSelection(parsing: text)
        var messages = (0..<12).map(Given.deadLetter)
        for place in messages.indices { messages[place].receivedAt = 1_798_260_010_000 }
        #expect(messages.count(where: selection.matches) == count)
    }

    @Test("held messages go back after two minutes without a key, on Esc, and before the console is suspended")
    func returning() throws {
        var state = try Given.browser()
        let stop = Effect.read(.stop(try #require(state.feed).ticket))
        for key in [Key.escape, .control("z")] {
            var copy = state
            #expect(copy.press([key]).filter { $0 == stop || $0 == .suspend } == [stop])
        }
        _ = state.press(["j"], every: .seconds(100))
        #expect(!state.update(.tick, at: state.now + .seconds(119)).contains(stop))
        #expect(state.update(.tick, at: state.now + .seconds(1)).contains(stop) && state.shows("put back"))
        #expect(state.refusal(of: .dropMessages) == "the messages are back in their queue; r browses them again")
        #expect(state.submit(after: ["M"]).order?.keeps == true)
    }

    @Test("every other panel says what is held, and keys there do not keep it")
    func elsewhere() throws {
        var state = try Given.browser()
        _ = state.press(["2"])
        #expect(state.shows("holding 12 of invoices"))
        _ = state.press(["j", "k"], every: .seconds(70))
        #expect(state.feed?.phase == .stopped)
    }

    @Test(
        "the form mentions a delivery limit only if Warren cannot lift it, and reading on is a box that starts empty",
        arguments: [
            ("3.13.7", -1, true), ("4.3.6", 1, true), ("4.1.0", nil, false), ("4.3.6", nil, false),
            ("3.10.8", nil, false),
        ] as [(String, Int?, Bool)], [true, false])
    func deliveryLimit(broker: (version: String, limit: Int?, warns: Bool), allowsCopies: Bool) async throws {
        var queue = Fixture.queue("invoices", "quorum", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
        // The list on the screen does not have the limit yet.
        var state = try Fixture.console(columns: 120, rows: 40, monitor: Fixture.monitor(queues: [queue]))
        state.settings.actionLog = ActionLog(file: URL(filePath: "/state/actions.jsonl"))
        state.settings.allowsCopies = allowsCopies
        queue.arguments["x-delivery-limit"] = broker.limit.map(JSONValue.integer)
        queue.members = nil
        _ = await state.plan(state.press(["m"]), with: [queue], version: broker.version, hasPolicies: true)
        #expect(state.shows("Read on past") == broker.warns && state.shows("safety copy") == allowsCopies)
        let effects = state.press([.enter])
        guard broker.warns else { return #expect(effects.performed != nil) }
        #expect(await state.plan(effects, with: [queue], version: broker.version, hasPolicies: true).performed == nil)
        #expect(state.shows("[ ] ✖ Read on past a message at the delivery limit"))
        var accepting = state
        #expect(state.press(["y"]).performed?.permit.risks == [])
        #expect(accepting.press([" ", "y"]).performed?.permit.risks == [.lostMessages])
    }

    @Test("a form that is sent before its warnings were shown leads to a confirmation with them")
    func hurried() async throws {
        var queue = Fixture.queue("invoices", "classic", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
        var state = try Fixture.console(monitor: Fixture.monitor(queues: [queue]))
        state.settings.actionLog = ActionLog(file: URL(filePath: "/state/actions.jsonl"))
        queue.arguments["x-shred-after"] = 5
        #expect(await state.plan(state.press(["m", .enter]), with: [queue]).performed == nil)
        #expect(state.prose.contains("does not know the setting x-shred-after") && state.press(["y"]).performed != nil)
    }

    @Test(
        "sending back from the list reads the messages, lists each destination with its count, and then puts the rest back"
    )
    func sendBackFromList() async throws {
        let queues = ["invoices", "orders.eu", "mail"].map {
            Fixture.queue($0, "classic", ready: $0 == "invoices" ? 12 : 0, unacked: 0, rates: (0, 0, 0), consumers: 0)
        }
        var state = try Fixture.console(columns: 120, rows: 40, monitor: Fixture.monitor(queues: queues))
        #expect(state.submit(after: ["M", .tab, .left]).performed?.words.verb == "read" && state.panel == .queues)
        try state.arrive((0..<12).map(Given.deadLetter))
        var hold = HoldStatus()
        hold.held = 12
        hold.waiting = 30
        hold.isReading = false
        let ticket = try #require(state.feed).ticket
        for case .reread(let reading, let consoleOrder) in state.update(.read(.holds(ticket, hold)), at: state.now) {
            _ = state.update(
                .reread(
                    reading, await consoleOrder.order.readConsequences(PlanSource(FixtureEndpoint(queueList: queues)))),
                at: state.now)
        }
        for text in ["6 to orders.eu", "4 to mail", "2 stay: their headers", "up to 30 more"] {
            #expect(state.shows(text), "\(text)")
        }
        let effects = state.press(["y"])
        let consoleOrder = try #require(effects.performed)
        let order = try #require(effects.order)
        #expect(order.listed.count == 12 && order.remainder == 30)
        #expect(
            state.update(.performed(consoleOrder, .success(.moved(MoveTally(), by: order))), at: state.now).contains(
                .read(.stop(ticket))))
    }

    @Test("a framework's errors are grouped by origin and first line, and a stack trace is shown as lines")
    func frameworkErrors() {
        func failed(at time: String) -> ReadMessage {
            var message = Given.message(0)
            let details =
                "5 unhandled exceptions: \(time): System.TimeoutException: no answer\r\n   at Shop.Pay()\r\n\tat Shop.Main()"
            message.properties.headers = [
                "rbs2-source-queue": .string("Sales"), "rbs2-error-details": .string(details),
            ]
            return message
        }
        let labels = Set(["10:00:01", "10:07:30"].map { Grouping.cause.label(of: failed(at: $0)) })
        #expect(labels == ["failed from Sales: System.TimeoutException: no answer"])
        let page = MessagePage(
            failed(at: ""), MessagePage.Source(number: 0, width: 80), clock: LocalClock(offset: .zero))
        #expect(page.lines.map { $0.map(\.text).joined() }.contains(["     at Shop.Pay()", "      at Shop.Main()"]))
    }

    @Test("brokers and queues whose names look alike as file names still get copies of their own")
    func separateCopies() {
        let log = ActionLog(file: URL(filePath: "/state/actions.jsonl"))
        let brokers = ["тест", "прод", "a b", "a-b", "http://mq:1", "http://mq/1"]
        #expect(
            Set(brokers.map(log.copies(of:))).count == brokers.count && log.copies(of: "prod") == "/state/copies/prod")
        let queues = [("/", "a b"), ("/", "a-b"), ("eu", "a-b")].map { QueueID(vhost: $0, name: $1) }
        #expect(Set(queues.map { $0.fileName(at: Date(timeIntervalSince1970: 0)) }).count == queues.count)
    }

    @Test("the question about many queues lists each with its vhost, page by page, and offers a copy of each")
    func bulkWithCopies() async throws {
        let queues = (10..<50).map { number in
            var queue = Fixture.queue("q\(number)", "classic", ready: 1, unacked: 0, rates: (0, 0, 0), consumers: 0)
            queue.vhost = number < 30 ? "eu" : "us"
            return queue
        }
        var state = try Fixture.console(monitor: Fixture.monitor(queues: queues))
        state.settings.actionLog = ActionLog(file: URL(filePath: "/state/actions.jsonl"))
        await state.plan(state.press(["*", "p"]), with: queues)
        var unseen = queues.map { "\($0.name) in vhost \($0.vhost)" }
        for _ in 0..<4 {
            unseen.removeAll(where: state.shows)
            _ = state.press([.pageDown])
        }
        #expect(unseen == [])
        let reading = state.press([.up, " "])
        #expect(state.press(["y"]).performed == nil, "the queues are read first")
        _ = state.answer(reading)
        guard case .file(let path)? = state.press(["y"]).order?.target else { throw EndpointError.malformed("no copy") }
        #expect(path.hasPrefix("\(state.newCopiesDirectory ?? "")/q10-") && state.bulkRun?.total == 40)
    }

    @Test("without AMQP the messages are only viewed, and the panel says that headers may differ")
    func throughManagement() throws {
        var state = try Given.browser(0)
        let fetched = FetchedMessage(
            exchange: "", routingKey: "invoices", redelivered: true, payload: Array("ab€".utf8.dropLast()),
            payloadBytes: 100_000,
            properties: ["content_type": "text/plain", "headers": ["tenant": 7]])
        let news = ReadNews.fetched(
            try #require(state.feed).ticket, [ReadMessage(fetched, receivedAt: 0)], reason: "no route")
        _ = state.update(.read(news), at: state.now)
        #expect(state.shows("headers may differ") && state.shows("view only"))
        for action in [Action.moveMessages, .dropMessages, .saveMessages, .editMessage] {
            #expect(state.refusal(of: action) == "without AMQP the messages can only be viewed")
        }
        _ = state.press([.enter])
        #expect(
            state.shows("tenant  7  int64") && state.lines.contains { $0.split(separator: " ") == ["ab"] }
                && state.shows("100,000 bytes"))
    }

    @Test("an edited body is published after a form; a cancelled form keeps the text for the next edit")
    func edit() throws {
        var state = try Given.browser()
        let new = Array("{\n  \"id\": 1\n}".utf8)
        _ = state.press(["e"]) + state.update(.edited(.success(new + [10])), at: state.now + .seconds(600))
        #expect(state.feed?.isHolding == true && state.press([.escape, "e"]) == [.edit(new, isJSON: true)])
        _ = state.update(.edited(.success(new)), at: state.now)
        let order = try #require(state.submit(after: []).order)
        #expect(order.body == new && order.target == .origin && order.listed.map(\.tag) == [1])
    }

    @Test(
        "gzip and deflate are unpacked, with or without zlib's frame, and only up to a limit",
        arguments: [
            ("H4sIAAAAAAACA6tWSlSyMqwFAK+sG1YHAAAA", nil, "gzip"), ("eJyrVkpUsjKsBQAIKgIJ", "deflate", "deflate"),
            ("q1ZKVLIyrAUA", "deflate", "deflate"), ("eJyrVkpUsjKsBQAIKgIJ", nil, nil), ("H4sIAAAA", nil, nil),
        ] as [(String, String?, String?)])
    func unpacking(base64: String, named: String?, encoding: String?) throws {
        var message = ReadMessage(
            exchange: "", key: [], body: Array(try #require(Data(base64Encoded: base64))), receivedAt: 0)
        message.properties.contentEncoding = named
        let body = ShownBody(message)
        #expect(body.encoding == encoding)
        if encoding != nil { #expect(body.text == #"{"a":1}"#) }
        // 100,000 zeros.
        let zeros = "H4sIAAAAAAACA+3BMQEAAADCoPVPbQ0Po" + String(repeating: "A", count: 128) + "IBXA32VEdSghgEA"
        message.body = Array(try #require(Data(base64Encoded: zeros)))
        #expect(ShownBody(message).isCut && ShownBody(message).bytes.count == UnpackedBody.limit)
    }

    @Test(
        "a dead letter that has died twice is named by its consumer's failure, and a header may have the name of a condition"
    )
    func twoDeaths() throws {
        var message = Given.deadLetter(0)
        let deaths: [FieldTable] = [
            ["reason": .string("expired"), "queue": .string("retry")],
            ["reason": .string("rejected"), "queue": .string("orders")],
        ]
        message.properties.headers = ["x-death": .array(deaths.map(FieldValue.table)), "reason": .string("timeout")]
        #expect(Grouping.cause.label(of: message) == "rejected from orders")
        #expect(try MessageSelection(parsing: "header.reason=timeout reason=rejected origin=orders").matches(message))
        let entry = MessageLog.Entry(number: 1, message, group: "")
        #expect(Grouping.all(for: [entry]).last?.label(of: message) == "timeout")
    }

    @Test("a text is shown as it was sent, with its blanks and long lines")
    func text() {
        let source = MessagePage.Source(number: 0, width: 10, format: .text)
        let page = MessagePage(
            Given.message(0, body: "{\n    \"a\": 1\n\nabcdefghijklmno"), source, clock: LocalClock(offset: .zero))
        #expect(page.lines.map { $0.map(\.text).joined() }.contains(["{", "    \"a\": 1", "", "abcdefghij", "klmno"]))
    }

    @Test("a purge with a copy says its size and place, needs no typed name, sends no purge, and u restores it")
    func purgeWithCopy() async throws {
        var queue = Fixture.queue("invoices", "quorum", ready: 20_000, unacked: 0, rates: (0, 0, 0), consumers: 0)
        queue.messageBytesReady = 20_000_000
        var state = try Fixture.console(columns: 120, rows: 40, monitor: Fixture.monitor(queues: [queue]))
        state.settings.actionLog = ActionLog(file: URL(filePath: "/state/actions.jsonl"))
        _ = await state.plan(state.press(["p"]), with: [queue])
        let switching = state.press([.up, " "])
        #expect(state.press(["y"]).performed == nil, "the queue is read again first")
        _ = await state.plan(switching, with: [queue])
        #expect(
            state.prose.contains(
                "will be saved to a copy, about 23M plus their headers: \(state.newCopiesDirectory ?? "")/invoices-"))
        let effects = state.press(["y"])
        let consoleOrder = try #require(effects.performed)
        let order = try #require(effects.order)
        guard case .file(let path) = order.target else { throw EndpointError.malformed("\(order.target)") }
        var tally = MoveTally()
        tally.moved = 20_000
        _ = state.update(.performed(consoleOrder, .success(.moved(tally, by: order))), at: state.now)
        #expect(state.status?.text == "purge invoices: 20,000 messages saved and removed; u brings them back")
        for nextLine in [12_001, nil] {
            _ = await state.plan(state.press(["u"]), with: [queue])
            let undoing = state.press(["y"])
            let restore = try #require(undoing.order)
            #expect(
                restore.source
                    == .file(RestoreFile(path: path, notes: "/state/restores", savedVhost: "/", savedQueue: "invoices"))
            )
            tally.nextLine = nextLine
            _ = state.update(
                .performed(try #require(undoing.performed), .success(.moved(tally, by: restore))), at: state.now)
            #expect(state.undoable.isEmpty == (nextLine == nil) && state[QueuesPanel.self].move == nil)
        }
    }

    @Test("the publish form takes a body of several lines, typed or pasted, and remembers the last ones")
    func publishing() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        func send() -> String? {
            let reading = state.press([.enter])
            return (state.answer(reading).performed?.request as? OutgoingMessage).map {
                String(decoding: $0.payload, as: UTF8.self)
            }
        }
        _ = state.press(["P", .tab, "a", .control("n"), "b", .up, "c"])
        #expect(send() == "ac\nb")
        _ = state.press(["P", .tab]) + state.update(.paste("{\r\t1\r\n}\u{1B}"), at: state.now)
        #expect(send() == "{\n\t1\n}")
        _ = state.press(["P", .tab, .control("p"), .control("p")])
        #expect(send() == "ac\nb")
    }
}
