import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenOverviewPanels

@Suite struct BoxAndChartTests {
    private func drawn(_ columns: Int, _ rows: Int, _ body: (inout Canvas) -> Void) throws -> Frame {
        var canvas = Canvas(Size(columns: columns, rows: rows), theme: try Fixture.themes.get().themes[0])
        body(&canvas)
        return canvas.frame
    }

    @Test("a box carries title, count, key and note, clips its body, and has an ASCII form")
    func box() throws {
        let frame = try drawn(24, 3) { canvas in
            canvas.draw(TitledBox("Queues", count: "7", key: "2", note: "1 idle"), in: Rect(canvas.size)) {
                $0.put("a line that is longer than the box", .text, column: 0, row: 0)
            }
        }
        #expect(frame.text == "╭─ Queues 7 ─────── 2 ─╮\n│ a line that is longe │\n╰───────────── 1 idle ─╯\n")
        #expect(frame.degraded(to: .ascii).line(0) == "+- Queues 7 ------- 2 -+")
    }

    @Test("a meter tells 1 MB from 135 MB, and only the whole limit fills it")
    func meter() {
        let meters = [1.0, 135, 6_143, 6_144, .nan].map { Meter.text($0 / 6_144, width: 12) }
        #expect(meters == ["············", "▪···········", "■■■■■■■■■■■▪", "■■■■■■■■■■■■", "············"])
    }

    @Test("a chart is filled up to its values, and leaves a gap where a value is missing")
    func chart() throws {
        let frame = try drawn(5, 2) { FilledChart([0, nil, 1, 75, 100], .depth).draw(in: Rect($0.size), &$0) }
        #expect(frame.text == "   ▄█\n▁ ▁██\n")
    }

    @Test("a time without samples is a gap in a chart, and the time between slow samples is not")
    func unmeasured() {
        func values(_ seconds: [Int]) -> [Double?] {
            TimeSeries.buckets(seconds, time: { .seconds($0) }, value: { _ in 1 }, end: .seconds(60), count: 6)
        }
        #expect(values([0, 1, 60]) == [1, nil, nil, nil, nil, 1] && values([-30, 0, 30]) == [1, 1, 1, 1, 1, 1])
    }

    @Test("each trend has its own scale, and a constant has none")
    func sparklines() throws {
        let state = try Fixture.console(columns: 120, rows: 40)
        let trends = ["invoices", "payments", "orders.eu.de"].map { name in
            state.lines.first { $0.contains(name) }?.filter { ("⠁"..."⣿").contains($0) } ?? ""
        }
        #expect(trends[0] == trends[1] && trends[0].hasPrefix("⣀") && trends[0].hasSuffix("⠉") && trends[2].isEmpty)
    }

    @Test("at 200×55 the boxes have the whole width, and tabs, heads, values and node names are whole words")
    func wholeWords() throws {
        let wanted: [(PanelID, [String])] = [
            (
                .queues,
                ["1 Overview", "8 Policies", "9 Consumers", "TYPE", "FORECAST", "CONSUMERS", "quorum"]
            ),
            (.channels, ["MODE", "PREFETCH", "UNCONFIRMED", "confirms"]), (.exchanges, ["ALTERNATE", "fanout"]),
            (.nodes, ["MEMORY/LIMIT", "rabbit@mq-3"]),
        ]
        for (panel, words) in wanted {
            let frame = try Fixture.console(columns: 200, rows: 55, monitor: Screens.monitor(), panel: panel).render()
            let text = frame.text
            let rows = (2..<53).map(frame.line)
            #expect(words.allSatisfy(text.contains), "\(text)")
            #expect(rows.allSatisfy { $0.count == 200 || !$0.contains("│") }, "\(text)")
        }
    }

    @Test("at 80 columns the blanks of text columns go to whole heads")
    func wholeHeads() throws {
        let monitor = Fixture.objects { $0.queues.value?.items.removeAll { $0.name.count > 12 } }
        let heads = try [PanelID.queues, .exchanges].map { try Fixture.console(monitor: monitor, panel: $0).texts[3] }
        #expect(
            heads == [
                "NAME READY▼ AGE FORECAST UNACKED IN/s OUT/s CONSUMERS",
                "EXCHANGE▲ TYPE ALTERNATE IN/s OUT/s IN",
            ])
    }

    @Test("the sentence about the selected row stands right under a short list, and charts fill the rest")
    func preview() throws {
        let lines = try Fixture.console(columns: 200, rows: 55).lines
        #expect(lines[14].hasPrefix("╭─ invoices ─") && lines[15].hasPrefix(" invoices: "))
        #expect(lines.contains { $0.hasPrefix("╭─ Backlog 1m ─") } && lines.contains { $0.contains(/^ 21\d\d\d ⣀/) })
    }

    @Test(
        "at 200×55 queues are listed under another object only if they belong to it",
        arguments: [
            (PanelID.exchanges, nil), (.consumers, nil), (.connections, nil),
            (.nodes, "╭─ Queues led by rabbit@mq-1 "),
        ])
    func relatedTables(panel: PanelID, title: String?) throws {
        let frame = try Fixture.console(columns: 200, rows: 55, monitor: Screens.monitor(), panel: panel).render()
        #expect(frame.text.contains(title ?? "╭─ Queues ") == (title != nil), "\(frame.text)")
    }

    @Test("a chart of rates starts at zero, and has a time axis")
    func scales() throws {
        let frame = try Fixture.console(columns: 200, rows: 55, monitor: Screens.monitor(), panel: .overview).render()
        #expect(frame.text.contains(/(?s)│ 3k .*│  0 .* now │/), "\(frame.text)")
    }

    @Test("a status message of two lines covers no border")
    func longStatus() throws {
        var state = try Fixture.console()
        _ = state.update(.done(String(repeating: "word ", count: 25)), at: state.now)
        let frame = state.render()
        #expect(frame.line(20).hasPrefix("╰") && frame.line(21).hasPrefix(" · word"), "\(frame.text)")
    }

    @Test("a long address is cut before the header leaves out the count of nodes")
    func longAddress() throws {
        let left = ["rabbitmq.production.eu-central-1.example:15671", "vhost:all", "nodes 2/3"]
        let header = Header(
            left: left.map { .init(text: $0, role: .text) }, right: [.init(text: "✖ mq-3 down", role: .critical)])
        let line = try drawn(60, 1) { header.draw(row: 0, &$0) }.line(0)
        #expect(line.hasPrefix(" rabbitmq") && line.hasSuffix("vhost:all  nodes 2/3  ✖ mq-3 down"), "\(line)")
    }

    @Test("a sentence that the detail has is not repeated above it")
    func sentenceOnce() throws {
        var state = try Fixture.console(columns: 120, rows: 40, monitor: Screens.monitor(), panel: .shovels)
        _ = state.press(["j"])
        #expect(state.lines.count { $0.contains("failed to connect to destination") } == 1)
    }

    @Test("a long sentence of a detail wraps, and a line of a table does not")
    func wrapping() {
        var detail = ObjectDetail(lines: [.row("a  table  line  stays", .text, nil)])
        detail.add(paragraph: "one two three four")
        #expect(
            detail.wrapped(to: 15).lines.dropFirst() == [.row("one two three", .text, nil), .row("four", .text, nil)])
    }

    @Test("a dialog dims the panel, but not the header")
    func dimming() throws {
        var state = try Fixture.console()
        let before = state.render()
        _ = state.press(["s"])
        let after = state.render()
        #expect(after[2, 4].style == state.theme.style(.border) && before[2, 4].style != after[2, 4].style)
        #expect(after[2, 0].style == before[2, 0].style)
    }

    @Test("in a list a name is red where messages are lost, and amber where they wait")
    func namesOfProblems() throws {
        let monitor = Fixture.objects {
            $0.channels.value?.items[1].messageStats?.dropUnroutable = Measured(9, rate: 3)
        }
        let names: [(PanelID, String, ThemeRole)] = [
            (.exchanges, "audit", .critical), (.connections, "order-taker", .critical),
            (.queues, "payments", .warning),
        ]
        for (panel, name, role) in names {
            let state = try Fixture.console(monitor: monitor, panel: panel)
            let row = try #require(state.lines.firstIndex { $0.hasPrefix(" " + name) })
            #expect(state.render()[2, row].style == state.theme.style(role), "\(name)")
        }
    }

    @Test("no series, meter or badge has the colour of a state")
    func coloursMeanOneThing() throws {
        for theme in try Fixture.themes.get().themes where theme.name != "mono" {
            let states = Set([ThemeRole.good, .warning, .critical].map { theme[$0].foreground })
            let others: [ThemeRole] = [.publish, .deliver, .ack, .depth, .confirm, .unacked, .meter, .badge]
            #expect(states.isDisjoint(with: others.map { theme[$0].foreground }), "\(theme.name)")
        }
    }

    @Test("the terminal theme paints no background, and its selection still shows")
    func terminalTheme() throws {
        var state = try Fixture.console()
        state.theme = try #require(state.settings.themes.themes.first { $0.name == "terminal" })
        let frame = state.render()
        let styles = (0..<24).flatMap { row in (0..<80).map { frame[$0, row].style } }
        #expect(styles.allSatisfy { $0.background == .default } && frame[2, 4].style.attributes.contains(.reverse))
    }

    @Test("a reversed selection leaves sparklines as they are", arguments: [PanelID.queues, .overview])
    func reversedSparkline(panel: PanelID) throws {
        var state = try Fixture.console(columns: 120, rows: 40, panel: panel)
        state.theme = try #require(state.settings.themes.themes.first { $0.name == "terminal" })
        if panel == .overview { _ = state.press([.tab]) }
        let frame = state.render()
        let row = try #require((0..<40).first { frame.line($0).hasPrefix("│>") })
        let blocks = (0..<120).map { frame[$0, row] }.filter { ("⠁"..."⣿").contains($0.text) }
        #expect(!blocks.isEmpty && !blocks.contains { $0.style.attributes.contains(.reverse) })
    }

    @Test("a theme file without the newer roles loads")
    func olderTheme() throws {
        let old = BuiltInThemes.all[0].1.components(separatedBy: "  confirm:")[0]
        let theme = try ThemeFile.parse(old, name: "old", file: "old.yaml")
        #expect(!old.contains("border") && theme[.border] == theme[.rule] && theme[.badge] == theme[.title])
    }
}
