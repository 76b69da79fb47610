import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp

/// A console that has just sent the declaration of a queue with these arguments.
private func declared(_ arguments: String) throws -> (ConsoleState, ConsoleOrder) {
    var state = try Fixture.console(monitor: Fixture.objects())
    state.enter(text: "cjobs")
    _ = state.press(Array(repeating: .tab, count: 8))
    state.enter(text: arguments)
    let sent = state.pressAndCheck([.enter]).compactMap {
        if case .perform(let consoleOrder) = $0 { consoleOrder } else { nil }
    }
    return (state, try #require(sent.first))
}

private let reason =
    "inequivalent arg 'x-max-length' for queue 'jobs' in vhost '/': received the value '5' of type 'long' but current "
    + "is none, and this reason is longer than the three lines of a receipt can ever be, so that only the form can "
    + "show it up to its very last word: end"

@Test("a form that the broker refuses comes back with what was typed, and with the whole reason")
func refusedFormComesBack() throws {
    var (state, consoleOrder) = try declared("x-max-length=5")
    _ = state.update(.performed(consoleOrder, .failure(.refused("queue 'jobs'", reason: reason))), at: state.now)
    let form = try #require(state.form)
    #expect(form.fields.map(\.text) == ["jobs", "/", "classic", "no", "", "", "yes", "no", "x-max-length=5", "no"])
    #expect(form.focus == 8)
    #expect(state.lines.contains { $0.contains("The broker refused") } && state.lines.contains { $0.contains(" end ") })
}

@Test("a new user needs a name that the API can address and that is not taken")
func nameOfNewUser() {
    func problem(with name: String) -> String? {
        do throws(Form.Problem) {
            try Form.check(newName: name, field: .name, of: "user", taken: ["ann"])
            return nil
        } catch {
            return error.text
        }
    }
    #expect(problem(with: "") == "a user needs a name")
    #expect(problem(with: "..") == "the management API cannot address this name")
    #expect(problem(with: "ann") == "this user already exists; select it to edit it")
    #expect(problem(with: "bob") == nil)
}

@Test("a late refusal does not take the screen; the form has the text when it is opened again")
func lateRefusal() throws {
    var (state, consoleOrder) = try declared("x-max-length=5")
    _ = state.press(["j"])
    _ = state.update(.performed(consoleOrder, .failure(.refused("queue 'jobs'", reason: reason))), at: state.now)
    #expect(state.dialog == nil)
    _ = state.press(["c"])
    #expect(state.form?.fields[0].text == "jobs" && state.form?.refusal?.hasSuffix("end") == true)
    _ = state.press([.escape, "c"])
    #expect(state.form?.fields[0].text == "")
}

@Test(
    "a form does not come back if its change was made, or may have been",
    arguments: [
        Result<OrderResult, EndpointError>.success(.accepted), .failure(.timedOut("mq", after: .seconds(5))),
    ])
func acceptedForm(result: Result<OrderResult, EndpointError>) throws {
    var (state, consoleOrder) = try declared("")
    _ = state.update(.performed(consoleOrder, result), at: state.now)
    #expect(state.dialog == nil)
    _ = state.press(["c"])
    #expect(state.form?.fields[0].text == "")
}

@Test(
    "arguments are checked before they are sent",
    arguments: [
        ("x-delivery-limit=3,", "x-delivery-limit: '3,' is not a whole number"),
        ("x-message-ttl=60x", "x-message-ttl: '60x' is neither a number of milliseconds nor a time such as 30s"),
        ("x-expires=0s", "x-expires: '0s' is less than 1"),
        ("x-expires=0", "x-expires: '0' is less than 1"),
        ("x-overflow=drop", "x-overflow: 'drop' is not one of drop-head, reject-publish, reject-publish-dlx"),
        ("x-single-active-consumer=yes", "x-single-active-consumer: 'yes' is neither true nor false"),
        ("x-max-age=7w", "x-max-age: '7w' is not an age such as 7D or 12h"),
        ("x-max-age=", "x-max-age: '' is not an age such as 7D or 12h"),
        ("max-length=5", "unknown name max-length. Did you mean x-max-length?"),
        ("x-max-lenght=5", "unknown name x-max-lenght. Did you mean x-max-length?"),
        ("mesage_ttl=5", "unknown name mesage_ttl. Did you mean x-message-ttl?"),
        ("x_max_length=5", "unknown name x_max_length. Did you mean x-max-length?"),
        ("a=1 a=2", "a appears twice"), ("a=[1, 2", "a: [1, 2 is not valid JSON"), ("=1", "'=1' is not name=value"),
    ])
func badArguments(text: String, problem: String) {
    #expect(throws: Form.Problem(.arguments, problem)) {
        try Form.arguments(text, field: .arguments, known: .queueArguments)
    }
}

@Test("a routing key of digits stays a text, and an unknown argument keeps the type that it looks like")
func argumentTypes() throws {
    let arguments = try Form.arguments(
        "x-dead-letter-routing-key=404 own=404 on=true", field: .arguments, known: .queueArguments)
    #expect(arguments == ["x-dead-letter-routing-key": "404", "own": 404, "on": true])
}

@Test("arguments with lists, spaces and texts that look like numbers are read back as they were")
func argumentsRoundTrip() throws {
    let arguments: [String: JSONValue] = [
        "nodes": .array(["rabbit@a", "b ]\" c"]), "digits": "12", "word": "true", "spaced": "a b", "empty": "",
        "table": .object(["a": 1]), "line": "a\nb", "plain": "x=y", "bracket": "[",
    ]
    #expect(try Form.arguments(Form.text(of: arguments), field: .arguments) == arguments)
}

@Test("the right arrow completes a name, and then takes the next one")
func completingNames() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    state.enter(text: "Mord")
    #expect(state.lines.contains { $0.contains("→ orders.eu  ") })
    _ = state.press([.right])
    let first = state.form?.fields[0].text
    _ = state.press([.right])
    #expect(first == "orders.eu" && state.form?.fields[0].text.hasPrefix("orders.") == true)
    #expect(state.form?.fields[0].text != first)
}

@Test("the right arrow completes the names of arguments and their values; the form polls the exchanges for it")
func completingArguments() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    #expect(state.press(["c"]) == [.monitor(.show(PanelID.queues.resources.union([.exchanges])))])
    _ = state.press(Array(repeating: .tab, count: 8))
    for word in ["overf", "r", " letter-ex", "au"] {
        state.enter(text: word)
        _ = state.press([.right])
    }
    #expect(state.form?.fields[.arguments].text == "x-overflow=reject-publish x-dead-letter-exchange=audit")
}

@Test("a password is shown as stars")
func secretField() throws {
    var state = try Fixture.console()
    state.open(
        Form.withNextStep("Login", verb: "Go", fields: [.secret(FieldKey("password"))], at: state.now) { _ in
            { _ in [] }
        })
    state.enter(text: "s3cret")
    #expect(state.form?.fields[0].text == "s3cret")
    #expect(state.lines.contains { $0.contains("password    ******") } && !state.lines.joined().contains("s3cret"))
}

@Test("a refused form does not come back for an object of the same name in another vhost")
func refusalOfAnotherObject() throws {
    var state = try Fixture.console()
    func bind(in vhost: String) -> Form { .bind(to: QueueID(vhost: vhost, name: "jobs"), at: state.now) }
    state.open(bind(in: "a"))
    state.enter(text: "missing")
    guard case .perform(let consoleOrder)? = state.pressAndCheck([.enter]).first else {
        Issue.record("nothing was sent")
        return
    }
    _ = state.press(["j"])
    _ = state.update(.performed(consoleOrder, .failure(.notFound("exchange 'missing'"))), at: state.now)
    state.open(bind(in: "b"))
    #expect(state.form?.fields[0].text == "" && state.form?.refusal == nil)
    state.open(bind(in: "a"))
    #expect(state.form?.fields[0].text == "missing")
}

@Test("the shortest name is completed first, and the form names the unit of the value")
func shortestFirst() throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    _ = state.press(["c"] + Array(repeating: .tab, count: 8))
    state.enter(text: "max-l")
    _ = state.press([.right])
    #expect(state.form?.fields[.arguments].text == "x-max-length=")
    state.enter(text: "5 x-message-ttl=")
    #expect(state.lines.contains { $0.contains("x-message-ttl is in milliseconds") })
}

@Test("the type of a new queue follows the vhost's default until the user chooses one")
func typeFollowsVhost() throws {
    var shop = VhostInfo(name: "shop")
    shop.defaultQueueType = "quorum"
    var state = try Fixture.console(monitor: Fixture.objects { $0.vhosts.value?.append(shop) })
    _ = state.press(["c", .tab])
    state.enter(text: "shop")
    #expect(state.form?.fields[2].text == "quorum")
    _ = state.press([.tab, .left, .backTab, .backspace, "p"])
    #expect(state.form?.fields[2].text == "classic")
}

@Test("a new queue is selected when it is listed, unless the user has selected another", arguments: [false, true])
func newRowIsSelected(hasMoved: Bool) throws {
    var (state, consoleOrder) = try declared("")
    _ = state.update(.performed(consoleOrder, .success(.accepted)), at: state.now)
    if hasMoved { _ = state.press(["j"]) }
    _ = state.update(.monitor(Fixture.objects { $0.queues.value?.items.append(Fixture.stub("jobs")) }), at: state.now)
    #expect(state.queues.selection?.name == (hasMoved ? "orders.eu" : "jobs"))
}

@Test("a duration in the arguments can have a unit, and is sent as the broker expects it")
func durationsInArguments() throws {
    let text = "x-message-ttl=30s x-expires=1d x-consumer-timeout=250 x-max-age=7d note=5m"
    let expected: [String: JSONValue] = [
        "x-message-ttl": 30_000, "x-expires": 86_400_000, "x-consumer-timeout": 250, "x-max-age": "7D", "note": "5m",
    ]
    #expect(try Form.arguments(text, field: .arguments, known: .queueArguments) == expected)
}

@Test("the message TTL of a new queue can have a unit", arguments: ["2h", "120m", "7200s", "7200"])
func messageTTLWithUnit(text: String) throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    state.enter(text: "cjobs")
    _ = state.press(Array(repeating: .tab, count: 5))
    state.enter(text: text)
    #expect(
        state.form?.summary == [
            "Creates jobs with x-message-ttl=7200000.",
            "Applications must declare it with the same arguments, unless you set them by policy.",
        ])
}

@Test("a form's fields come first, and do not move while its preview and its errors change", arguments: [24, 36, 55])
func fieldsStayInPlace(rows: Int) throws {
    var state = try Fixture.console(monitor: Fixture.objects())
    state.size = Size(columns: 120, rows: rows)
    func place() throws -> [Int] {
        let row = try #require(state.lines.firstIndex { $0.contains("╭ Declare a queue") })
        #expect(state.lines[row + 1].contains(#/│[ >]name /#))
        let column = try #require(state.lines[row + 4].firstRange(of: "dead-letter queue")).lowerBound
        return [row, state.lines[row + 4][..<column].count]
    }
    _ = state.press(["c"])
    let first = try place()
    _ = state.press([.enter])
    #expect(try state.shows("! a queue") && place() == first)
    state.enter(text: "jobs")
    _ = state.press([.tab, .tab, .tab, " "])
    #expect(try state.shows("Creates jobs.dlq") && place() == first)
}
