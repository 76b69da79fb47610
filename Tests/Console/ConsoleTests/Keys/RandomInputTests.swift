import Testing
import WarrenBasics
import WarrenConfig
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTestSupport

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

private let seeds = TestRun.seeds("WARREN_INPUT", 2, long: 8)

extension SplitMix64 {
    fileprivate mutating func text(of letters: [Character], upTo longest: Int) -> String {
        String((0..<Int.random(in: 0...longest, using: &self)).compactMap { _ in letters.randomElement(using: &self) })
    }
}

@Test("an expression means the same here and as a part of the server's filter", arguments: seeds)
func randomPatterns(seed: UInt64) throws {
    var dice = SplitMix64(seed: seed)
    let letters = Array("aab.()[]^$|*+?{}12,\\d-:")
    var compared = 0
    for _ in 0..<1_500 {
        let text = dice.text(of: letters, upTo: 9)
        guard let filter = try? Filter<QueueInfo>("~(a|.) !~\(text)"), !filter.hasLocalPart else { continue }
        let queues = (0..<4).map { _ in QueueInfo(vhost: "/", name: dice.text(of: Array("aab12.-"), upTo: 6)) }
        var request = QueuePageRequest()
        filter.apply(to: &request)
        #expect(try request.page(of: queues).items == filter.passing(queues), "~\(text), seed \(seed)")
        compared += 1
    }
    #expect(compared > 100)
}

@Test("no text is too odd for a filter or a command", arguments: seeds)
func randomLines(seed: UInt64) {
    var dice = SplitMix64(seed: seed)
    let letters = Array("aready!~\"=<>.()[]{}*+?|\\^$ ,-k019é漢\u{301}\u{202E}: vhost")
    let queues = Fixture.queues(step: 3)
    for _ in 0..<2_000 {
        let text = dice.text(of: letters, upTo: 24)
        do throws(FilterError) {
            let filter = try Filter<QueueInfo>(text)
            #expect(throws: Never.self, "\(text), seed \(seed)") { try filter.passing(queues) }
            _ = filter.serverPart
        } catch {
            #expect(error.column >= 1 && error.column <= text.count + 1, "\(text), seed \(seed)")
        }
        do throws(CommandError) {
            _ = try Command.parse(text)
        } catch {
            #expect(
                error.description.hasSuffix(".") || error.description.contains(/\. Did you mean :\S+\?$/),
                "\(text), seed \(seed)")
        }
        _ = CommandCandidates(vhosts: ["/"], themes: []).completions(of: text)
    }
}

@Test(
    "whatever keys are pressed at whatever size, the picture fits and nothing is changed",
    arguments: seeds)
func randomKeys(seed: UInt64) throws {
    var dice = SplitMix64(seed: seed)
    var keys: [Key] = Action.all.flatMap(\.defaultKeys)
    keys += [.tab, .backTab, .delete, .left, .right, .home, .end, .insert, .control("w"), .control("u"), .function(9)]
    keys += "orders!~>=9 k\"".map(Key.character)
    var state = try Fixture.console(lock: Lock(name: "mq", isLoopback: false))
    for step in 0..<250 {
        let effects: [Effect]
        switch Int.random(in: 0..<40, using: &dice) {
        case 0:
            let size = Size(
                columns: Int.random(in: 0...130, using: &dice), rows: Int.random(in: 0...50, using: &dice))
            effects = state.update(.resize(size), at: state.now)
        case 1: effects = state.update(.paste("x\u{1B}[2J\ny"), at: state.now)
        case 2:
            let mouse = MouseEvent(
                column: Int.random(in: -1...140, using: &dice), row: Int.random(in: -1...60, using: &dice),
                button: .left)
            effects = state.update(.mouse(mouse), at: state.now)
        case 3: effects = state.update(.monitor(Fixture.monitor()), at: state.now)
        default: effects = state.press([keys.randomElement(using: &dice) ?? .enter])
        }
        // The console is locked, and random keys never type the name that unlocks it.
        #expect(!effects.contains { if case .perform = $0 { true } else { false } }, "seed \(seed), step \(step)")
        let frame = state.render()
        #expect(frame.size == state.size)
        #expect(frame.text.unicodeScalars.allSatisfy { $0 == "\n" || $0.properties.generalCategory != .control })
    }
}
