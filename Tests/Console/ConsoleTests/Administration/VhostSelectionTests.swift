import Testing
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor

private func console(_ panel: PanelID = .queues) throws -> ConsoleState {
    let monitor = Fixture.objects { monitor in
        monitor.vhosts = Sample(value: [VhostInfo(name: "/"), VhostInfo(name: "test")], sampledAt: .seconds(60))
    }
    return try Fixture.console(monitor: monitor, panel: panel)
}

@Test("an unknown vhost is refused in one line, and the rows stay those of the vhost that the header names")
func unknownVhost() throws {
    var state = try console()
    let rows = state.queues.rows.count
    let effects = state.press(":vhost nope".map(Key.character) + [.enter])
    #expect(state.lines[22].contains("Unknown vhost 'nope', or hidden from this user. v lists them all."))
    #expect(state.lines[0].contains("vhost:all") && state.queues.rows.count == rows)
    #expect(effects.contains(.monitor(.refresh)), "one that was made a moment ago is known the next time")
}

@Test("the rows of one vhost go as soon as another is chosen, on every list, with their marks and what is open")
func rowsGoWithTheirVhost() throws {
    for (panel, key) in [(PanelID.queues, "p"), (.exchanges, .control("d")), (.connections, "x")]
        as [(PanelID, Key)]
    {
        var state = try console(panel)
        _ = state.press(panel == .queues ? ["*"] : ["j", "j", .enter])
        let stale = state.monitor
        _ = state.press(":vhost test".map(Key.character) + [.enter])
        #expect(state.lines[0].contains("vhost:test") && state.keyScope.isList)
        #expect(state.press([key]).isEmpty && state.dialog == nil, "nothing is selected in \(panel)")
        // A late answer still belongs to the previous vhost.
        _ = state.update(.monitor(stale), at: state.now)
        #expect(state.press([key]).isEmpty && state.dialog == nil, "and nothing comes back in \(panel)")
        #expect(state.queues.marks.isEmpty && state.queues.rows.isEmpty)
    }
}

@Test("the vhost has a column while queues of several are loaded, whatever the filter or the dialog")
func vhostBeforeName() throws {
    var state = try Fixture.console(monitor: Fixture.monitor { $0.queues.value?.items[8].vhost = "test" })
    #expect(state.texts[4].hasPrefix(">/ invoices "))
    _ = state.press("/vhost=/".map(Key.character) + [.enter])
    #expect(state.queues.rows.count == 8 && state.texts[4].hasPrefix(">/ invoices "))
    _ = state.press([":"])
    _ = state.update(.monitor(state.monitor), at: state.now)
    #expect(state.texts[4].hasPrefix(">/ invoices "))
}

@Test("a vhost that is deleted while it is shown leaves no rows behind")
func deletedVhost() throws {
    var state = try console()
    _ = state.press(["v", "j", "j", .enter])
    var monitor = state.monitor
    monitor.wantedQueues = state.pageRequest
    monitor.queues = Sample()
    monitor.queues.error = .notFound("vhost 'test'")
    _ = state.update(.monitor(monitor), at: state.now)
    #expect(state.lines.contains { $0.contains("vhost 'test' does not exist, or is not visible to this user") })
    #expect(!state.lines.contains { $0.contains("There are no queues") || $0.contains("loading") })
}

/// "café" with one character for the "é", and with two.
private let twins = ["caf\u{e9}", "cafe\u{301}"]

@Test("two vhosts whose names look alike are both offered, and a change from one to the other asks the broker")
func twinVhosts() throws {
    let monitor = Fixture.objects {
        $0.vhosts = Sample(value: twins.map { VhostInfo(name: $0) }, sampledAt: .seconds(60))
    }
    var state = try Fixture.console(monitor: monitor, panel: .queues)
    #expect(state.vhosts.count == 2)
    for vhost in twins { #expect(!state.pick(vhost: vhost).isEmpty && state.pageRequest.vhost.exact == vhost.exact) }
}

@Test("marking a queue does not mark another whose name looks alike")
func twinQueues() throws {
    let queues = twins.map { QueueInfo(vhost: "/", name: $0) }
    let monitor = Fixture.objects {
        $0.queues = Sample(value: Page(whole: queues), sampledAt: .seconds(60))
    }
    var state = try Fixture.console(monitor: monitor, panel: .queues)
    _ = state.press([" "])
    #expect(state.queues.rows.count == 2 && state.queues.rows.count { state.queues.marks.contains($0.ref) } == 1)
}
