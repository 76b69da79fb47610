import Foundation
import Testing
import WarrenAMQP
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// A console that tails the exchange `orders`, or shows the stream `events`.
enum TailFixture {
    static let orders = ObjectID(vhost: "/", name: "orders")
    static let events = QueueID(vhost: "/", name: "events")
    static let status = TailStatus(
        plan: TailPlan(bindings: Set(["*.eu.#", "*.us.#"].map { .init(exchange: "orders", key: $0) })))

    static func message(_ number: Int, body: String? = nil, offset: Int? = nil) -> ReadMessage {
        var message = ReadMessage(
            exchange: "orders", key: Array((number.isMultiple(of: 2) ? "order.eu" : "order.us").utf8),
            body: Array((body ?? #"{"id":\#(number),"total":19.90,"items":[]}"#).utf8),
            receivedAt: 1_798_260_000_000 + number * 250)
        message.properties = BasicProperties(
            contentType: "application/json", headers: ["x-tenant": .int32(Int32(number % 3))])
        message.offset = offset
        return message
    }

    /// A running tail that has received some messages.
    static func tail(_ count: Int = 5, size: Size = Size(columns: 80, rows: 24)) throws -> ConsoleState {
        var state = try Fixture.console(columns: size.columns, rows: size.rows, monitor: monitor(), panel: .exchanges)
        _ = state.press(":tail orders".map(Key.character) + [.enter, .enter])
        state.status = nil
        try state.arrive((0..<count).map { message($0) })
        return state
    }

    /// Of each six, three were rejected, two have expired, and one went over a limit.
    static func deadLetter(_ number: Int) -> ReadMessage {
        var message = message(number)
        let (reason, queue) = [("rejected", "orders.eu"), ("expired", "mail"), ("maxlen", "audit")][
            [0, 1, 0, 1, 0, 2][number % 6]]
        let death: FieldTable = [
            "count": .int64(reason == "rejected" ? 3 : 1), "exchange": .string("orders"), "queue": .string(queue),
            "reason": .string(reason),
            "routing-keys": .array([.string(message.routingKey)]), "time": .timestamp(UInt64(1_798_259_400 + number)),
        ]
        message.properties.headers?["error"] = reason == "rejected" ? .string("card declined") : nil
        message.properties.headers?["x-death"] = .array([.table(death)])
        message.exchange = "dlx"
        message.tag = UInt64(number + 1)
        return message
    }

    /// The browser on a queue, which holds some dead letters.
    static func browser(_ count: Int = 12, of queue: String = "invoices", size: Size = Size(columns: 80, rows: 24))
        throws -> ConsoleState
    {
        var monitor = try monitor()
        monitor.wallClock = 1_798_259_940
        monitor.queues.value?.items[0].name = queue
        var state = try Fixture.console(columns: size.columns, rows: size.rows, monitor: monitor)
        let reading = state.press(["m", .enter])
        _ = state.answer(reading)
        try state.hold((0..<count).map(deadLetter))
        return state
    }

    /// The answers are RabbitMQ 4.3.6's, trimmed.
    static func monitor() throws -> MonitorState {
        func decode<Value: Decodable>(_ json: String) throws -> Value {
            try JSONDecoder().decode(Value.self, from: Data(json.utf8))
        }
        let client = """
            "connection_details": {"name": "10.0.4.9:41450 -> 10.0.0.1:5552", "peer_host": "10.0.4.9",
            "peer_port": 41450, "user": "guest"}, "queue": {"name": "events", "vhost": "/"}
            """
        var stream: StreamInfo = try decode(
            """
            {"arguments": {"x-max-age": "7D", "x-queue-type": "stream"}, "consumers": 2, "leader": "rabbit@mq-1",
            "members": ["rabbit@mq-1", "rabbit@mq-2"], "online": ["rabbit@mq-1"], "messages": 30, "name": "events",
            "segments": 1, "state": "running", "type": "stream", "vhost": "/"}
            """)
        stream.readers = try decode(
            #"[{\#(client), "credits": 0, "offset": 101, "offset_lag": 28, "properties": {"name": "billing"}}]"#)
        stream.publishers = try decode(
            #"[{\#(client), "confirmed": 29, "errored": 1, "published": 30, "reference": "importer"}]"#)
        return Fixture.objects {
            $0[.streams] = Sample(value: [stream], sampledAt: .seconds(60))
            $0.queues.value?.items.append(stream.queue)
        }
    }

    /// The screens for the goldens.
    static func screens(_ size: Size) throws -> [(String, ConsoleState)] {
        var list = try tail(size: size)
        var message = try tail(size: size)
        _ = list.press(["k"]) + message.press([.enter])
        var stream = try Fixture.console(columns: size.columns, rows: size.rows, monitor: monitor(), panel: .streams)
        _ = stream.press([.enter]) + stream.update(.read(.firstOffset(events, .success(100))), at: stream.now)
        var browser = try browser(size: size)
        _ = browser.press([.tab])
        return [("browser", browser), ("tail", list), ("tailed message", message), ("stream", stream)]
    }
}

extension ConsoleState {
    /// Passes messages to the running reading.
    @discardableResult
    mutating func arrive(_ messages: [ReadMessage], _ status: TailStatus = TailFixture.status) throws -> [Effect] {
        let feed = try #require(feed)
        return update(.read(.arrived(feed.ticket, messages, feed.isTail ? status : nil)), at: now)
    }

    /// Lets the reading of a queue get these messages, and end.
    @discardableResult
    mutating func hold(_ messages: [ReadMessage]) throws -> [Effect] {
        try arrive(messages)
        var hold = HoldStatus()
        hold.held = messages.count
        hold.isReading = false
        return update(.read(.holds(try #require(feed).ticket, hold)), at: now)
    }

    /// Whether a line of the screen contains a text.
    func shows(_ text: String) -> Bool { lines.contains { $0.contains(text) } }

    /// The text of the open dialog as one line, however it is wrapped.
    var dialogText: String {
        let rows = lines.map(Array.init)
        guard let buttons = rows.lastIndex(where: { String($0).contains(" Cancel ") }),
            let cancel = rows[buttons].firstRange(of: " Cancel "),
            let left = rows[buttons][..<cancel.lowerBound].lastIndex(of: "│"),
            let right = rows[buttons][cancel.upperBound...].firstIndex(of: "│")
        else { return "" }
        let inside = rows[..<buttons].reversed().prefix { $0.count > right && $0[left] == "│" }.reversed()
        return inside.flatMap { String($0[left + 1..<right]).split(separator: " ") }.joined(separator: " ")
    }
}

extension ActionCheck {
    mutating func checkBrowsing() throws {
        state = try TailFixture.browser()
        state.settings.actionLog = ActionLog(file: URL(filePath: "/state/actions.jsonl"))
        _ = state.update(.tick, at: state.now)
        let effects = press(after: action == .copies ? ["2"] : [])
        let body = TailFixture.message(0).body
        switch action {
        case .switchToGroups: #expect(state.feed?.targetEntries.count == 6)
        case .groupBy:
            #expect(
                (state.dialog as? ChoiceMenu)?.choices.map(\.text) == [
                    "cause", "reason", "origin", "key", "exchange", "content_type", "body.id", "body.total", "error",
                    "x-tenant",
                ])
        case .markMessage, .markMessages: #expect(state.shows(action == .markMessage ? " 1 marked " : " 12 marked "))
        case .moveMessages, .saveMessages: #expect(state.form?.verb == (action == .moveMessages ? "Start" : "Save"))
        case .dropMessages: #expect(state.shows("Drop from queue?"))
        case .editMessage: #expect(effects == [.edit(body, isJSON: true)])
        case .copyBody: #expect(effects == [.copy(String(decoding: body, as: UTF8.self))])
        default:
            #expect(
                effects == [
                    .request(
                        AnyRequest(
                            base: ListCopies(folder: state.newCopiesDirectory ?? "", notes: "/state/restores")))
                ])
        }
    }

    mutating func checkReading() throws {
        state = try TailFixture.tail()
        switch action {
        case .tail:
            _ = press(after: ["3", "G"])
            #expect(state.form?.title == "Tail \(state.targetExchange?.name ?? "")")
        case .tailQueue:
            _ = press(after: ["2"])
            #expect(state.form?.title == "Tail invoices")
        case .readStream:
            _ = press(after: ":streams".map(Key.character) + [.enter])
            #expect(state.form?.title == "Browse the stream events")
        case .filterMessages, .changeReading:
            _ = press()
            #expect(action == .changeReading ? state.form?.title == "Tail orders" : state.dialog is MessageFilterPrompt)
        case .bodyFormat:
            _ = press(after: [.enter])
            #expect(state.shows("JSON [text] hex"))
        case .previousMessage, .nextMessage:
            _ = press(after: ["k", .enter])
            #expect(state.shows(action == .nextMessage ? #""id": 4"# : #""id": 2"#))
        default: #expect(press(after: ["S"]).contains { if case .perform = $0 { true } else { false } })
        }
    }
}
