import Testing
import WarrenPattern

@Test(
    "a policy's pattern matches what Erlang's re matches",
    arguments: [
        ("", "anything", true), ("^orders$", "orders", true), ("^orders$", "Orders", false),
        ("^orders$", "orders\n", true), ("^orders\\z", "orders\n", false), ("orders", "my.orders.1", true),
        ("^(?!amq\\.)", "amq.direct", false), ("^(?!amq\\.)", "orders", true), ("^(?!amq\\.).*", "", true),
        ("^(?=.*\\d)(?!.*x).+$", "a1", true), ("^(?=.*\\d)(?!.*x).+$", "a1x", false),
        ("^(?=.*\\d)(?!.*x).+$", "a", false), ("^((?!tmp).)*$", "a.tmp.b", false), ("^((?!tmp).)*$", "a.tm.b", true),
        ("(?i)^ORDERS", "orders.1", true), ("^a(?i:B)c$", "abc", true), ("^a(?i:B)c$", "abC", false),
        ("^a((?i)b)c$", "aBc", true), ("^a((?i)b)c$", "aBC", false), ("\\.(jobs|events)$", "x.events", true),
        ("^a.c$", "a\nc", false), ("(?s)^a.c$", "a\nc", true), ("(?m)^b$", "a\nb\nc", true), ("^b$", "a\nb\nc", false),
        ("\\bjob\\b", "a.job.b", true), ("\\bjob\\b", "jobs", false), ("\\Bob", "job", true),
        ("^[[:alpha:]_]+$", "a_b", true), ("^[[:^digit:]]+$", "a1", false), ("^[]a]+$", "]a", true),
        ("^[^]a]$", "]", false), ("^[\\w.-]+$", "a-b.c", true), ("^[a-c-e]+$", "a-e", true), ("^[+--]$", ",", true),
        ("^a{2,3}?$", "aaa", true), ("a{", "a{", true),
        ("^\\Qa.b\\E$", "a.b", true), ("^\\Qa.b\\E$", "axb", false), ("^\\x41\\x{42}\\103$", "ABC", true),
        ("^\\x41\\x{42}\\0103$", "AB\u{8}3", true), ("^(?x) a b # c\n c$", "abc", true), ("(|a)*$", "b", true),
        ("^(a*)*b$", "aaab", true), ("^(a|b*)*$", "abbac", false), ("^(?<n>a)(?P<m>b)$", "ab", true),
        ("^(?#comment)a$", "a", true), ("^é$", "é", true), ("^.$", "é", false), ("^..$", "é", true),
        ("^\\w{3}$", "é1", false), ("a$|^b", "bc", true), ("(?!)", "a", false), ("^(?=a)*b$", "b", true),
        ("(a)\\1", "aa", true), ("(a)\\1", "ab", false), ("(?<=a)b", "ab", true), ("(?<!a)b", "ab", false),
        ("(?>a+)a", "aaa", false), ("a++b", "aab", true), ("^(a)(?1)$", "aa", true), ("(*UTF)^\\p{L}$", "é", true),
        ("^\\w", "é", true), ("^\\w+$", "ê", true), ("(?i)^\\xe3", "é", true), ("\\s", "à", false),
        ("^a\0b$", "a\0b", true), ("^a$", "a\0b", false),
    ])
func matching(text: String, name: String, matches: Bool) throws {
    #expect(try Pattern(text).matches(name) == matches)
}

@Test("options ignore case, and take whole letters")
func options() throws {
    #expect(try Pattern("^CAF..$", .ignoresCase).matches("café"))
    #expect(try !Pattern("É", .ignoresCase).matches("café"))
    #expect(try Pattern("^...É$", [.ignoresCase, .unicode]).matches("café"))
}

@Test(
    "a hyphen behind a class and an unknown escape are characters, as in RabbitMQ 3.10",
    arguments: [
        (#"^[\w-.]+$"#, #"^[\w\-.]+$"#, "a-b.c"), (#"[[:digit:]-z][\d-z]"#, #"[[:digit:]\-z][\d\-z]"#, "--"),
        (#"\y\I"#, #"\x79\x49"#, "yI"), (#"[\B]"#, #"[\x42]"#, "B"),
    ])
func olderSyntax(text: String, portable: String, name: String) throws {
    let pattern = try Pattern(text)
    #expect(try pattern.matches(name) && !pattern.matches("/"))
    #expect(pattern.text == text && pattern.portableText == portable)
}

@Test(
    "a text that is no pattern is refused in PCRE2's words",
    arguments: [
        ("(", "missing closing parenthesis"), ("a)", "unmatched closing parenthesis"), ("[a", "missing terminating ]"),
        ("[]", "missing terminating ]"), ("*", "repeatable item"), ("a**", "repeatable item"),
        ("^*", "repeatable item"), ("{1}", "repeatable item"), ("(*)", "repeatable item"), ("\\", "\\ at end"),
        ("a{3,1}", "numbers out of order"), ("a{70000}", "number too big"), ("[b-a]", "range out of order"),
        ("[a-\\d]", "invalid range"), ("(?z)", "unrecognized character after (?"), ("(?", "missing closing"),
        ("[[:foo:]]", "unknown POSIX class"), ("(?#abc", "missing ) after"), ("[[.a.]]", "collating elements"),
        ("(?<n>a)(?<n>b)", "the same name"), ("(?<1a>b)", "non-digit"), ("\\L", "does not support"),
        ("(a)\\2", "non-existent subpattern"),
    ])
func invalid(text: String, words: String) throws {
    let error = try #require(throws: Pattern.Invalid.self) { try Pattern(text) }
    #expect(error.problem.contains(words) && !error.isOnlyHere, "\(error)")
    #expect((0...text.utf8.count).contains(error.offset))
}

@Test("at most 32 characters of the older syntax are accepted")
func olderSyntaxLimit() throws {
    _ = try Pattern(String(repeating: #"\y"#, count: 32))
    #expect(throws: Pattern.Invalid.self) { try Pattern(String(repeating: #"\y"#, count: 33)) }
}

@Test("the place of an error counts the bytes as they were written")
func place() {
    let error = #expect(throws: Pattern.Invalid.self) { try Pattern(#"é[\w-.]\y("#) }
    #expect(error?.offset == 11)
}

@Test(
    "a pattern that is too long, too large or too deep, or whose result would be unreliable, is refused here alone",
    arguments: [
        String(repeating: "a", count: Pattern.maxLength + 1), "((a{99}){99}){999}",
        String(repeating: "(", count: 500) + String(repeating: ")", count: 500), "\\C", "(*LIMIT_HEAP=1)a",
    ])
func refusedHere(text: String) {
    let error = #expect(throws: Pattern.Invalid.self) { try Pattern(text) }
    #expect(error?.isOnlyHere == true)
}

@Suite("the limit of matching")
struct LimitTests {
    private let pattern: Pattern

    /// The textbook case: each further "a" doubles the steps.
    init() throws { pattern = try Pattern("^(a+)+$") }

    private func name(_ count: Int) -> String { String(repeating: "a", count: count) + "!" }

    @Test("a match that takes too many steps is an error that names the pattern, and the next match works")
    func reached() throws {
        let error = #expect(throws: Pattern.LimitReached.self) { try pattern.matches(name(30)) }
        #expect(error?.description == "the pattern '^(a+)+$' reached the limit of matching on '\(name(30))'")
        #expect(try pattern.matches("aaa") && !pattern.matches(name(3)))
    }

    @Test("the steps of all start positions count together")
    func startPositions() throws {
        let part = String(repeating: "a", count: 12) + "!"
        let unanchored = try Pattern("(a+)+$")
        #expect(try !unanchored.matches(part))
        #expect(throws: Pattern.LimitReached.self) { try unanchored.matches(String(repeating: part, count: 19)) }
    }

    @Test("the memory for backtracking is limited too")
    func memory() throws {
        var budget = Pattern.Budget()
        let recursive = try Pattern("^(a(?1)?)" + String(repeating: "()", count: 1_000))
        #expect(throws: Pattern.LimitReached.self) { try recursive.matches(name(250), budget: &budget) }
        #expect(budget.spent < Pattern.maxSteps / 2)
    }

    @Test("matches below the limit use up a shared budget, and usual matches never do")
    func budget() throws {
        var budget = Pattern.Budget(steps: Pattern.maxSteps)
        #expect(try !pattern.matches(name(12), budget: &budget))
        #expect(throws: Pattern.LimitReached.self) {
            for _ in 0..<100 { _ = try pattern.matches(name(12), budget: &budget) }
        }
        let usual = try Pattern(#"^(?=.*orders)(?!.*\.dlq$)"#)
        for number in 0..<2_000 { #expect(try usual.matches("eu.retail.orders.\(number)", budget: &budget)) }
    }

    @Test(
        "usual patterns stay below the limit on the longest name",
        arguments: [#"[a-z.]+\.dlq$"#, #".*\..*\.dlq$"#, #"^((?!tmp).)*\.dlq$"#, #"(.+)\.(dlq|retry)$"#])
    func usual(text: String) throws {
        #expect(try !Pattern(text).matches(String(repeating: "quotes.dlq.eu.x", count: 17)))
    }

    @Test("a match takes the same steps on every thread and at every time")
    func deterministic() async {
        let pattern = pattern
        let name = name(8)
        let counts = await withTaskGroup(of: Int.self) { group in
            for _ in 0..<20 {
                group.addTask {
                    var budget = Pattern.Budget()
                    #expect((try? pattern.matches(name, budget: &budget)) == false)
                    return budget.spent
                }
            }
            return await group.reduce(into: Set<Int>()) { $0.insert($1) }
        }
        #expect(counts.count == 1 && counts.first != 0)
    }
}
