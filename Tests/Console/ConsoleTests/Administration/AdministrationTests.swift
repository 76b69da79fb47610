import Foundation
import Testing
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenAdminPanels
@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor

private func console(_ panel: PanelID, product: EndpointCapabilities.Product = .rabbitMQ) throws -> ConsoleState {
    let monitor = Fixture.objects { monitor in
        monitor.capabilities?.product = product
        monitor.capabilities?.user = EndpointUser(name: "guest", tags: [.administrator])
        monitor.vhosts.value = (["/"] + (1...30).map { "tenant-\($0)" }).map(VhostInfo.init)
    }
    return try Fixture.console(monitor: monitor, panel: panel)
}

private func keys(_ text: String) -> [Key] {
    text.map { character in
        switch character {
        case "\t": .tab
        case "\n": .enter
        default: .character(character)
        }
    }
}

extension [Effect] {
    var sent: ConsoleOrder? { lazy.compactMap { if case .perform(let sent) = $0 { sent } else { nil } }.first }
}

extension ConsoleState {
    fileprivate var screen: String { lines.joined(separator: "\n") }
}

@Suite("users, permissions, vhosts and parameters")
struct AdministrationTests {
    @Test("a new password reaches neither the screen nor the action log")
    func passwordIsHidden() throws {
        var state = try console(.users)
        _ = state.press(keys("cbob\ts3cret\ts3cret"))
        #expect(!state.screen.contains("s3cret"))
        let consoleOrder = try #require(state.press(keys("\n")).sent)
        #expect((consoleOrder.request as? UserChange)?.password == .new("s3cret"))
        let record = try JSONEncoder().encode(ActionRecord(consoleOrder.order, endpoint: "", time: Date()))
        #expect(!String(decoding: record, as: UTF8.self).contains("s3cret"))
    }

    @Test(
        "the form of a user says what is wrong",
        arguments: [
            ("capp\tx\tx", "this user already exists"), ("cbob", "type a password"),
            ("cbob\tx\ty", "the same password again"),
            ("cbob\tx\tx\t ", "switch this off"), ("cbob\tx\tx\t\t\t3,", "a whole number"), ("c..", "cannot address"),
        ])
    func userProblems(typed: String, problem: String) throws {
        var state = try console(.users)
        #expect(state.press(keys(typed + "\n\n")).sent == nil)
        #expect(state.form?.problem?.text.contains(problem) == true)
    }

    @Test("new tags keep the password, and an emptied limit is removed")
    func onlyTags() throws {
        var state = try console(.users)
        let effects = state.press(keys("e\t\t\tmonitoring\t\t") + [.control("u"), .enter])
        let change = try #require(effects.sent?.request as? UserChange)
        #expect(change.password == .kept && change.tags == ["monitoring"])
        #expect(change.limits.changed.isEmpty && change.limits.removed.map(\.name) == [LimitInfo.channels])
    }

    @Test("the login in use loses its tag only after a confirmation that says so")
    func ownLogin() async throws {
        var state = try console(.users)
        let effects = state.press(keys("je\t\t\t") + [.control("u"), .enter])
        #expect(effects.sent == nil)
        let source = PlanSource(FixtureEndpoint(user: state.monitor.capabilities?.user))
        for case .reread(let ticket, let consoleOrder) in effects {
            let radius = try await consoleOrder.order.readBlastRadius(source, .empty)
            _ = state.update(.reread(ticket, .success(radius)), at: state.now)
        }
        #expect(state.screen.contains("It loses the administrator tag"))
        #expect(state.press([.tab, .enter]).sent?.words.title == "guest")
    }

    @Test("an empty vhost is deleted only after its name was typed")
    func typedName() throws {
        var state = try console(.vhosts)
        for case .reread(let ticket, _) in state.press([.control("d")]) {
            _ = state.update(.reread(ticket, .success(BlastRadius(needsTypedName: true) { _ in [] })), at: state.now)
        }
        #expect(state.screen.contains("Type the vhost's name") && state.press([.tab, .enter]).sent == nil)
        #expect(state.press(["/", .enter]).sent == .deleteVhost("/"))
    }

    @Test("the selected cell of the matrix stays with its vhost when another vhost appears before it")
    func matrixSelection() throws {
        var state = try console(.permissions)
        _ = state.press(Array(repeating: .right, count: 12))
        let cell = try #require(state.targetObject)
        #expect(
            state.lines[3].contains(cell.id.vhost)
                && state.screen.contains("app cannot connect to vhost \(cell.id.vhost)"))
        var monitor = state.monitor
        monitor.vhosts.value?.append(VhostInfo(name: "a"))
        _ = state.update(.monitor(monitor), at: state.now)
        let asked = state.press(keys("c\n"))
        #expect(
            state.answer(asked, with: .empty).sent == .setPermission(PermissionInfo(user: "app", vhost: cell.id.vhost)))
    }

    @Test("LavinMQ is offered no topic permissions and no limits of users")
    func lavinMQ() throws {
        var state = try console(.permissions, product: .lavinMQ)
        #expect(state.refusal(of: .setTopicPermission)?.hasSuffix("does not support topic permissions") == true)
        _ = state.press(keys(":users\ne"))
        #expect(state.form?.fields.last?.label == "tags")
    }

    @Test(
        "an expression is put into words only where the words are exact",
        arguments: [
            (".*", "all names"), ("", "no names"), (#"^app\..*"#, "names that begin with \"app.\""),
            ("^a$|b$|c", "names that equal \"a\" or end with \"b\" or contain \"c\""),
            ("^a.b", "names that match ^a.b"),
            ("^(a|b)", "names that match ^(a|b)"), (#"^q\d"#, #"names that match ^q\d"#), ("a|", "names that match a|"),
            (#"a\.*"#, #"names that match a\.*"#), (#"a\$"#, #"names that match a\$"#),
        ])
    func words(expression: String, words: String) { #expect(NameRule(expression).words() == words) }

    @Test("the default exchange is amq.default for RabbitMQ and the empty name for LavinMQ")
    func defaultExchange() {
        func answer(_ write: String, _ product: EndpointCapabilities.Product) -> ObjectRights.Answer? {
            ObjectRights.all(
                of: PermissionInfo(user: "u", vhost: "/", write: write), queues: [],
                exchanges: [ExchangeInfo(vhost: "/", name: "")], on: EndpointCapabilities(product: product, version: "")
            )[0].answers[.publish]
        }
        #expect(answer("default", .rabbitMQ) == .yes && answer("default", .lavinMQ) == .no)
        #expect(answer("^(|a)$", .rabbitMQ) == .no && answer("^(|a)$", .lavinMQ) == .yes)
        #expect(answer("(?<=q.)default", .rabbitMQ) == .yes && answer("(", .rabbitMQ) == .unknown)
    }

    @Test(
        "passwords in URIs are hidden",
        arguments: [
            ("amqp://u:p@h:5672/v", "amqp://u:***@h:5672/v"), ("amqp://h:5672", "amqp://h:5672"),
            ("amqp://u:p@s/s@h amqps://a:b@c", "amqp://u:***@h amqps://a:***@c"), ("amqp://u@h", "amqp://u@h"),
            ("amqps://h?password=p&verify=x", "amqps://h?password=***&verify=x"),
            ("host=h Password=a=b port=1", "host=h Password=*** port=1"),
            ("https://h?token=t&client_secret=s&n=1", "https://h?token=***&client_secret=***&n=1"),
        ])
    func hidden(text: String, shown: String) {
        #expect(text.hidingPasswords == shown && shown.hidingPasswords == shown)
    }

    @Test("an edited parameter gets its hidden password back, unless its address has changed")
    func maskIsNeverSent() {
        let stored = Fixture.upstream.value
        let shown = Fixture.upstream.hidingPasswords.value
        let edited: JSONValue = ["uri": "amqp://fed:***@dc2/%2F", "prefetch-count": 5]
        #expect(
            edited.restoringPasswords(shown: shown, stored: stored) == [
                "uri": "amqp://fed:s3cret@dc2/%2F", "prefetch-count": 5,
            ])
        let moved: JSONValue = ["uri": ["amqp://fed:***@dc3/%2F"]]
        #expect(moved.restoringPasswords(shown: shown, stored: stored) == nil)
        #expect(moved.filling(password: "a@ü") == ["uri": ["amqp://fed:a%40%C3%BC@dc3/%2F"]])
    }
}
