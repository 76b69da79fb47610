import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenTerminal

/// The screens whose text is kept in `Goldens`, one file for each screen and size.
struct Screens {
    static let sizes = [Size(columns: 80, rows: 24), Size(columns: 120, rows: 40), Size(columns: 200, rows: 60)]
    static let folder = Repository.root.appending(path: "Tests/Console/ConsoleTests/Goldens")

    /// The panels, their details and the dialogs, each by the keys that lead to it from its panel.
    static let all: [(name: String, panel: PanelID, keys: [Key])] = [
        ("overview", .overview, []), ("diagnosis", .diagnosis, []), ("why", .overview, ["j", .enter]),
        ("queues", .queues, ["j", "j", "j"]),
        ("queue", .queues, ["j", "j", "j", .enter]), ("queue bindings", .queues, ["j", "j", "j", .enter, .tab]),
        ("exchanges", .exchanges, ["j", "j"]), ("exchange", .exchanges, ["j", "j", .enter]),
        ("connections", .connections, []), ("connection", .connections, ["j", .enter]),
        ("channels", .channels, []), ("channel", .channels, ["j", .enter]), ("nodes", .nodes, []),
        ("shovels", .shovels, ["j"]), ("upgrade", .upgrade, []),
        ("node", .nodes, [.enter]), ("help", .queues, ["?"]), ("actions", .queues, ["a"]), ("purge", .queues, ["p"]),
        ("declare", .queues, ["c"]), ("filter", .queues, ["/", "o", "r"]),
        ("users", .users, []), ("permissions", .permissions, []), ("permission", .permissions, [.enter]),
        ("policies", .policies, ["j"]), ("policy", .policies, ["j", .enter]),
        ("set policy", .policies, ["j", .enter, "e"]), ("marks", .queues, [" ", " ", .control("d")]),
        ("audit", .audit, ["j"]), ("finding", .audit, ["j", .enter]), ("drills", .drills, []),
        ("consumers", .consumers, ["G"]), ("consumer", .consumers, ["G", .enter]),
    ]

    /// The panels of a cluster that lost a node.
    static let cluster: [(name: String, panel: PanelID, keys: [Key])] = [
        ("failover", .failover, []), ("failover events", .failover, [.tab, "j"]), ("fault menu", .failover, ["f"]),
        ("nodes of a cluster", .nodes, ["j"]), ("node of a cluster", .nodes, ["j", .enter]),
    ]

    static func monitor() -> MonitorState {
        Fixture.objects { monitor in
            for step in 0...12 {
                let time = Duration.seconds(step * 5)
                monitor.history.record(Fixture.exchanges, as: { .exchange($0.id) }, { .init($0, step, time) }) { _ in
                    false
                }
                monitor.history.record(Fixture.channels, as: { .channel($0.name) }, { .init($0, step, time) }) { _ in
                    false
                }
            }
            var detail = Detail(target: .exchange(ObjectID(vhost: "/", name: "orders")))
            detail.outgoing = Fixture.bindings
            monitor.detail = Sample(value: detail, sampledAt: .seconds(60))
        }
    }

    /// Together these use every style that the others use.
    static let coloured = [
        "overview", "help", "actions", "purge", "declare", "marks", "audit", "contexts", "failover", "queues",
        "consumers", "tail", "set policy",
    ]

    /// Every screen, in a theme.
    static func frames(_ size: Size, theme: String = "dark") async throws -> [(name: String, frame: Frame)] {
        var states: [(String, ConsoleState)] = []
        for screen in all {
            var state = try Fixture.console(
                columns: size.columns, rows: size.rows, monitor: monitor(), panel: screen.panel)
            let effects = state.press(screen.keys)
            if state.dialog is ConfirmDialog, screen.panel == .queues { await state.plan(effects) }
            states.append((screen.name, state))
        }
        var board = try ContextFixture.board(size)
        _ = board.press(["G"])
        states.append(("contexts", board))
        for screen in cluster {
            var state = try FailoverFixture.console(columns: size.columns, rows: size.rows, panel: screen.panel)
            _ = state.press(screen.keys)
            states.append((screen.name, state))
        }
        states += try TailFixture.screens(size)
        states.append(("drill report", try Fixture.drilled(size)))
        states.append(("many queues", try CountingRig(size: size).state))
        return try states.map { name, state in
            var state = state
            state.theme = try #require(state.settings.themes.themes.first { $0.name == theme })
            return (name, state.render())
        }
    }
}

/// Compares a text with a file. After an intended change, `WARREN_UPDATE_GOLDENS=1 swift test --filter goldens` writes
/// the files again; then review the difference.
func expectGolden(_ seen: String, in file: URL, sourceLocation: SourceLocation = #_sourceLocation) throws {
    if ProcessInfo.processInfo.environment["WARREN_UPDATE_GOLDENS"] != nil {
        return try seen.write(to: file, atomically: true, encoding: .utf8)
    }
    let wanted = try String(contentsOf: file, encoding: .utf8)
    guard !seen.utf8.elementsEqual(wanted.utf8) else { return }
    let old = wanted.components(separatedBy: "\n")
    let new = seen.components(separatedBy: "\n")
    let line = zip(old, new).prefix { $0 == $1 }.count
    let was = old.dropFirst(line).first ?? ""
    let now = new.dropFirst(line).first ?? ""
    Issue.record("\(file.path):\(line + 1) differs:\nwas: \(was)\nnow: \(now)", sourceLocation: sourceLocation)
}

extension ObjectPoint {
    fileprivate init(_ exchange: ExchangeInfo, _ step: Int, _ time: Duration) {
        self = TrackedObject.point(exchange, at: time)
        incoming = incoming.map { $0 + Double(step % 4) * 10 }
    }

    fileprivate init(_ channel: ChannelInfo, _ step: Int, _ time: Duration) {
        self = TrackedObject.point(channel, at: time)
        outgoing = outgoing.map { $0 - Double(step % 3) * 20 }
    }
}

@Test("goldens: the text of every panel and detail at three sizes", arguments: Screens.sizes)
private func goldens(size: Size) async throws {
    let folder = Screens.folder.appending(path: "\(size.columns)x\(size.rows)")
    var unused = Set(try FileManager.default.contentsOfDirectory(atPath: folder.path))
    for (name, frame) in try await Screens.frames(size) {
        let file = name.replacing(" ", with: "-") + ".txt"
        try expectGolden(frame.text, in: folder.appending(path: file))
        unused.remove(file)
    }
    #expect(unused.isEmpty, "delete the files of screens that are gone")
}

@Test("goldens: the colours of some screens, which use every style", arguments: ["dark", "mono"])
private func goldensOfColours(theme: String) async throws {
    let all = try await Screens.frames(Screens.sizes[0], theme: theme)
    let chosen = all.filter { Screens.coloured.contains($0.name) }
    let seen = chosen.map { "== \($0.name)\n" + $0.frame.looks }.joined()
    try expectGolden(seen, in: Screens.folder.appending(path: "colours-\(theme).txt"))
    let styles = Set(all.flatMap(\.frame.styles))
    #expect(styles.subtracting(chosen.flatMap(\.frame.styles)).isEmpty, "add a screen to Screens.coloured")
    guard theme == "mono" else { return }
    for case .rgb(let red, let green, let blue) in styles.flatMap({ [$0.foreground, $0.background] }) {
        #expect(red == green && green == blue, "in mono there are greys only")
    }
}

extension Frame {
    fileprivate var styles: [Style] { (0..<size.rows).flatMap { row($0).map(\.style) } }

    /// The styles of each row as runs of cells, then a legend of the styles.
    fileprivate var looks: String {
        var names: [Style: String] = [:]
        var legend: [String] = []
        var looks = ""
        for row in 0..<size.rows {
            var runs: [(name: String, count: Int)] = []
            for cell in self.row(row) {
                let name = names[cell.style] ?? String(UnicodeScalar(UInt8(97 + names.count % 26)))
                if names.updateValue(name, forKey: cell.style) == nil { legend.append("\(name) \(cell.style)") }
                if runs.last?.name == name {
                    runs[runs.count - 1].count += 1
                } else {
                    runs.append((name, 1))
                }
            }
            looks += runs.map { "\($0.count)\($0.name)" }.joined(separator: " ") + "\n"
        }
        return looks + legend.joined(separator: ", ") + "\n"
    }
}
