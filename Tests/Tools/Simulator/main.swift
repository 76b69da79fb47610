import Foundation
import Synchronization
import WarrenTestSupport

/// Writes a line at once: a trap must not lose it.
func say(_ line: String, end: String = "\n") { FileHandle.standardOutput.write(Data((line + end).utf8)) }

/// Does the work for all items, on so many threads.
func inParallel<Item: Sendable>(_ items: [Item], jobs: Int, _ work: @escaping @Sendable (Item) -> Void) {
    let queue = OperationQueue()
    queue.maxConcurrentOperationCount = jobs
    for item in items { queue.addOperation { work(item) } }
    queue.waitUntilAllOperationsAreFinished()
}

/// Runs seeds in a worker process, which prints each outcome as a line of JSON. Goes on behind a seed that traps.
func outcomes(of seeds: Range<UInt64>, in simulator: Simulator) -> [Simulator.Outcome] {
    var outcomes: [Simulator.Outcome] = []
    while case let rest = seeds.dropFirst(outcomes.count), !rest.isEmpty {
        let options = [simulator.name, "--worker", "--first", "\(rest.lowerBound)", "--seeds", "\(rest.count)"]
        guard let worker = try? Command.run([CommandLine.arguments[0]] + options) else {
            fatalError("cannot start \(CommandLine.arguments[0])")
        }
        outcomes += worker.output.split(separator: "\n").compactMap {
            try? JSONDecoder().decode(Simulator.Outcome.self, from: Data($0.utf8))
        }
        if outcomes.count < seeds.count {
            let said = worker.errors.split(separator: "\n").first ?? "status \(worker.status)"
            outcomes.append(Simulator.Outcome(hash: 0, statistics: (), failure: "its process ended: \(said)"))
        }
    }
    return outcomes
}

/// Runs many seeds, and returns whether all pass.
func runSeeds(_ simulator: Simulator, _ options: Options) -> Bool {
    // Long enough that the start of a process does not count, and short enough for progress to be seen.
    let chunk: UInt64 = 20
    // So many seeds have every kind of event.
    let coveringCount: UInt64 = 60
    let end = options.first + options.count
    let total = Mutex((done: 0, failed: 0, counts: [String: Int]()))
    inParallel(Array(stride(from: options.first, to: end, by: Int(chunk))), jobs: options.jobs) { first in
        let seeds = first..<min(first + chunk, end)
        let once = outcomes(of: seeds, in: simulator)
        let again = options.isTwice ? outcomes(of: seeds, in: simulator) : once
        total.withLock { total in
            for (seed, (one, other)) in zip(seeds, zip(once, again)) {
                total.done += 1
                total.counts.merge(one.counts, uniquingKeysWith: +)
                if options.printsHashes { say(String(format: "%llu %016llx", seed, one.hash)) }
                guard let reason = one.failure ?? (one == other ? nil : "differs between two processes") else {
                    continue
                }
                total.failed += 1
                say("\(simulator.failure(Simulator.Setup(seed: seed), reason))")
            }
            if isatty(STDOUT_FILENO) == 1 { say("\(total.done) seeds, \(total.failed) failed ", end: "\r") }
        }
    }
    let (done, failed, counts) = total.withLock { $0 }
    say("\(simulator.name): \(done) seeds\(options.isTwice ? ", each in two processes" : ""), \(failed) failed")
    let missing = options.count < coveringCount ? [] : counts.filter { $0.value == 0 }.keys.sorted()
    if !missing.isEmpty { say("\(simulator.name): no seed has \(missing.joined(separator: ", "))") }
    return failed == 0 && missing.isEmpty
}

/// Returns whether all mistakes are noticed.
func findMistakes(_ simulator: Simulator, _ options: Options) -> Bool {
    let passes = Mutex(true)
    inParallel(simulator.mistakes.keys.sorted(), jobs: options.jobs) { mistake in
        do throws(Simulator.Failure) {
            say("\(mistake) is noticed: \(try simulator.find(mistake))")
        } catch {
            say("FAILED: \(error)")
            passes.withLock { $0 = false }
        }
    }
    return passes.withLock { $0 }
}

/// Prints the steps of one seed, and returns whether it passes.
func replay(_ simulator: Simulator, _ options: Options) -> Bool {
    var setup = Simulator.Setup(seed: options.first, mistake: options.mistake)
    setup.isPlanted = options.isPlanted
    setup.isReadable = true
    let outcome = simulator.run(setup)
    let counts = outcome.counts.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", ")
    say((outcome.lines + [counts, outcome.failure ?? "passed"]).joined(separator: "\n"))
    return outcome.failure == nil
}

func run(_ simulator: Simulator, _ options: Options) throws -> Bool {
    switch options.mode {
    case .seeds: return runSeeds(simulator, options)
    case .mistakes: return findMistakes(simulator, options)
    case .replay: return replay(simulator, options)
    case .worker:
        for seed in options.first..<options.first + options.count {
            say(String(decoding: try JSONEncoder().encode(simulator.run(Simulator.Setup(seed: seed))), as: UTF8.self))
        }
        return true
    }
}

guard let options = Options(Array(CommandLine.arguments.dropFirst())) else {
    say(Options.usage)
    exit(2)
}
exit(try options.simulators.map { try run($0, options) }.contains(false) ? 1 : 0)
