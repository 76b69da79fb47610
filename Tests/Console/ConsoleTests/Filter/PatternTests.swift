import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenPattern
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Test(
    "expressions match as in PCRE, in either case",
    arguments: [
        ("abc", "xABCx", true), ("^abc$", "abc", true), ("^abc$", "abcd", false), ("a.c", "a\nc", false),
        ("a|b", "xb", true), ("^(?:a|bc)+$", "abcbca", true), ("^(a|bc)+$", "abcb", false), ("^$", "", true),
        ("[a-c]x", "BX", true), ("[^a-c]x", "Bx", false), ("[^a-c]x", "dx", true), ("[]x]", "]", true),
        ("[a\\-z]", "-", true), ("[a\\-z]", "m", false), ("[-a]", "-", true), ("[\\d.]+$", "v1.2", true),
        ("\\d{3}", "ab12", false), ("\\d{3}", "ab123", true), ("^a{2,}$", "aaa", true), ("^a{2,}$", "a", false),
        ("^a{1,2}$", "aaa", false), ("^a{0}b$", "b", true), ("\\D", "123", false), ("^\\w+$", "a_1", true),
        ("\\W", "a_1", false), ("\\.", "ab", false), ("é", "CAFÉ", true), ("漢.$", "漢字", true), ("()", "", true),
        ("(|a)b", "b", true), ("(a*)*b", "aaab", true), ("a||b", "", true), ("[\\D]", "1a", true),
        ("^[^\\d]$", "1", false), ("x*", "", true), ("\\^", "a^", true), ("[\\d-z]", "-", true),
        ("(?i)jobs", "JOBS", true), ("(?-i)jobs", "JOBS", false), ("\\bjobs", "my.jobs", true),
        ("\\bjobs", "myjobs", false), ("o.*?s", "orders", true), ("(?<!\\.dlq)$", "a.dlq", false),
    ])
func patterns(text: String, name: String, matches: Bool) throws {
    let passing = try Filter<QueueInfo>("~" + text).passing([QueueInfo(vhost: "/", name: name)])
    #expect(passing.isEmpty != matches)
}

@Test("a server gets only an expression with few repetitions, none in another, that can be part of a longer one")
func plainPatterns() throws {
    let plain = [
        "abc", "a*b+", #"^orders\..*\.dlq$"#, "a*|b|c", "o.*?s", #"^(eu|us)(\.dlq)?$"#, "(?i)jobs", #"(?<!\.dlq)$"#,
        #"[*+?(]\*\+\?x{2,3}"#, "[[:alpha:]]+",
    ]
    for text in plain { #expect(try Pattern(text).isPlain, "\(text)") }
    let others = [
        "(a*)b*c*", "(a*)*", "(a?b)+", "(a|a)*", "a{1,9}b?c+", #"(a)\1"#, "(a)(?1)", "(?<n>a)", #"\Qa"#, "(?x)a#",
        "(*UTF)a",
    ]
    for text in others { #expect(try !Pattern(text).isPlain, "\(text)") }
}

/// Each further "a" doubles the steps of `^(a+)+$`.
private let hardName = String(repeating: "a", count: 30) + "!"

@Test("a filter that reaches the limit of matching names its pattern, lists no row, and stays open on Enter")
func limitInThePanel() throws {
    let queues = ["aaa", "b", hardName].map { QueueInfo(vhost: "/", name: $0) }
    var state = try Fixture.console(columns: 160, monitor: Fixture.monitor { $0.queues.value = Page(whole: queues) })
    _ = state.press("/~^(a+)+$".map(Key.character) + [.enter])
    #expect(state.lines[2].contains("the pattern '^(a+)+$' reached the limit of matching on '\(hardName)'"))
    #expect(state.queues.rows.isEmpty && state.queues.filter.isEmpty)
}

@Test("a filter that reaches the limit on a queue of another page says so above the list")
func limitInTheCounts() throws {
    var rig = try CountingRig { $0.queues.append(QueueInfo(vhost: "/", name: hardName)) }
    // Pasted: typed letter by letter, its beginning would bring that queue onto the page.
    rig.type("/")
    rig.handle(.paste("~^(a+)+$"))
    rig.press([.enter])
    #expect(!rig.names.contains(hardName))
    #expect(rig.text.contains("filter failed: the pattern '^(a+)+$' reached the limit"), "\(rig.text)")
    rig.press([.escape])
    #expect(!rig.text.contains("reached the limit"))
}
