import Foundation
import Testing
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMessagesModel
import WarrenTerminal
import WarrenTopology

@testable import WarrenChanges
@testable import WarrenClusterPanels
@testable import WarrenConsoleApp
@testable import WarrenPanelKit
@testable import WarrenQueuePanels

@Suite("Moving messages from the console")
struct MovingMessagesTests {
    private static let invoices = QueueID(vhost: "/", name: "invoices")

    private func type(_ text: String, _ state: inout ConsoleState) -> [Effect] {
        state.press(text.map { .character($0) })
    }

    @Test("a form says where messages go, how many, and which ones")
    func form() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        _ = state.press(["M"])
        _ = type("attic", &state)
        // The first digit replaces "all".
        _ = state.press([.tab, .tab])
        _ = type("120", &state)
        _ = state.press([.tab])
        _ = type("reason=expired age>2h", &state)
        let order = MoveOrder(
            from: Self.invoices, to: .queue("attic"), count: 120,
            selection: try MessageSelection(parsing: "reason=expired age>2h"))
        let reading = state.press([.enter])
        #expect(state.answer(reading).first == .perform(.move(order)))
    }

    @Test("what cannot be moved is said in the form, and nothing is sent")
    func problems() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        for (to, only, problem) in [
            ("", "", "enter the target queue"), ("invoices", "", "the target must be another queue"),
            ("attic", "age>2", "the age must be a number with s, m, h or d, such as age>2h"),
            ("attic", "reason=bad", "the reason must be one of rejected, expired, maxlen, delivery_limit, failed"),
        ] {
            _ = state.press(["M"])
            _ = type(to, &state)
            _ = state.press([.tab, .tab, .tab])
            _ = type(only, &state)
            #expect(state.press([.enter]).isEmpty)
            guard let form = state.dialog as? Form else { throw Problem.noForm }
            #expect(form.problem?.text == problem)
            _ = state.press([.escape])
        }
    }

    private enum Problem: Error { case noForm }

    @Test("a move goes on while the person looks elsewhere, one at a time, and its progress stays in sight")
    func background() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        let order = MoveOrder(from: Self.invoices, to: .queue("attic"), count: 9_000)
        #expect(state.send(.move(order)) == [.perform(.move(order))])
        var tally = MoveTally()
        tally.moved = 4_500
        _ = state.update(.moving(tally), at: state.now + .seconds(3))
        for key: Key in ["3", "6", "2"] {
            _ = state.press([key])
            #expect(state.render().text.contains("─ moving invoices → attic: 4,500 of 9,000, "))
        }
        _ = state.update(.trouble(String(repeating: "a long text of trouble ", count: 8)), at: state.now)
        #expect(state.lines.contains { $0.contains("─ moving invoices → attic") }, "words of several lines leave it")
        #expect(state.send(.move(order)).isEmpty)
        #expect(state.status?.text == "move: a move from invoices is still running; S stops it")

        #expect(state.press(["S"]) == [.stop(.move)])
        tally.moved = 5_000
        tally.staying[.foreignUser] = 3
        tally.unsure = 40
        tally.problem = "the broker closed the connection"
        _ = state.update(.performed(.move(order), .success(.moved(tally, by: order))), at: state.now)
        #expect(state[QueuesPanel.self].move == nil)
        #expect(
            state.status
                == StatusMessage(
                    outcome: .failed,
                    text: "move from invoices to attic: 5,000 messages moved; "
                        + "3 stay: their user-id belongs to another user (needs the impersonator tag); "
                        + "up to 40 may be duplicated; the broker closed the connection; stopped"))
    }

    @Test("a move of no message is a warning with the reason")
    func nothing() throws {
        var state = try Fixture.console(monitor: Fixture.objects())
        var tally = MoveTally()
        let order = MoveOrder(from: Self.invoices, to: .origin)
        for reason in [
            "the queue has no ready messages", "7 stay: their headers do not identify a single existing origin queue",
        ] {
            _ = state.update(.performed(.move(order), .success(.moved(tally, by: order))), at: state.now)
            #expect(
                state.status?.outcome == .warning && state.status?.text.hasSuffix("0 messages moved; \(reason)") == true
            )
            tally.staying[.noOrigin] = 7
        }
    }

    @Test("nothing is moved into a stream, which would drop headers, nor under a name that AMQP takes for another")
    func refusedTargets() async throws {
        var endpoint = FixtureEndpoint()
        endpoint.queueList += [("attic", "classic"), ("journal", "stream"), ("attic\n", "classic")].map { name, type in
            var queue = QueueInfo(vhost: "/", name: name)
            queue.type = QueueType(rawValue: type)
            return queue
        }
        func plan(to queue: String) async throws(EndpointError) -> MovePlan {
            try await MovePlan.read(MoveOrder(from: Self.invoices, to: .queue(queue), count: 1), at: endpoint)
        }
        #expect(try await plan(to: "attic").targetQueue?.queue.name == "attic")
        let reasons = [
            "journal": "journal is a stream and drops headers that are lists or tables",
            "attic\n": "RabbitMQ drops line breaks from a name, and would use another object",
            "gone": "queue 'gone' in vhost '/' does not exist, or is not visible to this user",
        ]
        for (queue, reason) in reasons {
            await #expect(throws: EndpointError.notBegun("the move", reason: reason)) { try await plan(to: queue) }
        }
    }

    @Test("the form names the AMQP address")
    func address() throws {
        var settings = try Fixture.console(monitor: Fixture.objects()).settings
        settings.amqpAddress = { _, _ in "mq.example:5672" }
        var state = ConsoleState(
            settings: settings, monitor: Fixture.objects(), size: Size(columns: 80, rows: 24), panel: .queues)
        _ = state.update(.monitor(Fixture.objects()), at: state.now)
        _ = state.press(["M"])
        #expect(state.render().text.contains("over AMQP at mq.example:5672"))
    }

    @Test("a queue that no URL can address can be moved from, but not purged or deleted")
    func dotQueue() throws {
        let queue = Fixture.queue(".", "classic", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
        let broker = EndpointCapabilities(product: .rabbitMQ, version: "4.3.6")
        let state = try Fixture.console(monitor: Fixture.monitor(queues: [queue], capabilities: broker))
        for action in [Action.purgeQueue, .deleteQueue] {
            #expect(state.refusal(of: action) == "a URL cannot contain the name '.'")
        }
        #expect(state.refusal(of: .move) == nil)
    }

    @Test("a move that has ended does not hide an interrupted move of the same console on another broker")
    func interruptedBesideAnother() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let log = ActionLog(file: folder.appending(path: "actions.jsonl"))
        let move = ConsoleOrder.move(MoveOrder(from: Self.invoices, to: .queue("attic"), count: 5))
        let interrupted = ActionRecord(move.order, endpoint: "here", time: Date(timeIntervalSince1970: 0))
        var finished = ActionRecord(move.order, endpoint: "there", time: Date(timeIntervalSince1970: 1))
        try log.append(interrupted)
        try log.append(finished)
        finished.outcome = .accepted
        try log.append(finished)
        #expect(try log.claimInterruptedMoves() == [interrupted])
    }

    @Test("a move whose process was killed is told of once, with the messages that are at both places")
    func interrupted() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let log = ActionLog(file: folder.appending(path: "actions.jsonl"))
        #expect(try log.claimInterruptedMoves().isEmpty)
        let move = ConsoleOrder.move(MoveOrder(from: Self.invoices, to: .queue("attic"), count: 5))
        var record = ActionRecord(move.order, endpoint: "here", time: Date(timeIntervalSince1970: 0))
        // This process is alive, so its move may still run.
        record.process = getppid()
        try log.append(record)
        #expect(try log.claimInterruptedMoves().isEmpty)
        // No process has this number: Linux gives at most 2^22 (proc(5), pid_max).
        record.process = Int32.max
        try log.append(record)
        let found = try log.claimInterruptedMoves()
        #expect(found == [record])
        #expect(try log.claimInterruptedMoves().isEmpty)
        // In a container the next console can get the process number of the killed one.
        record.process = getpid()
        try log.append(record)
        #expect(try log.claimInterruptedMoves() == [record])
        var state = try Fixture.console(monitor: Fixture.objects())
        _ = state.update(.interrupted([record]), at: state.now)
        #expect(
            state.status?.text
                == "move from invoices to attic was interrupted: up to 1,000 messages may be duplicated, at here")
    }
}
