import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenAdminPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// Changes on a cluster without a majority, and changes that get no answer.
struct ChangesWithoutMajorityTests {
    private static let timeout = EndpointError.timedOut("http://mq.example:15672", after: .seconds(20))

    /// Three nodes of which the last ones are down. The first node has the classic queue, all have the quorum queue.
    private func cluster(
        down: Int, _ product: EndpointCapabilities.Product = .rabbitMQ, _ version: String = "4.3.6"
    ) -> MonitorState {
        let classic = Fixture.queue("mail", "classic", ready: 9, unacked: 0, rates: (0, 0, 0), consumers: 0)
        var quorum = Fixture.queue("orders", "quorum", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
        quorum.members = Fixture.nodes.map(\.name)
        return Fixture.monitor(
            { monitor in for place in (3 - down)..<3 { monitor.nodes.value?[place].running = false } },
            queues: [classic, quorum],
            capabilities: EndpointCapabilities(product: product, version: version, hasPolicies: true))
    }

    /// Deletes the classic queue, and lets the request time out.
    private func unanswered() throws -> (ConsoleState, ConsoleOrder) {
        var state = try Fixture.console(monitor: cluster(down: 0))
        let asked = state.press([.control("d")])
        _ = state.answer(asked)
        let consoleOrder = ConsoleOrder.deleteQueue(QueueID(vhost: "/", name: "mail"), ifEmpty: false, ifUnused: false)
        #expect(state.press([.tab, .enter]).contains(.perform(consoleOrder)))
        let effects = state.update(.performed(consoleOrder, .failure(Self.timeout)), at: state.now)
        #expect(effects.contains(.verify(consoleOrder)))
        return (state, consoleOrder)
    }

    @Test("without a majority, changes of definitions and of quorum queues are refused; a classic queue can be purged")
    func refused() throws {
        var state = try Fixture.console(monitor: cluster(down: 2))
        for action in [Action.declareQueue, .deleteQueue, .bind, .setPolicy, .addUser, .deleteVhost] {
            #expect(
                state.refusalInAnyPanel(of: action) == "the cluster has no majority: 1 of 3 nodes serving, 2 needed")
        }
        for action in [Action.purgeQueue, .browse, .publish] { #expect(state.refusal(of: action) == nil) }
        _ = state.press(["j"])
        for action in [Action.purgeQueue, .browse, .publish] {
            #expect(state.refusal(of: action)?.contains("most members are unreachable") == true)
        }
    }

    @Test("two of three nodes are enough, Mnesia needs no majority, and a Warren without one serves nothing")
    func others() throws {
        #expect(try Fixture.console(monitor: cluster(down: 1)).refusal(of: .deleteQueue) == nil)
        #expect(try Fixture.console(monitor: cluster(down: 2, .rabbitMQ, "3.10.8")).refusal(of: .deleteQueue) == nil)
        #expect(try Fixture.console(monitor: cluster(down: 2, .warren)).refusal(of: .purgeQueue) != nil)
    }

    @Test("a majority that is lost under an open dialog stops the change")
    func lostMeanwhile() throws {
        var state = try Fixture.console(monitor: cluster(down: 0))
        let asked = state.press([.control("d")])
        _ = state.answer(asked) + state.update(.monitor(cluster(down: 2)), at: state.now)
        #expect(!state.press([.tab, .enter]).contains { if case .perform = $0 { true } else { false } })
        #expect(state.status?.text.contains("no majority") == true)
    }

    @Test("an unknown result stays on every panel until the broker shows the change, and never says to try again")
    func staysUntilDone() throws {
        var (state, consoleOrder) = try unanswered()
        #expect(!state.render().text.lowercased().contains("again"))
        _ = state.update(.monitor(cluster(down: 2)), at: state.now)
        for _ in 0..<3 { _ = state.update(.verified(consoleOrder, isDone: false), at: state.now + .seconds(600)) }
        _ = state.press(["3", "T", .escape])
        #expect(state.render().text.contains("Result unknown for 30m: delete mail. It may still happen."))
        #expect(!state.update(.tick, at: state.now + .seconds(5)).contains(.verify(consoleOrder)))
        #expect(state.update(.monitor(cluster(down: 0)), at: state.now).contains(.verify(consoleOrder)))
        _ = state.update(.verified(consoleOrder, isDone: true), at: state.now)
        #expect(state.status?.text == "delete mail: applied, confirmed after 30m" && state.unknownResultLine == nil)
    }

    @Test("a change that a cluster with a majority does not show for 90 s was not carried out")
    func neverDone() throws {
        var (state, consoleOrder) = try unanswered()
        for (seconds, isDone) in [(0, false), (80, nil), (20, false), (89, false)] as [(Int, Bool?)] {
            _ = state.update(.verified(consoleOrder, isDone: isDone), at: state.now + .seconds(seconds))
            #expect(state.unknownResultLine != nil)
        }
        _ = state.update(.verified(consoleOrder, isDone: false), at: state.now + .seconds(1))
        #expect(state.status?.text.hasPrefix("delete mail: not applied") == true && state.unknownResultLine == nil)
    }

    @Test("the same change is not sent twice, until the user stops waiting for the first")
    func notTwice() throws {
        var (state, consoleOrder) = try unanswered()
        #expect(state.send(consoleOrder).isEmpty)
        _ = state.press(["S"])
        #expect(state.send(consoleOrder) == [.perform(consoleOrder)])
    }

    @Test("several changes stop at the first unknown result")
    func bulkStops() {
        let purges = ["a", "b"].map { ConsoleOrder.purgeQueue(QueueID(vhost: "/", name: $0)) }
        var run = BulkRun(.all(purges))
        run.sent = run.waiting.popFirst()
        run.record(.failure(Self.timeout))
        #expect(run.status.text.hasPrefix("purge: stopped after 1 of 2; the last result is unknown"))
    }
}
