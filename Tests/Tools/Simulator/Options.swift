import BrokerWorlds
import Foundation
import RaftWorld
import WarrenTestSupport

/// The command line. Read by hand, so that the build needs only the engine.
struct Options {
    static let usage = """
        usage: Tests/Tools/simulate [node] [cluster] [raft] OPTIONS      without a name: all three simulators

          --seeds N --first S   N seeds (20000) from S (1) on
          --jobs J              J processes at a time (one for each core)
          --twice               each seed in two processes, whose outcomes must be equal
          --hashes              print the trace hash of each seed
          --mistakes            instead: check that every mistake made on purpose is noticed
          --replay S            instead: one seed, step by step
            --mistake NAME      … with this mistake
            --world-of NAME     … in the world made for this mistake, but without the mistake

        Ctrl-C ends a run at any time. A seed that ends its process by a trap fails, and the other seeds go on.
        """

    enum Mode { case seeds, mistakes, replay, worker }

    var simulators: [Simulator] = []
    var mode = Mode.seeds
    var first: UInt64 = 1
    var count: UInt64 = 20_000
    var jobs = ProcessInfo.processInfo.activeProcessorCount
    var isTwice = false
    var printsHashes = false
    var mistake: String?
    var isPlanted = true

    /// Nil if an argument is unknown or lacks its value.
    init?(_ arguments: [String]) {
        let all: [Simulator] = [.node, .cluster, .raft]
        var rest = arguments[...]
        while let word = rest.popFirst() {
            switch word {
            case "--twice": isTwice = true
            case "--hashes": printsHashes = true
            case "--mistakes": mode = .mistakes
            case "--worker": mode = .worker
            case "--mistake", "--world-of":
                mistake = rest.popFirst() ?? ""
                isPlanted = word == "--mistake"
            case "--seeds", "--first", "--jobs", "--replay":
                guard let number = rest.popFirst().flatMap({ UInt32($0) }), number > 0 else { return nil }
                switch word {
                case "--seeds": count = UInt64(number)
                case "--first": first = UInt64(number)
                case "--jobs": jobs = Int(number)
                default:
                    mode = .replay
                    first = UInt64(number)
                }
            default:
                guard let named = all.first(where: { $0.name == word }) else { return nil }
                simulators.append(named)
            }
        }
        if simulators.isEmpty { simulators = all }
        if let mistake, mode != .replay || simulators.contains(where: { $0.mistakes[mistake] == nil }) { return nil }
    }
}
