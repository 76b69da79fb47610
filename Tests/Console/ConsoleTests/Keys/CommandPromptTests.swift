import Testing
import WarrenChanges
import WarrenConfig
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

@testable import WarrenConsoleApp

@Test("every action is a command by its name")
func actionCommands() throws {
    for action in Action.all {
        #expect(try Command.parse(action.name) == .action(action))
        #expect(CommandTable.entries.count { $0.name == action.name } == 1)
    }
}

@Test(
    "commands with something behind them",
    arguments: [
        ("vhost /", Command.vhost("/")), (":vhost  my vhost ", .vhost("my vhost")), ("theme mono", .theme("mono")),
        ("theme", .action(.nextTheme)), ("refresh", .action(.refresh)), ("refresh 2.5", .interval(.milliseconds(2500))),
        ("refresh 5s", .interval(.seconds(5))), ("unlock mq-1", .unlock("mq-1")), ("tour off", .tour(false)),
        ("tour on", .tour(true)), ("q", .action(.quit)), ("q!", .quitNow), ("h", .action(.help)),
        ("  queues  ", .action(.show(.queues))), ("conn", .action(.show(.connections))), ("unl mq-1", .unlock("mq-1")),
        ("del", .action(.deleteQueue)), ("purge orders.eu", .on(.purgeQueue, name: "orders.eu")),
        ("queue my queue", .on(.show(.queues), name: "my queue")),
    ])
func commands(line: String, command: Command) throws {
    #expect(try Command.parse(line) == command)
}

@Test("an empty line is no command and no error", arguments: ["", "  ", ":", " : "])
func emptyCommand(line: String) throws {
    #expect(try Command.parse(line) == nil)
}

@Test(
    "a line that is no command says what is wrong and what would be right",
    arguments: [
        ("purgee", "Unknown command :purgee. Did you mean :purge?"), ("  x", "Unknown command :x. Tab lists them all."),
        ("ex", ":ex matches :exchanges, :export, :export-definitions. Keep typing; Tab lists them."),
        ("p", ":p matches :page-down, :page-up, :parameters and 12 more. Keep typing; Tab lists them."),
        ("sort now", ":sort takes no argument."), ("vhost", ":vhost requires the name of a vhost."),
        ("unlock ", ":unlock requires the endpoint's name."),
        ("refresh fast", ":refresh takes seconds from 0.5 to 60, not fast."),
        ("refresh 0.1", ":refresh takes seconds from 0.5 to 60, not 0.1."),
        ("refresh 1e2", ":refresh takes seconds from 0.5 to 60, not 1e2."),
        ("refresh nan", ":refresh takes seconds from 0.5 to 60, not nan."),
        ("tour maybe", ":tour takes on or off, not maybe."), ("q! now", "Unknown command :q!. Tab lists them all."),
    ])
func commandErrors(line: String, text: String) {
    #expect {
        try Command.parse(line)
    } throws: { "\($0)" == text }
}

@Test("a command finds the object it names, wherever the console is, and asks before it changes it")
func namedObject() throws {
    var state = try Fixture.console(panel: .overview)
    let effects = state.press(":purge orders.us".map(Key.character) + [.enter])
    let id = QueueID(vhost: "/", name: "orders.us")
    #expect(effects.contains { if case .reread(_, .purgeQueue(id)) = $0 { true } else { false } })
    guard state.dialog is ConfirmDialog else {
        Issue.record("nothing is asked")
        return
    }
    _ = state.press([.escape])
    #expect(state.queues.opened == .queue(id))
    _ = state.press([.escape])
    #expect(state.panel == .overview, "going back leads where the command was typed")
    #expect(
        state.press(":queue mail".map(Key.character) + [.enter]).contains(
            .monitor(.open(.queue(QueueID(vhost: "/", name: "mail"))))))
    _ = state.press(":purge orders.u".map(Key.character) + [.enter])
    #expect(state.dialog == nil)
    #expect(state.status?.text == "Unknown queue orders.u. Did you mean orders.eu?")
}

@Test("a name that two vhosts have is not guessed")
func ambiguousObject() throws {
    var state = try Fixture.console(
        monitor: Fixture.monitor { monitor in
            monitor.queues.value?.items[0].vhost = "a"
            monitor.queues.value?.items[0].name = "mail"
        })
    _ = state.press(":delete mail".map(Key.character) + [.enter])
    #expect(state.dialog == nil)
    #expect(state.status?.text == "2 vhosts contain mail. Select one first: :vhost a, :vhost /.")
}

@Test(
    "commands and what stands behind them are completed",
    arguments: [
        ("que", ["queues"]), ("th", ["theme"]), ("vhost ", ["vhost /", "vhost /a", "vhost b"]),
        ("vhost /", ["vhost /", "vhost /a"]), ("vhost x", []), ("theme da", ["theme dark"]),
        ("tour ", ["tour off", "tour on"]),
        ("refresh 1", ["refresh 1", "refresh 10"]), ("unlock ", []), ("queues ", ["queues mail", "queues orders"]),
        ("purge o", ["purge orders"]), ("sort ", []), ("nonsense", []),
    ])
func completions(line: String, options: [String]) {
    let candidates = CommandCandidates(
        vhosts: ["/", "/a", "b"], themes: ["dark", "light"], objects: [.queues: ["orders", "mail"]])
    #expect(candidates.completions(of: line) == options)
}

/// The text of a prompt after keys.
private func typed(_ keys: [Key], history: [String] = []) -> String {
    var past = CommandHistory()
    for line in history { past.add(line) }
    var prompt = CommandPrompt(history: past)
    let candidates = CommandCandidates(vhosts: ["/", "/a", "b"], themes: ["dark", "light"])
    for key in keys { _ = prompt.press(key, candidates: candidates) }
    return prompt.field.text
}

@Test("Tab completes as far as it is clear, then goes through what there is, and around")
func tab() {
    #expect(typed(["q", "u", "e", .tab]) == "queues")
    #expect(typed(["u", "n", "l", .tab]) == "unlock ")
    #expect(typed(["s", "o", .tab]) == "sort")
    let vhost = Array("vhost ").map(Key.character)
    #expect(typed(vhost + [.tab]) == "vhost /")
    #expect(typed(vhost + [.tab, .tab]) == "vhost /a")
    #expect(typed(vhost + [.tab, .tab, .tab, .tab]) == "vhost /")
    #expect(typed(vhost + [.backTab]) == "vhost b")
    #expect(typed(vhost + [.tab, .backspace, "b", .tab]) == "vhost b")
    #expect(typed(["x", "y", .tab]) == "xy")
}

@Test("the arrows go through earlier lines and back to what was typed")
func history() {
    let past = ["queues", "theme mono", "queues", "sort"]
    #expect(typed(["a", .up], history: past) == "sort")
    #expect(typed(["a", .up, .up], history: past) == "queues")
    #expect(typed(["a", .up, .up, .up, .up, .up], history: past) == "theme mono")
    #expect(typed(["a", .up, .up, .down, .down], history: past) == "a")
    #expect(typed(["a", .down], history: past) == "a")
    #expect(typed([.up], history: []) == "")
    #expect(typed([.up, "!", .up], history: past) == "sort")
}

@Test("the history keeps the last hundred lines, each once")
func boundedHistory() {
    var history = CommandHistory()
    for number in 0..<1000 { history.add("\(number % 150)") }
    #expect(history.lines.count == CommandHistory.limit)
    #expect(Set(history.lines).count == history.lines.count)
    #expect(history.lines.last == "99")
}

/// A console after a line was typed behind `:`.
private func running(_ line: String, lock: Lock = .open) throws -> (state: ConsoleState, effects: [Effect]) {
    var state = try Fixture.console(lock: lock)
    let effects = state.press([":"] + line.map(Key.character) + [.enter])
    return (state, effects)
}

@Test("the line behind : runs commands")
func runningCommands() throws {
    #expect(try running("overview").state.panel == .overview)
    #expect(try running("theme light").state.theme.name == "light")
    #expect(
        try running("theme pink").state.status?.text.hasPrefix("Unknown theme pink. Choose from dark,") == true)
    #expect(try running("theme ligth").state.status?.text == "Unknown theme ligth. Did you mean light?")

    #expect(try running("refresh 10").effects.contains(.monitor(.setInterval(.seconds(10)))))
    #expect(try running("refresh").effects.contains(.monitor(.refresh)))
    let listed = try running("vhost other one").effects.compactMap {
        if case .monitor(.list(let page)) = $0 { page } else { nil }
    }
    #expect(listed.map(\.vhost) == ["other one"])
    #expect(try running("tour off").state.tour == nil)
    #expect(try running("q").effects.contains(.quit))
    #expect(try running("purge").effects.contains { if case .reread = $0 { true } else { false } })
    let failed = try running("nope").state
    #expect(failed.status?.outcome == .failed)
    #expect(failed.lines[22] == " ! Unknown command :nope. Tab lists them all.")
}

@Test("an action that does not apply where the console is says where it does")
func commandElsewhere() throws {
    var state = try Fixture.console(panel: .nodes)
    _ = state.press(":purge".map(Key.character) + [.enter])
    #expect(
        state.status?.text
            == ":purge works in Overview, Queues, Problems, or when followed by a name.")
    #expect(state.dialog == nil)
    state = try Fixture.console(panel: .exchanges)
    _ = state.press(":declare".map(Key.character) + [.enter])
    guard let form = state.dialog as? Form else {
        Issue.record("no form")
        return
    }
    #expect(form.title == "Declare an exchange")
}

@Test(":unlock opens the lock with the endpoint's name only")
func unlockCommand() throws {
    let lock = Lock(name: "mq-1", isLoopback: false)
    #expect(try running("unlock mq-2", lock: lock).state.writeGuard.refusal(at: .seconds(100)) != nil)
    let open = try running("unlock mq-1", lock: lock).state
    #expect(open.writeGuard.refusal(at: open.now) == nil)
    #expect(open.lines[0].contains("unlocked 15m"))
    #expect(open.status?.text == "mq-1 is unlocked for 15m")
    #expect(open.lines[23].contains("purge"))
    #expect(try running("unlock mq-1").state.status?.text == "this endpoint is not locked")
}

@Test("the command line shows what it could become, and what a command does")
func commandView() throws {
    var state = try Fixture.console()
    _ = state.press(":th".map(Key.character))
    #expect(state.lines[22] == " theme")
    #expect(state.lines[23] == " :th")
    _ = state.press(["e", "m", .tab])
    #expect(state.lines[23] == " :theme")
    #expect(state.lines[22] == " dark  light  high-contrast  colour-blind-safe  terminal  mono")
    _ = state.press([.tab, .tab])
    #expect(state.lines[23] == " :theme light")
    _ = state.press([.control("u")] + "queues".map(Key.character))
    #expect(state.lines[22] == " every queue; takes the name of a queue")
    let narrow = try Fixture.console(columns: 40, rows: 10)
    for count in 0...40 {
        var state = narrow
        _ = state.press([":"] + Array(repeating: .tab, count: count))
        guard let prompt = state.dialog as? CommandPrompt else { continue }
        if let cycle = prompt.cycle { #expect(state.lines[8].contains(cycle.options[cycle.place])) }
    }
}

@Test("earlier lines come back with the arrows, pasted text runs nothing, Escape forgets the line")
func commandKeys() throws {
    var state = try Fixture.console()
    _ = state.press(":sort".map(Key.character) + [.enter, .escape, ":", .up])
    #expect(state.lines[23] == " :sort")
    _ = state.update(.paste(" x\nquit\n"), at: state.now)
    #expect(state.lines[23] == " :sort x")
    #expect(state.press([.escape]) == [])
    #expect(state.dialog == nil && state.commandHistory.lines == ["sort"])
    _ = state.press([":", .backspace])
    #expect(state.dialog == nil)
}
