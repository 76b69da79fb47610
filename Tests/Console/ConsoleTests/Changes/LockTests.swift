import Testing
import WarrenChanges
import WarrenConfig
import WarrenConsoleKit
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenConsoleApp
@testable import WarrenQueuePanels

@Test("an endpoint beyond this machine opens locked, unless its context says otherwise")
func whoOpensLocked() {
    for (isLoopback, locked, isClosed) in [
        (true, nil, false), (false, nil, true), (false, false, false), (true, true, true), (false, true, true),
    ] as [(Bool, Bool?, Bool)] {
        #expect(Lock(name: "mq", isLoopback: isLoopback, locked: locked).isClosed(at: .zero) == isClosed)
    }
    #expect(!Lock.open.isClosed(at: .seconds(1_000_000)))
}

@Test("the right name opens a lock for 15 minutes, another name does not")
func unlocking() {
    var lock = Lock(name: "production", isLoopback: false)
    for name in ["", "prod", "Production", "production2"] {
        let isOpen = lock.unlock(name, at: .seconds(10))
        #expect(!isOpen)
        #expect(lock.isClosed(at: .seconds(10)))
    }
    let isOpen = lock.unlock("production", at: .seconds(10))
    #expect(isOpen)
    #expect(!lock.isClosed(at: .seconds(10)))
    #expect(lock.openFor(at: .seconds(70)) == .seconds(14 * 60))
    #expect(!lock.isClosed(at: .milliseconds(909_999)))
    #expect(lock.isClosed(at: .seconds(910)))
    // Unlocking again restarts the countdown.
    _ = lock.unlock("production", at: .seconds(900))
    #expect(!lock.isClosed(at: .seconds(1_799)))
}

@Test("the write guard lets nothing through that is read-only or locked, and says why")
func writeGuard() {
    var lock = Lock(name: "mq-1", isLoopback: false)
    #expect(WriteGuard(isReadOnly: true, lock: .open).refusal(at: .zero)?.contains("read-only") == true)
    #expect(
        WriteGuard(isReadOnly: false, lock: lock).refusal(at: .zero)
            == "mq-1 is locked; :unlock mq-1 unlocks it for 15m")
    #expect(WriteGuard(isReadOnly: false, lock: .open).refusal(at: .zero) == nil)
    _ = lock.unlock("mq-1", at: .zero)
    #expect(WriteGuard(isReadOnly: false, lock: lock).refusal(at: .zero) == nil)
    #expect(WriteGuard(isReadOnly: true, lock: lock).refusal(at: .zero) != nil)
}

@Test("on a locked endpoint every change is barred and the header says so")
func lockedConsole() throws {
    var state = try Fixture.console(lock: Lock(name: "mq-1", isLoopback: false))
    #expect(state.lines[0].contains("locked"))
    #expect(!state.lines[23].contains("purge"))
    for action in Action.all where action.isDangerous {
        let effects = state.perform(action)
        #expect(effects == [])
        #expect(state.dialog == nil)
        #expect(state.status?.text.contains(":unlock mq-1") == true)
    }
}

@Test("a dialog that was opened in time sends nothing once the lock has closed")
func lockClosesMeanwhile() throws {
    var state = try Fixture.console(lock: Lock(name: "mq-1", isLoopback: false))
    _ = state.writeGuard.lock.unlock("mq-1", at: state.now)
    guard case .reread(let ticket, _) = try #require(state.press(["p"]).first) else { return }
    _ = state.update(.reread(ticket, .success(.purging([Fixture.stalled(ready: 5)]))), at: state.now)
    #expect(state.lines[0].contains("unlocked 15m"))
    // By then the figures are so old that the queue is read again.
    for case .reread(let again, _) in state.update(.tick, at: state.now + Lock.openTime) {
        _ = state.update(.reread(again, .success(.purging([Fixture.stalled(ready: 5)]))), at: state.now)
    }
    let effects = state.press([.tab, .enter])
    #expect(!effects.contains { if case .perform = $0 { true } else { false } })
    #expect(state.status?.text == "purge: mq-1 is locked; :unlock mq-1 unlocks it for 15m")
}
