import Foundation
import Testing
import WarrenAMQP
import WarrenAMQPClient
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementClient
import WarrenManagementModel
import WarrenMessages
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenAdminPanels
@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

/// An operator at a console, whose keys are counted. Names, passwords and search words are not.
private final class Operator {
    let broker: TestBroker
    let console: HeadlessConsole
    let connection: ClientConnection
    let channel: ClientChannel
    private(set) var keys = 0

    init() async throws {
        broker = try await TestBroker.warren()
        let uri = try AMQPURI(broker.uri)
        connection = try await ClientConnection.open(uri, heartbeatSeconds: 0)
        channel = try await connection.openChannel()
        console = try HeadlessConsole(try #require(broker.managementURL), mover: MessageMover { () in [uri] })
    }

    /// Presses keys. A dialog confirms nothing in its first moments.
    func press(_ pressed: Key...) async throws {
        for key in pressed {
            if key == .enter || key == "y", console.state.dialog != nil { try await Task.sleep(for: .confirmDelay) }
            keys += 1
            await console.press([key])
        }
    }

    /// A confirmation ignores typed text in its first moments too.
    func type(_ text: String) async throws {
        if console.state.dialog is ConfirmDialog { try await Task.sleep(for: .confirmDelay) }
        await console.press(text.map(Key.character))
    }

    func sees(_ text: String) async throws {
        try await console.wait(for: "“\(text)”") { $0.render().text.contains(text) }
    }

    /// Opens a panel, and filters its list down to one object.
    func select(_ name: String, in panel: Key) async throws {
        try await press(panel)
        try await console.wait(for: "\(name) in the list") { $0.list.loaded.contains { $0.ref.id.name == name } }
        try await press("/")
        try await type("name=" + name)
        try await press(.enter)
        try await console.wait(for: "\(name) to be selected") { $0.list.selection?.id.name == name }
    }

    func ready(_ queue: String) async throws -> Int {
        guard case .queueDeclareOK(let answer) = try await channel.call(QueueDeclare(queue: queue, passive: true))
        else { return -1 }
        return Int(answer.messageCount)
    }

    static func does(_ job: (Operator) async throws -> Void) async throws {
        let user = try await Operator()
        let failure: (any Error)?
        do {
            try await job(user)
            failure = nil
        } catch { failure = error }
        await user.console.close()
        await user.connection.abort()
        user.broker.stop()
        if let failure { throw failure }
    }

    /// `orders` routes to `billing` through `eu`, and the rest to `lost`. Failures of `billing` go to `billing.dlq`.
    func declareShop() async throws {
        try await channel.call(all: [
            ExchangeDeclare(exchange: "orders", type: "topic", arguments: ["alternate-exchange": .string("rest")]),
            ExchangeDeclare(exchange: "eu", type: "fanout"), ExchangeDeclare(exchange: "rest", type: "fanout"),
        ])
        let failures: FieldTable = [
            "x-dead-letter-exchange": .string(""), "x-dead-letter-routing-key": .string("billing.dlq"),
        ]
        try await channel.call(all: [
            QueueDeclare(queue: "billing", durable: true, arguments: failures),
            QueueDeclare(queue: "billing.dlq", durable: true),
            QueueDeclare(queue: "lost", durable: true),
        ])
        try await channel.call(ExchangeBind(destination: "eu", source: "orders", routingKey: "*.eu"))
        try await channel.call(all: [
            QueueBind(queue: "billing", exchange: "eu"), QueueBind(queue: "lost", exchange: "rest"),
        ])
    }
}

@Suite("everyday jobs, key by key", .integration, .ownThread)
struct EverydayJobsTests {
    @Test("where a message with a key goes: 4 keys, and nothing is published")
    func route() async throws {
        try await Operator.does { user in
            try await user.declareShop()
            try await user.select("orders", in: "3")
            try await user.press("Y")
            try await user.type("new.eu")
            try await user.sees("The message reaches 1 queue: billing.")
            try await user.type("rope")
            try await user.sees("The message reaches 1 queue: lost.")
            #expect(user.keys == 4)
            #expect(try await user.ready("billing") + user.ready("lost") == 0)
        }
    }

    @Test("who feeds a queue, and where its failures go: 5 keys")
    func path() async throws {
        try await Operator.does { user in
            try await user.declareShop()
            try await user.channel.call(BasicConsume(queue: "billing"))
            try await user.select("billing", in: "2")
            try await user.press(.enter, .backTab)
            for line in ["← exchange eu", "← exchange orders  *.eu", "→ consumer", "→ dead letters go to billing.dlq"] {
                try await user.sees(line)
            }
            #expect(user.keys == 5)
        }
    }

    @Test("a quorum work queue with a dead-letter queue: 7 keys in one form, which lists what it creates")
    func declare() async throws {
        try await Operator.does { user in
            try await user.console.wait(for: "the broker") { $0.monitor.capabilities != nil }
            try await user.press("c")
            try await user.type("jobs")
            try await user.press(.tab, .tab, " ", .tab, " ")
            try await user.sees("Creates jobs.dlq")
            try await user.press(.enter)
            let queue = try await user.console.endpoint.queue(vhost: "/", name: "jobs")
            #expect(queue.type == .quorum && queue.arguments["x-dead-letter-routing-key"] == "jobs.dlq")
            #expect(try await user.ready("jobs.dlq") == 0)
            #expect(user.keys == 7)
        }
    }

    @Test("a user who can only watch: 4 keys after the command that opens the users")
    func watcher() async throws {
        try await Operator.does { user in
            try await user.console.wait(for: "the broker") { $0.monitor.capabilities != nil }
            await user.console.run("users")
            try await user.sees("guest")
            try await user.press("W")
            for (text, key) in [("viewer", Key.tab), ("secret", .tab), ("secret", .enter)] {
                try await user.type(text)
                try await user.press(key)
            }
            let viewer = try await ListedUser.read(user.console.endpoint, user: "viewer")
            #expect(viewer.tags == ["monitoring"])
            #expect(viewer.permissions.map { [$0.configure, $0.write, $0.read] } == [["^$", "^$", "^$"]])
            #expect(user.keys == 4)
        }
    }

    @Test("one order among more dead letters than may be held: 11 keys to find it, restore it, and restore the rest")
    func needle() async throws {
        let count =
            ProcessInfo.processInfo.environment["WARREN_DEAD_LETTERS"].flatMap(Int.init) ?? HoldStatus.maxMessages + 500
        try await Operator.does { user in
            try await user.declareShop()
            let template = PublishTemplate(exchange: "", routingKey: "billing.dlq", mandatory: false)
            user.channel.onLoop { channel in
                for number in 1...count {
                    Array("order-\(number);".utf8).withUnsafeBytes { channel.publish(template, body: $0) }
                }
            }
            try await eventually("the dead letters") { try await user.ready("billing.dlq") == count ? true : nil }
            try await user.select("billing.dlq", in: "2")
            let before = user.keys
            try await user.press("m", .enter)
            try await user.sees("X moves the whole queue")
            try await user.press("X")
            try await user.sees("Remove all \(count.grouped) messages")
            try await user.type("billing.dlq")
            try await user.press(.enter)
            try await user.sees("\(count.grouped) messages exist only in billing.dlq-")
            #expect(try await user.ready("billing.dlq") == 0)

            try await user.press("/")
            try await user.type("order-\(count - 7);")
            try await user.press(.enter)
            try await user.sees("whole file")
            #expect(user.console.state.feed?.log.rows.map(\.message.offset) == [count - 7])
            try await user.press("M", .enter)
            try await user.sees("\((count - 1).grouped) messages exist only in")
            #expect(try await user.ready("billing.dlq") == 1)

            try await user.press(.escape, "A", "y")
            try await user.console.wait(for: "the end of the reminder") { $0.activityLine == nil }
            #expect(try await user.ready("billing.dlq") == count)
            #expect(user.keys - before == 11)
        }
    }

    @Test("a queue with a consumer is not emptied into a file")
    func consumed() async throws {
        try await Operator.does { user in
            try await user.declareShop()
            try await user.channel.call(BasicQos(prefetchCount: 1))
            try await user.channel.call(BasicConsume(queue: "lost"))
            let template = PublishTemplate(exchange: "", routingKey: "lost", mandatory: false)
            user.channel.onLoop { channel in
                for _ in 0..<200 { [UInt8]([1]).withUnsafeBytes { channel.publish(template, body: $0) } }
            }
            try await user.select("lost", in: "2")
            try await user.console.wait(for: "its consumer") { $0.knownQueue?.consumers == 1 }
            try await user.press("m", .enter)
            try await user.sees("X moves the whole queue")
            try await user.press("X")
            try await user.sees("lost has 1 consumer; stop it first")
        }
    }

    @Test("two marked queues become quorum queues, and keep their messages")
    func convertMarked() async throws {
        try await Operator.does { user in
            let names = ["invoices", "orders"]
            try await user.channel.call(all: names.map { QueueDeclare(queue: $0, durable: true) })
            user.channel.onLoop { channel in
                for name in names {
                    let template = PublishTemplate(exchange: "", routingKey: name, mandatory: false)
                    [UInt8]([1]).withUnsafeBytes { channel.publish(template, body: $0) }
                }
            }
            try await user.press("2")
            try await user.console.wait(for: "both queues") { $0.list.rows.count == 2 }
            try await user.press(" ", " ", "Q")
            try await user.sees("Convert 2 queues?")
            try await user.console.wait(for: "the plans") { ($0.dialog as? ConfirmDialog)?.canConfirm == true }
            try await user.press("y")
            for name in names {
                try await user.console.wait(for: "\(name) to be converted") { state in
                    let queues = state.list.rows.compactMap(\.queue).filter { $0.name.contains(name) }
                    return queues.map(\.type) == [.quorum] && queues.first?.name == name && queues.first?.messages == 1
                }
            }
        }
    }

    @Test("a list in a pipe has every row, with whole names")
    func pipe() async throws {
        try await Operator.does { user in
            let names = (100..<170).map {
                "notifications.customer-webhook-outbound.retry.after-a-very-long-pause.\($0)"
            }
            try await user.channel.call(all: names.map { QueueDeclare(queue: $0, durable: true) })
            let address = try #require(user.broker.managementURL)
            let lines = try Command.run([Repository.warren, "snapshot", address, "--vhost", "/", "--panel", "queues"])
                .output.split(separator: "\n")
            #expect(lines.dropFirst().map { String($0.prefix { $0 != " " }) }.sorted() == names)
        }
    }
}
