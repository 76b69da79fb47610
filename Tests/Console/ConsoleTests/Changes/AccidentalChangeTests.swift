import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Test("a console that waits does not spin, whatever panel is open when the selection moves")
func noSpinning() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.press(["j"], every: .milliseconds(10))
    _ = state.press(["1"], every: .milliseconds(10))
    for _ in 0..<3 { _ = state.update(.tick, at: state.nextTick) }
    #expect(state.nextTick - state.now >= .milliseconds(100))
    let leaving = try Fixture.console(monitor: Fixture.objects(), panel: .overview)
    #expect(leaving.nextTick > leaving.now)
}

@Test("another endpoint that answers meanwhile ends a confirmation and a form")
func endpointChanges() throws {
    for key in [Key.character("p"), "P", "c"] {
        var state = try Fixture.console(monitor: Fixture.objects())
        _ = state.press([key])
        #expect(state.dialog != nil)
        var other = Fixture.objects()
        other.endpoint = "http://mq-2.example:15672"
        _ = state.update(.monitor(other), at: state.now)
        #expect(state.dialog == nil)
        #expect(state.lines[22] == " ! Nothing was sent: the console has switched to http://mq-2.example:15672.")
    }
}

@Test("what cannot be seen cannot be changed")
func unseenIsUnchanged() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.press([.control("d")])
    _ = state.update(.resize(Size(columns: 39, rows: 9)), at: state.now)
    #expect(state.dialog == nil)
    let effects = state.press([.control("d"), .tab, .enter, "p", .tab, .enter])
    #expect(state.dialog == nil)
    #expect(!effects.contains { if case .perform = $0 { true } else { false } })
}

@Test("an action of the menu and a command are about the row that was seen, even if another comes first meanwhile")
func rowsMoveAfterwards() throws {
    let seen = QueueID(vhost: "/", name: "invoices")
    for isTyped in [false, true] {
        var state = try Fixture.console()
        if isTyped {
            _ = state.press([":", "p", "u", "r", "g", "e"])
        } else {
            _ = state.press(["a"])
            guard let menu = state.dialog as? ActionMenu else {
                Issue.record("no menu")
                return
            }
            let place = try #require(menu.actions.firstIndex(of: .purgeQueue))
            _ = state.press(Array(repeating: .down, count: place))
        }
        _ = state.update(.monitor(Fixture.monitor { $0.queues.value?.items.reverse() }), at: state.now)
        let effects = state.press([.enter])
        #expect(effects.contains { if case .reread(_, .purgeQueue(seen)) = $0 { true } else { false } })
    }
}

@Test("the overview looks at all queues, whatever the list of queues is filtered by")
func attentionIgnoresFilter() throws {
    var state = try Fixture.console(columns: 120, rows: 40, monitor: Fixture.objects())
    _ = state.press(["/", "m", "a", "i", "l", .enter, "1"])
    #expect(state.render().text.contains(/A consumer seems stuck +payments/))
}

@Test("marks are identities; purging them asks once, goes one by one, shows how far it is and can be stopped")
func bulkPurge() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.press(["G", "k", " ", "k", "k", "k", "V"])
    let marked = state.queues.rows.filter { state.queues.marks.contains($0.ref) }.map(\.ref)
    #expect(marked.count == 3)
    #expect(state.lines.contains { $0.contains("3 marked") })
    _ = state.press(["I"])
    #expect(state.queues.rows.filter { state.queues.marks.contains($0.ref) }.count == 3, "they follow their queues")
    _ = state.press(["p"])
    #expect(state.lines.contains { $0.contains("Purge 3 queues?") })
    #expect(state.press([.enter]).isEmpty && state.dialog == nil, "the focus starts on Cancel")

    _ = state.pressAndCheck(["p"])
    guard case .perform(let first)? = state.press([.tab, .enter]).first else {
        Issue.record("nothing was sent")
        return
    }
    #expect(state.lines[22].contains("purge: 0 of 3"))
    guard case .perform(let second)? = state.update(.performed(first, .success(.removed(7))), at: state.now).first
    else { return }
    #expect(first != second && state.lines[22].contains("purge: 1 of 3, 7 messages deleted; esc stops it"))
    _ = state.press([.escape])
    #expect(state.update(.performed(second, .success(.removed(1))), at: state.now) == [.monitor(.refresh)])
}

/// The changes that effects send to the broker.
private func sent(_ effects: [Effect]) -> [ConsoleOrder] {
    effects.compactMap { if case .perform(let consoleOrder) = $0 { consoleOrder } else { nil } }
}

/// Begins to purge three queues, and returns the first change.
private func beginBulk(_ state: inout ConsoleState) throws -> ConsoleOrder {
    _ = state.pressAndCheck(["G", "k", " ", "k", "k", "k", "V", "p"])
    let changes = sent(state.press([.tab, .enter]))
    return try #require(changes.first)
}

@Test("once the console ends, no further queue of a bulk is purged or deleted")
func bulkEnds() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let first = try beginBulk(&state)
    #expect(state.prepareToExit() == nil)
    #expect(sent(state.update(.performed(first, .success(.removed(7))), at: state.now)).isEmpty)
}

@Test("the status of a bulk counts a single message in the singular")
func bulkCountsOneMessage() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let first = try beginBulk(&state)
    _ = state.update(.performed(first, .success(.removed(1))), at: state.now)
    #expect(state.status?.text == "purge: 1 of 3, 1 message deleted; esc stops it")
}

@Test("the result of another change is no result of the bulk that runs")
func bulkTakesItsOwn() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let first = try beginBulk(&state)
    let other = ConsoleOrder.purgeQueue(QueueID(vhost: "/", name: "other"))
    #expect(sent(state.update(.performed(other, .success(.removed(2))), at: state.now)).isEmpty)
    #expect(state.status?.text == "purge other: 2 messages deleted")
    #expect(sent(state.update(.performed(first, .success(.removed(7))), at: state.now)).count == 1)
    #expect(state.status?.text == "purge: 1 of 3, 7 messages deleted; esc stops it")
}

@Test("while a bulk runs, another one is refused, and the console says how to stop the first")
func bulkAlone() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let first = try beginBulk(&state)
    _ = state.press([" ", " ", .control("d")])
    #expect(state.dialog == nil)
    #expect(state.status?.text == "delete: wait, purge is still at 0 of 3; esc stops it")
    #expect(sent(state.update(.performed(first, .success(.removed(7))), at: state.now)).count == 1)
}

@Test("a question about several queues reads them again while it is open")
func bulkOutdated() async throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    func queues(ready: Int) -> [QueueInfo] {
        ["invoices", "orders.eu"].map {
            Fixture.queue($0, "classic", ready: ready, unacked: 0, rates: (0, 0, 0), consumers: 0)
        }
    }
    await state.plan(state.press([" ", " ", .control("d")]), with: queues(ready: 0))
    #expect(state.shows("with 0 ready"))
    await state.plan(state.update(.tick, at: state.now + .seconds(6)), with: queues(ready: 7))
    #expect(state.shows("with 14 ready") && state.shows("Meanwhile, messages have arrived in invoices"))
}

@Test("a change that the executor holds back is asked about again, and a held key does not confirm it")
func secondQuestion() async throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    var queue = Fixture.queue("invoices", "quorum", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
    await state.plan(state.press(["p"]), with: [queue])
    let purge = try #require(sent(state.press(["y"])).first)

    queue.messagesReady = 900
    let surprise = Surprise(order: purge.order, radius: .purging([queue]), reason: "more messages would be lost")
    _ = state.update(.surprised(purge, surprise), at: state.now)
    #expect(state.shows("Asking again, because more messages would be lost.") && state.shows("900 ready"))
    #expect(sent(state.press(Array(repeating: "y", count: 90), every: .milliseconds(33))).isEmpty)
    #expect(sent(state.press(["y"], every: .seconds(1))) == [.purgeQueue(queue.id)])
}

@Test("if the executor holds back a step of a group, the question is about the steps that are left")
func secondQuestionOfGroup() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let first = try beginBulk(&state)
    let rest = try #require(state.bulkRun?.group.order.droppingFirst(1))
    let second = try #require(sent(state.update(.performed(first, .success(.removed(7))), at: state.now)).first)

    let surprise = Surprise(order: rest, radius: BlastRadius { _ in [] }, reason: "more messages would be lost")
    #expect(sent(state.update(.surprised(second, surprise), at: state.now)).isEmpty)
    #expect(state.shows("Purge 2 queues?") && state.status?.text.hasPrefix("purge: stopped after 1 of 3") == true)
    #expect(sent(state.press(["y"], every: .seconds(2))) == [second])
}

@Test("one undo declares all the marked queues again, with their bindings")
func bulkUndo() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let queues = ["invoices", "orders.eu"].map {
        Fixture.queue($0, "classic", ready: 0, unacked: 0, rates: (0, 0, 0), consumers: 0)
    }
    let bindings = queues.map { BindingInfo(vhost: "/", source: "x", destination: $0.name, routingKey: "k") }
    for case .reread(let ticket, _) in state.press([" ", " ", .control("d")]) {
        _ = state.update(
            .reread(ticket, .success(.deleting(queues, effects: SideEffects(bindings: bindings)))), at: state.now)
    }
    func confirmAndFinish() -> [String] {
        var titles: [String] = []
        var effects = state.press(["y"])
        while let step = sent(effects).first {
            titles.append(step.title)
            effects = state.update(.performed(step, .success(.accepted)), at: state.now)
        }
        return titles
    }
    #expect(confirmAndFinish() == ["delete invoices", "delete orders.eu"])
    #expect(state.status?.text.hasSuffix("u declares them again") == true)

    _ = state.pressAndCheck(["u"])
    #expect(confirmAndFinish() == ["declare invoices", "bind x → invoices", "declare orders.eu", "bind x → orders.eu"])
    #expect(state.undoable.isEmpty)
}

@Test("a bulk that the sleep of the computer interrupts is not continued, and the console says where it stopped")
func bulkAfterSleep() throws {
    for isTickFirst in [true, false] {
        var state = try Fixture.console(monitor: Fixture.objects())
        let first = try beginBulk(&state)
        let morning = state.now + .seconds(8 * 3_600)
        if isTickFirst { _ = state.update(.tick, at: morning) }
        #expect(sent(state.update(.performed(first, .success(.removed(7))), at: morning)).isEmpty)
        #expect(
            state.status?.text
                == "purge: stopped after 1 of 3, 7 messages deleted; the console was suspended for 8h")
    }
}

@Test("queues of which the broker gives no figures are not taken for empty: their number must be typed")
func bulkUnknown() async throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    await state.plan(state.press(["G", " ", "g", " ", .control("d")]))
    #expect(state.shows("Deletes the queues with at least 21,200 ready"))
    #expect(state.shows("reports: an unknown number ready"))
    #expect(sent(state.press([.tab, .tab, .enter])).isEmpty && state.dialog != nil)
    #expect(sent(state.press([.backTab, "2", .tab, .enter])).count == 1)
}

@Test("deleting many messages at once wants the number of queues typed")
func bulkTyped() async throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    await state.plan(state.press(["*", .control("d")]))
    _ = state.press([.tab, .tab])
    #expect(state.press([.enter]).isEmpty && state.dialog != nil)
    _ = state.press([.backTab, "9", .tab])
    #expect(sent(state.press([.enter])).map(\.words.verb) == ["delete"])
}

@Test("a deleted queue is declared again with its settings and bindings")
func undo() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.pressAndCheck(["u"])
    #expect(state.lines[22].contains("nothing to undo; U lists the safety copies"))
    guard case .reread(let ticket, _)? = state.press([.control("d")]).first else { return }
    var queue = Fixture.queue("invoices", "quorum", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
    queue.arguments = ["x-max-length": 50_000]
    let binding = BindingInfo(vhost: "/", source: "orders", destination: "invoices", routingKey: "k")
    _ = state.update(
        .reread(ticket, .success(.deleting([queue], effects: SideEffects(bindings: [binding])))), at: state.now)
    let delete = try #require(sent(state.press([.tab, .enter])).first)
    _ = state.update(.performed(delete, .success(.accepted)), at: state.now)
    #expect(state.lines[22].contains("u declares it again"))
    _ = state.pressAndCheck(["u"])
    let settings = QueueSettings(durable: true, type: "quorum", arguments: ["x-max-length": 50_000])
    let declare = ConsoleOrder.declareQueue(queue.id, settings)
    #expect(state.press([.tab, .enter]) == [.perform(declare)])
    #expect(state.update(.performed(declare, .success(.accepted)), at: state.now).contains(.perform(.bind(binding))))
}

@Test("if a queue cannot be declared again, the queue that has its name now does not get the old bindings")
func undoRefused() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    var queue = Fixture.queue("invoices", "classic", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
    queue.arguments = ["x-max-length": 50_000]
    let bindings = ["a", "b"].map { BindingInfo(vhost: "/", source: "x", destination: "invoices", routingKey: $0) }
    state.undoable = [.declaring(queue, bindings: bindings)]
    _ = state.pressAndCheck(["u"])
    let declare = try #require(sent(state.press([.tab, .enter])).first)
    let refusal = EndpointError.refused("declaring queue 'invoices'", reason: "inequivalent arg 'x-queue-type'")
    #expect(sent(state.update(.performed(declare, .failure(refusal)), at: state.now)).isEmpty)
    #expect(state.status?.text == "declare: stopped after 1 of 3; 1 failed: \(refusal.message)")
}

@Test("an undo that the user stops can be done again, for its bindings are missing")
func undoStopped() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    let queue = Fixture.queue("invoices", "classic", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
    let bindings = ["a", "b"].map { BindingInfo(vhost: "/", source: "x", destination: "invoices", routingKey: $0) }
    state.undoable = [.declaring(queue, bindings: bindings)]
    _ = state.pressAndCheck(["u"])
    let declare = try #require(sent(state.press([.tab, .enter])).first)
    _ = state.press([.escape])
    _ = state.update(.performed(declare, .success(.accepted)), at: state.now)
    _ = state.pressAndCheck(["u"])
    #expect(state.lines.contains { $0.contains("Declare invoices again?") })
}

@Test("a classic queue that was declared without a type is declared so again, as its clients do")
func undoWithoutType() {
    for arguments in [[:], ["x-queue-type": "classic"]] as [[String: JSONValue]] {
        var queue = Fixture.queue("mail", "classic", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
        queue.arguments = arguments
        let declare = ConsoleOrder.declareQueue(queue.id, QueueSettings(arguments: arguments))
        #expect(Undo.declaring(queue, bindings: []).steps == [declare.order])
    }
}

@Test("a queue that could not be declared again can be declared once more")
func undoAgain() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    guard case .reread(let ticket, _)? = state.press([.control("d")]).first else {
        Issue.record("the queue was not read again")
        return
    }
    let queue = Fixture.queue("invoices", "quorum", ready: 5, unacked: 0, rates: (0, 0, 0), consumers: 0)
    _ = state.update(.reread(ticket, .success(.deleting([queue]))), at: state.now)
    let delete = try #require(sent(state.press([.tab, .enter])).first)
    _ = state.update(.performed(delete, .success(.accepted)), at: state.now)
    for result in [Result<OrderResult, EndpointError>.failure(.throttled(retryAfter: nil)), .success(.accepted)] {
        _ = state.pressAndCheck(["u"])
        #expect(state.lines.contains { $0.contains("Declare invoices again?") })
        let declare = try #require(sent(state.press([.tab, .enter])).first)
        _ = state.update(.performed(declare, result), at: state.now)
    }
    _ = state.pressAndCheck(["u"])
    #expect(state.status?.text.contains("nothing to undo; U lists the safety copies") == true)
}

@Test("the action menu names what can be done to the selection and nothing else, with its key, and does it")
func actionMenu() throws {
    var state = try Fixture.console(rows: 40, monitor: Fixture.objects())
    _ = state.press(["a"])
    let text = state.render().text
    #expect(text.contains("Actions on queue invoices") && text.contains("purge the queue's ready messages"))
    let actions = (state.dialog as? ActionMenu)?.actions ?? []
    #expect(Set(actions).isDisjoint(with: [.declareQueue, .filter, .nextTheme, .quit]) && actions.contains(.copy))
    #expect(actions.starts(with: [.editQueue, .purgeQueue]))
    _ = state.press([.down, .enter])
    guard state.dialog is ConfirmDialog else {
        Issue.record("the second action was not done")
        return
    }
    _ = state.press([.escape, "3", "-"])
    #expect(state.panel == .queues)
}
