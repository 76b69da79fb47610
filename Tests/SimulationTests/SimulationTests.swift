import Foundation
import Testing

@testable import Broker

/// The deterministic simulator of one node.
///
/// Each seed is a world of its own: clients that publish, consume, settle, commit, roll back, purge, declare and delete
/// at random over connections that fragment, delay, fill up, hang and break; storage that completes late; ticks that
/// come late; crashes and power losses, after which the node recovers from its disk. Every byte that the node writes is
/// checked; see `ServerObserver`, `ChannelModel`, `Ledger`, `Placement` and `Simulation+Ending`. The first seed is
/// fixed, so that every run of the tests is the same.
///
/// - `WARREN_SIMULATION_SEEDS=N` runs N seeds (say 1000, in release) instead of the few of an ordinary test run.
/// - `WARREN_SIMULATION_FIRST=F` begins with the seed F, so that several processes can share a long run.
/// - `WARREN_SIMULATION_SEED=S` runs the seed S alone and prints every step.
/// - `WARREN_SIMULATION_HASHES=FILE` writes a line "seed hash" for each seed, so that two processes can be compared:
///   their hashes are equal unless something depends on what differs between processes, as dictionaries do.
@Suite("A simulated node")
struct SimulationTests {
    private static let firstSeed: UInt64 = 1
    private static let ordinaryCount: UInt64 = 44
    /// How many seeds may pass before a planted fault is noticed.
    private static let faultSeeds: UInt64 = 200

    private static func number(_ name: String) -> UInt64? {
        ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) }
    }

    private static var seeds: ClosedRange<UInt64> {
        if let one = number("WARREN_SIMULATION_SEED") { return one...one }
        let first = number("WARREN_SIMULATION_FIRST") ?? firstSeed
        return first...(first + max(number("WARREN_SIMULATION_SEEDS") ?? ordinaryCount, 1) - 1)
    }

    private struct Outcome: Equatable {
        let hash: UInt64
        let steps: Int
        let statistics: Simulation.Statistics
        let failure: SimulationFailure?
    }

    private func run(
        _ seed: UInt64, fault: PlantedFault? = nil, worldFault: WorldFault? = nil, isReadable: Bool = false
    ) -> Outcome {
        let simulation = Simulation(seed: seed, fault: fault, worldFault: worldFault, isReadable: isReadable)
        var failure: SimulationFailure?
        do throws(SimulationFailure) {
            try simulation.run()
        } catch {
            failure = error
        }
        if isReadable, Self.number("WARREN_SIMULATION_SEED") != nil {
            let text = simulation.trace.lines.joined(separator: "\n") + "\n"
            FileHandle.standardOutput.write(Data(text.utf8))
        }
        return Outcome(
            hash: simulation.trace.hash, steps: simulation.step, statistics: simulation.statistics, failure: failure)
    }

    @Test("what clients may rely on holds in every seed, and a seed is the same run each time")
    func seeds() throws {
        var hashes: FileHandle?
        if let path = ProcessInfo.processInfo.environment["WARREN_SIMULATION_HASHES"] {
            try Data().write(to: URL(fileURLWithPath: path))
            hashes = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
        }
        var total = Simulation.Statistics()
        var failures = 0
        for seed in Self.seeds {
            let outcome = run(seed)
            if outcome.failure != nil {
                // The same run again, this time with its steps as text.
                let again = run(seed, isReadable: true)
                Issue.record("\(again.failure?.description ?? "seed \(seed) fails only without a readable trace")")
                failures += 1
                if failures == 10 { break }
            } else {
                let again = run(seed, isReadable: Self.number("WARREN_SIMULATION_SEED") != nil)
                #expect(again == outcome, "seed \(seed) is not the same run the second time")
            }
            try hashes?.write(contentsOf: Data("\(seed) \(hex(outcome.hash))\n".utf8))
            total.add(outcome.statistics)
        }
        if Self.seeds.count >= Int(Self.ordinaryCount) {
            #expect(total.lowest > 0, "something is never exercised: \(total)")
        }
    }

    @Test(
        "what the world does wrong on purpose is noticed as what a client would see of it",
        arguments: [
            (
                WorldFault.losesSyncedBatch,
                ["lost", "skipped", "comes back", "is back", "was returned", "no queue 'stable"]
            ),
            (WorldFault.wideTopicBinding, ["from stable-durable, where it cannot have gone"]),
            (WorldFault.uncheckedArguments, ["does not start after its crash"]),
            (WorldFault.forgottenLimit, ["in stable-dropping, which keeps \(Topology.lengthMax)"]),
            (
                WorldFault.shortLifetime,
                ["stable-fleeting is skipped", "stable-fleeting (confirmed) is lost"]
            ),
        ])
    func worldFault(_ fault: WorldFault, reasons: [String]) throws {
        let last = Self.firstSeed + Self.ordinaryCount - 1
        let caught = (Self.firstSeed...last).lazy.map { run($0, worldFault: fault) }.first { $0.failure != nil }
        let failure = try #require(caught?.failure, "no seed notices it")
        #expect(reasons.contains(where: failure.reason.contains), "\(failure.reason)")
        print("\(fault) is noticed by seed \(failure.seed): \(failure.reason)")
    }

    @Test(
        "mistakes that are made on purpose are noticed, and their seeds show them again",
        arguments: [
            // Two rules can notice this one: the confirm comes before the whole publish has arrived, or before the flush.
            (PlantedFault.confirmBeforeEnqueue, "a confirm of publish"),
            (.confirmInCommit, "before it was flushed"),
            (.unreadableFirstIndex, "does not start after its crash"),
            (.actOnEarlierPolicies, "is lost"),
        ])
    func plantedFault(_ fault: PlantedFault, reason: String) throws {
        let caught = (1...Self.faultSeeds).lazy.map { run($0, fault: fault) }.first { $0.failure != nil }
        let failure = try #require(caught?.failure, "no seed notices it")
        #expect(failure.reason.contains(reason))

        let again = try #require(run(failure.seed, fault: fault, isReadable: true).failure)
        #expect((again.step, again.hash, again.reason) == (failure.step, failure.hash, failure.reason))
        #expect(again.description.contains("WARREN_SIMULATION_SEED=\(failure.seed)"))
        #expect(run(failure.seed).failure == nil, "the seed fails without the fault")
        print("\(fault) is noticed by seed \(failure.seed): \(failure.reason)")
    }
}

extension Simulation.Statistics {
    mutating func add(_ other: Simulation.Statistics) {
        messages += other.messages
        confirms += other.confirms
        deliveries += other.deliveries
        redeliveries += other.redeliveries
        returns += other.returns
        cuts += other.cuts
        heartbeatTimeouts += other.heartbeatTimeouts
        channelErrors += other.channelErrors
        fullTransports += other.fullTransports
        refusals += other.refusals
        commits += other.commits
        largeCommits += other.largeCommits
        rollbacks += other.rollbacks
        crashes += other.crashes
        powerLosses += other.powerLosses
        tornBatches += other.tornBatches
        firstStartCrashes += other.firstStartCrashes
        nestedRefusals += other.nestedRefusals
        nestedRecoveries += other.nestedRecoveries
        expired += other.expired
        dropped += other.dropped
    }

    var lowest: Int {
        [
            messages, confirms, deliveries, redeliveries, returns, cuts, heartbeatTimeouts, channelErrors,
            fullTransports, refusals, commits, largeCommits, rollbacks, crashes, powerLosses, tornBatches, expired,
            dropped, firstStartCrashes, nestedRefusals, nestedRecoveries,
        ].min() ?? 0
    }
}
