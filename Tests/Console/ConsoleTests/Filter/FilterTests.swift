import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenPanelKit
@testable import WarrenQueuePanels

/// The names of the fixture's queues that pass.
private func passing(_ text: String) throws -> [String] {
    let filter = try Filter<QueueInfo>(text)
    return try filter.passing(Fixture.queues(step: 12)).map(\.name)
}

@Test(
    "a filter chooses by text, inverse, expression and field, and all its terms must hold",
    arguments: [
        ("ORD", ["orders.eu", "orders.us", "orders.eu.de.retail.dead-letter"]),
        ("!a !o", []), ("7fq2C", ["amq.gen-7fQ2cXyTz0Lk3vB9wA"]), ("mail", ["mail"]), ("mails", []), ("mäil", []),
        ("orders !dead", ["orders.eu", "orders.us"]),
        ("~^orders\\.(eu|us)$", ["orders.eu", "orders.us"]),
        ("!~[ae]", ["invoices", "orders.eu", "orders.us"].filter { !$0.contains("e") }),
        ("ready>1000", ["invoices", "orders.eu"]), ("ready>1.8k ready<=2K", ["orders.eu"]),
        ("unacked>=50", ["invoices", "orders.eu"]),
        ("consumers=0", ["orders.eu.de.retail.dead-letter"]),
        ("type=QUORUM in>500", ["orders.eu", "orders.us"]),
        ("state!=running", ["amq.gen-7fQ2cXyTz0Lk3vB9wA"]), ("vhost=/ mail", ["mail"]),
        ("!ready<100 !ready>1000", ["orders.us", "payments"]),
        ("memory=140k name=mail", ["mail"]), ("memory<140k", []), ("durable=no", []), ("durable=yes rep", ["reports"]),
    ] as [(String, [String])])
func filters(text: String, names: [String]) throws {
    #expect(try passing(text) == names)
}

@Test("an empty filter lets everything pass and is not in force")
func emptyFilter() throws {
    for text in ["", "   "] {
        #expect(try passing(text).count == 9)
        #expect(try Filter<QueueInfo>(text).isEmpty)
    }
    #expect(Filter<QueueInfo>().isEmpty)
}

@Test("what the broker does not provide passes no comparison, turned around or not")
func missingValues() throws {
    for text in ["ready=0", "!ready=0", "ready!=0", "!state=running"] {
        #expect(!(try passing(text).contains("reports")), "\(text)")
    }
}

@Test("quotes keep spaces and signs")
func quotes() throws {
    let queues = ["a = b", "a=b", "~x", "!x", "a b"].map { QueueInfo(vhost: "/", name: $0) }
    for (text, names) in [
        ("\"a = b\"", ["a = b"]), ("\"a=\"b", ["a=b"]), ("\"~\"", ["~x"]), ("\"!x\"", ["!x"]), ("!\"!\" x", ["~x"]),
        ("name=\"a b\"", ["a b"]), ("\"a b\"", ["a b"]), ("~\"a b|x\"", ["~x", "!x", "a b"]),
    ] {
        let filter = try Filter<QueueInfo>(text)
        #expect(try filter.passing(queues).map(\.name) == names, "\(text)")
    }
}

@Test(
    "a filter that cannot be read says what is wrong, where, and what is expected",
    arguments: [
        ("!", 2, "nothing to search for", "text, ~regex or a field"),
        ("mail \"a b", 6, "the quote is not closed", "a second \""),
        ("x redy>5", 3, "there is no field 'redy'", "ready, or quotes"),
        ("colour=red", 1, "there is no field 'colour'", "one of name, vhost,"),
        (">5", 1, "no field before '>'", "one of name, vhost,"),
        ("!=5", 2, "no field before '='", "one of name"),
        ("ready>", 7, "no value", "a number such as 1000, 10k or 2M"),
        ("ready>1x", 7, "'1x' is invalid", "a number such as"), ("ready>1.2.3", 7, "'1.2.3' is invalid", "a number"),
        ("ready>.5", 7, "'.5' is invalid", "a number"), ("ready>1e9", 7, "'1e9' is invalid", "a number"),
        ("ready>99999999999999999999", 7, "is invalid", "a number"), ("ready==5", 7, "'=5' is invalid", "a number"),
        ("memory<1Q", 8, "'1Q' is invalid", "a size such as"),
        ("state>running", 6, "'state' is not a number", "= or !="),
        ("durable=perhaps", 9, "'perhaps' is invalid", "true or false"), ("type=\"\"", 6, "no value", "text"),
        ("~", 2, "nothing to search for", "a regular expression"),
        ("a ~(b", 6, "missing closing parenthesis", "a regular expression"),
        ("~é[漢", 5, "missing terminating ]", "a regular expression"),
        ("~(?<é>a)(?&b)x", 12, "non-existent subpattern", "a regular expression"),
    ] as [(String, Int, String, String)])
func filterErrors(text: String, column: Int, problem: String, expected: String) {
    #expect {
        try Filter<QueueInfo>(text)
    } throws: { error in
        guard let error = error as? FilterError else { return false }
        let isRight =
            error.column == column && error.problem.contains(problem) && error.expected.hasPrefix(expected)
        if !isRight { Issue.record("\(error)") }
        return isRight
    }
}

@Test(
    "names go to the server, as one text or as an expression; fields and dear expressions stay",
    arguments: [
        ("ord", "ord", false, false), ("ready>5", "", false, true), ("ord ready>5", "ord", false, true),
        ("!a.b(", "^(?!.*a\\.b\\()", true, false), ("a !b", "^(?=.*a)(?!.*b)", true, false),
        ("~^a.*b$", "^a.*b$", true, false), ("~^a|b x", "^(?=.*(?:^a|b))(?=.*x)", true, false),
        ("~(a+)+ x", "x", false, true), ("~a*b*c*", "", false, true), ("", "", false, false),
    ] as [(String, String, Bool, Bool)])
func serverPart(text: String, name: String, isRegex: Bool, hasLocalPart: Bool) throws {
    let filter = try Filter<QueueInfo>(text)
    #expect(filter.serverPart == ServerNameFilter(text: name, isRegex: isRegex))
    #expect(filter.hasLocalPart == hasLocalPart)
}

@Test(
    "what goes to the server means there what it means here",
    arguments: ["ord !dead", "~^orders", "!~e.$", "~(eu|us)$ !x", "a.b", "~[^a-y0-9.-]", "~^[a-m]\\w+$", "!a !b"])
func serverAgrees(text: String) throws {
    let filter = try Filter<QueueInfo>(text)
    var request = QueuePageRequest()
    filter.apply(to: &request)
    let queues = Fixture.queues(step: 12) + ["A.B", "axb", "Zoo"].map { QueueInfo(vhost: "/", name: $0) }
    #expect(try request.page(of: queues).items.map(\.name) == filter.passing(queues).map(\.name))
    #expect(!filter.hasLocalPart)
}

@Test(
    "the help of every list explains its fields, and a filter can name each",
    arguments: PanelID.allCases.filter { $0.listing != nil })
func fields(panel: PanelID) throws {
    let listing = try #require(panel.listing)
    let fields = listing.filterHelp.dropFirst(3)
    #expect(Set(fields.map(\.form)).count == fields.count && !fields.isEmpty)
    if [.queues, .exchanges, .connections, .channels, .nodes].contains(panel) { #expect(fields.first?.form == "name") }
    let state = try Fixture.console(monitor: MonitorState(endpoints: []))
    for (name, meaning) in fields {
        #expect(!name.contains { "<>=!~\" ".contains($0) || $0.isUppercase })
        #expect(!meaning.isEmpty)
        #expect(["1", "yes", "5m"].contains { listing.passing(listing.rows(state), "\(name)=\($0)").error == nil })
    }
}

@Test("a field filter keeps the rows that pass, says how many, and Escape clears it")
func fieldFilterInThePanel() throws {
    var state = try Fixture.console(columns: 120)
    _ = state.press("/unacked>=50".map(Key.character))
    #expect(state.queues.rows.map(\.ref.name) == ["invoices", "orders.eu"])
    _ = state.press([.enter])
    #expect(state.queues.rows.map(\.ref.name) == ["invoices", "orders.eu"])
    _ = state.update(.monitor(Fixture.monitor()), at: state.now)
    #expect(state.queues.rows.map(\.ref.name) == ["invoices", "orders.eu"])
    #expect(state.lines[2].contains("2 of 9 queues  filter unacked>=50"))
    let page = Fixture.monitor { monitor in
        let items = monitor.queues.value?.items ?? []
        monitor.queues.value = Page(items: items, page: 1, pageSize: 9, filteredCount: 10_000, totalCount: 10_000)
    }
    _ = state.update(.monitor(page), at: state.now)
    #expect(state.lines[2].contains("filter unacked>=50  2 on this page match"))
    _ = state.press([.escape])
    _ = state.update(.monitor(Fixture.monitor()), at: state.now)
    #expect(state.queues.rows.count == 9)
}

@Test("a filter with an error stays open on Enter, shows the error and hides no row")
func filterErrorInThePanel() throws {
    var state = try Fixture.console(columns: 160)
    _ = state.press("/redy>5".map(Key.character) + [.enter])
    guard state.dialog is FilterPrompt else {
        Issue.record("the filter has closed")
        return
    }
    #expect(state.lines[2].contains("column 1: there is no field 'redy'; expected ready, or"))
    #expect(state.lines.suffix(6).contains { $0.contains("quotes") }, "the end of the error, above the footer")

    #expect(state.queues.rows.count == 9 && state.queues.filter.isEmpty)
}

@Test("a filter says that it cannot judge a queue whose figure is unknown, unless another term rules the queue out")
func filterOnUnknownFigure() throws {
    let queues = ["orders", "mail"].map { QueueInfo(vhost: "/", name: $0) }
    var state = try Fixture.console(columns: 120, monitor: Fixture.monitor(queues: queues))
    _ = state.press("/ord consumers=0".map(Key.character) + [.enter])
    #expect(state.queues.rows.isEmpty && state.lines[2].contains("1 unknown"))
    #expect(state.lines.contains { $0.contains("The filter cannot judge 1 queue") })
}

@Test(
    "a lower bound passes or fails only if every age up to the upper bound would",
    arguments: [
        ("age>5m", .infinity, true), ("age<5m", .infinity, false), ("age>=9m", .infinity, true),
        ("age>12m", .infinity, nil), ("age<12m", .infinity, nil), ("!age>12m", .infinity, nil), ("age=10m", 660, nil),
        ("age<12m", 660, true), ("age>12m", 660, false), ("age=9m", 540, true),
    ] as [(String, Double, Bool?)])
func lowerBound(text: String, upperBound: Double, outcome: Bool?) throws {
    let age = Column<Int>.age("AGE", 6, 0, "", { $0 }).upTo { _ in upperBound }.field("age")
    let filter = try Filter(text, columns: [age], searchesColumns: false)
    #expect(try filter.passing([540]) == (outcome == true ? [540] : []))
    #expect(try filter.undecidedCount(in: [540]) == (outcome == nil ? 1 : 0))
}
