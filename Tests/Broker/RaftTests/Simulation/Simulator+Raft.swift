public import WarrenTestSupport

@testable import WarrenRaft

extension Simulator {
    /// Election and replication alone: `World`. Any of its checks may notice a mistake.
    public static let raft = Simulator(
        name: "raft", mistakes: Dictionary(uniqueKeysWithValues: PlantedFault.allCases.map { ("\($0)", ["step"]) })
    ) { setup in
        let world = World(setup)
        var failure: String?
        do throws(Checker.Failure) {
            try world.run(actions: 250)
        } catch {
            failure = "step \(world.statistics.steps): \(error)"
        }
        return Outcome(hash: world.trace.value, statistics: world.statistics, failure: failure)
    }
}

extension World {
    /// An ordinary world, or the one in which a mistake is found soon.
    fileprivate convenience init(_ setup: Simulator.Setup) {
        let seed = setup.seed
        let fault = PlantedFault.allCases.first { "\($0)" == setup.mistake }
        var size = 3
        var weather = FaultRates.stormy
        switch fault {
        case nil:
            size = [3, 5, 3, 5, 1][Int(seed % 5)]
            if seed % 3 != 0 { weather = .changeable }
        case .countSelfUnsynced: break
        case .forgetVote, .truncateCommitted, .confirmBeforeMajority:
            // Many elections and many late messages.
            size = 5
            weather.isSettled = true
            weather.stormPercent = 70
            weather.lostPercent = 40
            weather.latePercent = 40
            weather.backAtOncePercent = 90
        case .countOldTerms, .keepReplacedLog:
            // Many crashes, and leaders with entries that no other member has.
            weather.isSettled = true
            weather.stormPercent = 20
            weather.lostPercent = 5
            weather.isNarrow = false
            weather.tornSnapshotPercent = 60
            weather.ambushPercent = 15
        }
        self.init(seed: seed, size: size, weather: weather, fault: setup.isPlanted ? fault : nil)
    }
}
