public import WarrenTestSupport

@testable import WarrenEngine

extension Simulator {
    /// One node: `Simulation`.
    ///
    /// Clients publish, consume, settle, commit, roll back, purge, declare and delete at random, over connections that
    /// fragment, delay, fill up, hang and break. Storage and ticks are late. The node crashes, loses power and recovers.
    /// Every byte that it writes is checked: see `ServerObserver`, `ChannelModel`, `Ledger`, `Placement` and
    /// `Simulation+Ending`.
    public static let node = Simulator(
        name: "node",
        mistakes: Dictionary(
            uniqueKeysWithValues: inNode.map { ("\($0.key)", [$0.value]) } + inWorld.map { ("\($0.key)", $0.value) })
    ) { setup in
        let planted = setup.isPlanted ? setup.mistake : nil
        let world = Simulation(
            seed: setup.seed, fault: inNode.keys.first { "\($0)" == planted },
            worldFault: inWorld.keys.first { "\($0)" == planted }, isReadable: setup.isReadable)
        var failure: String?
        do throws(SimulationFailure) {
            try world.run()
        } catch {
            failure = error.description
        }
        return Outcome(hash: world.trace.hash, statistics: world.statistics, failure: failure, lines: world.trace.lines)
    }
}

private let inNode: [PlantedFault: String] = [
    // Two rules can notice this one: the confirm comes before the whole publish has arrived, or before the flush.
    .confirmBeforeEnqueue: "a confirm of publish",
    .confirmInCommit: "before it was flushed",
    .unreadableFirstIndex: "does not start after its crash",
    .actOnEarlierPolicies: "is lost",
]

private let inWorld: [WorldFault: [String]] = [
    .losesSyncedBatch: ["lost", "skipped", "comes back", "is back", "was returned", "no queue 'stable"],
    .wideTopicBinding: ["from stable-durable, where it cannot have gone"],
    .uncheckedArguments: ["does not start after its crash"],
    .forgottenLimit: ["in stable-dropping, which keeps \(Topology.lengthMax)"],
    .shortLifetime: ["stable-fleeting is skipped", "stable-fleeting (confirmed) is lost"],
]
