import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

/// A queue with so many messages.
private func queue(ready: Int?, unacked: Int? = 0, type: QueueType? = "classic") -> QueueInfo {
    var queue = QueueInfo(vhost: "/", name: "jobs")
    queue.type = type
    queue.messagesReady = ready
    queue.messagesUnacknowledged = unacked
    return queue
}

/// What a purge of a queue would affect, as read at a time.
private func radius(_ queue: QueueInfo, readAt time: Duration) -> BlastRadius {
    var radius = BlastRadius.purging([queue])
    radius.readAt = time
    return radius
}

/// A purge dialog opened at 0 s whose reading came at 0.1 s.
private func dialog(ready: Int?) -> ConfirmDialog {
    let id = QueueID(vhost: "/", name: "jobs")
    var dialog = ConfirmDialog(.purgeQueue(id), at: .zero, ticket: Ticket(number: 1))
    dialog.recordLookup(.success(radius(queue(ready: ready), readAt: .milliseconds(100))))
    return dialog
}

/// Presses keys one after the other and returns the last outcome.
private func press(
    _ keys: [Key], in dialog: inout ConfirmDialog, from time: Duration = .seconds(1)
) -> ConfirmDialog.Outcome {
    var outcome = ConfirmDialog.Outcome.stays
    for key in keys { outcome = dialog.press(key, at: time) }
    return outcome
}

@Test("the focus starts on Cancel: Enter cancels, Tab Enter confirms")
func focusStartsOnCancel() {
    var first = dialog(ready: 5)
    #expect(press([.enter], in: &first) == .cancelled)
    var second = dialog(ready: 5)
    #expect(press([.tab, .enter], in: &second) == .confirmed)
    var third = dialog(ready: 5)
    #expect(press([.tab, .tab, .enter], in: &third) == .cancelled)
}

@Test("in the first 300 ms nothing is confirmed, but keys that move, choose and type work")
func firstMoments() {
    let early = Duration.milliseconds(299)
    var small = dialog(ready: 5)
    #expect(press([.enter, .tab, .enter], in: &small, from: early) == .stays)
    #expect(small.focus == .confirm)
    #expect(press([.enter], in: &small, from: .milliseconds(300)) == .confirmed)
    var large = dialog(ready: 20_000)
    #expect(press([.tab, "j", "o", "b", "s", .enter], in: &large, from: early) == .stays)
    #expect(press([.enter], in: &large, from: .milliseconds(300)) == .confirmed)
    var unwanted = dialog(ready: 5)
    #expect(press([.escape], in: &unwanted, from: early) == .cancelled)
}

@Test("a tab that comes before the object was read is not lost: it leads to the button, or to the name to type")
func earlyTab() {
    for (ready, focus) in [(5, ConfirmDialog.Focus.confirm), (20_000, .name)] {
        let id = QueueID(vhost: "/", name: "jobs")
        var dialog = ConfirmDialog(.purgeQueue(id), at: .zero, ticket: Ticket(number: 1))
        #expect(press([.tab, .enter], in: &dialog) == .stays, "nothing was read yet")
        dialog.recordLookup(.success(radius(queue(ready: ready), readAt: .seconds(1))))
        #expect(dialog.focus == focus)
    }
}

@Test("the key that opened the dialog never confirms, however often it repeats")
func openingKey() throws {
    for key in [Key.character("p"), .control("d")] {
        var state = try Fixture.console()
        let opening = state.press([key])
        guard case .reread(let ticket, let id) = try #require(opening.first) else {
            Issue.record("no reading was asked for")
            return
        }
        #expect(id.target.name == "invoices")
        _ = state.update(.reread(ticket, .success(.purging([queue(ready: 5)]))), at: state.now)
        let effects = state.press(Array(repeating: key, count: 20))
        #expect(!effects.contains { if case .perform = $0 { true } else { false } })
        guard state.dialog is ConfirmDialog else {
            Issue.record("the dialog has closed")
            return
        }
    }
}

@Test("pasted text never confirms and never types the name")
func pasteNeverConfirms() throws {
    var state = try Fixture.console()
    guard case .reread(let ticket, _) = try #require(state.press(["p"]).first) else { return }
    _ = state.update(.reread(ticket, .success(.purging([queue(ready: 20_000)]))), at: state.now)
    _ = state.press([.tab])
    let effects = state.update(.paste("invoices\n\t\n"), at: state.now + .seconds(1))
    #expect(effects == [])
    guard let confirmation = state.dialog as? ConfirmDialog else {
        Issue.record("the dialog has closed")
        return
    }
    #expect(confirmation.typedName.text.isEmpty)
    #expect(!confirmation.canConfirm)
    #expect(confirmation.refusedPaste)
}

@Test("nothing can be confirmed before the object was read, nor when it cannot be")
func unreadConfirmsNothing() {
    let id = QueueID(vhost: "/", name: "jobs")
    var unread = ConfirmDialog(.purgeQueue(id), at: .zero, ticket: Ticket(number: 1))
    #expect(press([.tab, .enter, .enter], in: &unread) == .stays)
    var gone = ConfirmDialog(.purgeQueue(id), at: .zero, ticket: Ticket(number: 1))
    gone.recordLookup(.failure(.notFound("queue 'jobs'")))
    #expect(press([.tab, .enter], in: &gone) == .cancelled)
}

@Test("above 10,000 messages the name must be typed", arguments: [10_000, 10_001])
func typedName(ready: Int) {
    var dialog = dialog(ready: ready)
    if ready <= BlastRadius.typedNameLimit {
        #expect(press([.tab, .enter], in: &dialog) == .confirmed)
        return
    }
    #expect(press([.tab, .tab, .enter], in: &dialog) == .stays)
    #expect(press([.backTab, "j", "o", "b", .enter], in: &dialog) == .stays)
    #expect(press(["s", .enter], in: &dialog) == .confirmed)
}

@Test("a figure that is not known counts as many, and growing past the limit asks for the name")
func unknownCountsAsMany() {
    #expect(dialog(ready: nil).typingReason == .unknown)
    var dialog = dialog(ready: 5)
    #expect(press([.tab], in: &dialog) == .stays)
    dialog.recordLookup(.success(radius(queue(ready: 50_000), readAt: .seconds(6))))
    #expect(press([.enter], in: &dialog) == .stays)
    dialog.recordLookup(.success(radius(queue(ready: 5), readAt: .seconds(12))))
    #expect(dialog.typingReason == .manyMessages)
}

@Test("a queue made a moment ago has no figures yet; once it has small ones, no name is asked for")
func unknownBecomesKnown() {
    var dialog = dialog(ready: nil)
    #expect(press([.tab, .tab, .enter], in: &dialog) == .stays)
    dialog.recordLookup(.success(radius(queue(ready: 3), readAt: .seconds(6))))
    #expect(dialog.typingReason == nil && press([.enter], in: &dialog) == .confirmed)
}

@Test("a reading older than five seconds is taken again, and its age is said")
func rereading() {
    var dialog = dialog(ready: 5)
    let wanted = [5, 6, 7].map { dialog.beginRereadIfDue(at: .seconds($0), ticket: Ticket(number: $0)) }
    #expect(wanted == [false, true, false])
    let radius = radius(queue(ready: 28_412, unacked: 50), readAt: .seconds(3))
    #expect(
        radius.sentences(at: .seconds(6)) == [
            "28,412 ready will be deleted (checked 3.0s ago).",
            "50 unacked stay with their consumers and may be requeued.",
        ])
}

@Test(
    "clearing a policy says for which queues it counts, and of how many that is known",
    arguments: [
        ([], 9, "It applies to no queue (out of 9; checked 3.0s ago)."),
        (["a"], 9, "It applies to 1 queue (out of 9; checked 3.0s ago): a."),
        (["a", "b", "c", "d", "e"], 9, "It applies to 5 queues (out of 9; checked 3.0s ago): a, b, c, d, e."),
        (
            ["a", "b", "c", "d", "e", "f", "g"], 1200,
            "It applies to 7 queues (out of 9 checked, 1,200 in total; checked 3.0s ago): a, b, c, d, e and 2 more."
        ),
    ])
func policyRadius(queues: [String], total: Int, counted: String) throws {
    let policy = try #require(Fixture.policies.last)
    let reading = PolicyReach(policy: policy, queues: queues, readCount: 9, total: total)
    let ends = "These settings are removed: max-length=100000 overflow=reject-publish."
    let next = queues.isEmpty ? [] : ["If another policy matches, that one applies instead."]
    #expect(reading.sentences(age: "checked 3.0s ago") == [counted, ends] + next)
}

@Test("a deletion may be bound to conditions for classic queues only")
func conditions() {
    let delete = ConsoleOrder.deleteQueue(QueueID(vhost: "/", name: "jobs"), ifEmpty: false, ifUnused: false)
    func dialog(type: QueueType) -> ConfirmDialog {
        var dialog = ConfirmDialog(delete, at: .zero, ticket: Ticket(number: 1))
        dialog.recordLookup(.success(.deleting([queue(ready: 5, type: type)])))
        return dialog
    }
    var classic = dialog(type: "classic")
    #expect(press([.tab, .tab, " ", .tab, " ", .tab, .tab, .enter], in: &classic) == .confirmed)
    #expect(classic.consoleOrder == .deleteQueue(delete.target, ifEmpty: true, ifUnused: true))
    #expect(dialog(type: "quorum").options.isEmpty)
}

@Test("rows stay where they are while a dialog is open, and the dialog keeps its queue")
func rowsAreFrozen() throws {
    var state = try Fixture.console()
    _ = state.press(["j", "p"])
    let before = state.queues.rows.map(\.ref)
    let turned = Fixture.monitor { monitor in
        monitor.queues.value?.items.reverse()
        monitor.queues.value?.items.removeAll { $0.name == "orders.us" }
        monitor.queues.value?.items[0].messagesReady = 77
    }
    _ = state.update(.monitor(turned), at: state.now)
    #expect(state.queues.rows.map(\.ref) == before)
    #expect(state.queues.rows.last?.queue?.messagesReady == 77)
    guard let confirmation = state.dialog as? ConfirmDialog else { return }
    #expect(confirmation.consoleOrder.target.name == "orders.eu")
    _ = state.press([.escape])
    #expect(state.queues.rows.first?.ref.name == "reports")
    #expect(state.queues.selection?.name == "orders.eu")
    #expect(!state.queues.rows.contains { $0.ref.name == "orders.us" })
}

@Test("an answer to a dialog that has closed is dropped")
func lateAnswer() throws {
    var state = try Fixture.console()
    guard case .reread(let ticket, _) = try #require(state.press(["p"]).first) else { return }
    _ = state.press([.escape, "p"])
    _ = state.update(.reread(ticket, .success(.purging([queue(ready: 5)]))), at: state.now)
    guard let confirmation = state.dialog as? ConfirmDialog else { return }
    #expect(!confirmation.canConfirm)
}

@Test("a status message says accepted unless the broker gave a count")
func receipts() {
    let purge = ConsoleOrder.purgeQueue(QueueID(vhost: "/", name: "jobs"))
    #expect(StatusMessage.finished(purge, .success(.accepted)).text == "purge jobs: accepted")
    #expect(StatusMessage.finished(purge, .success(.removed(1_000))).text == "purge jobs: 1,000 messages deleted")
    let failed = StatusMessage.finished(purge, .failure(.notFound("queue 'jobs'")))
    #expect(failed.outcome == .failed && failed.text.contains("does not exist"))
    let unknown = StatusMessage.finished(purge, .failure(.timedOut("mq", after: .seconds(5))))
    #expect(unknown.text.contains("result unknown"))
}
