public import WarrenTestSupport

extension Simulator {
    /// A whole cluster: `ClusterWorld`.
    public static let cluster = Simulator(
        name: "cluster", mistakes: Dictionary(uniqueKeysWithValues: reasons.map { ($0.key.rawValue, $0.value) })
    ) { setup in
        let fault = setup.mistake.flatMap { ClusterFault(rawValue: $0) }
        let world = ClusterWorld(
            seed: setup.seed, fault: setup.isPlanted ? fault : nil, madeFor: fault, isReadable: setup.isReadable)
        var failure: String?
        do throws(SimulationFailure) {
            try world.run()
        } catch {
            failure = error.description
        }
        return Outcome(hash: world.trace.hash, statistics: world.statistics, failure: failure, lines: world.trace.lines)
    }
}

private let reasons: [ClusterFault: [String]] = [
    .confirmBeforeMajority: ["applies another entry", "is lost", "which was committed"],
    .forgottenVote: ["both lead"],
    .staleLeaderAnswers: ["is lost", "is still there"],
    .lostDeduplication: ["as new, and was", "is there twice", "behind publish"],
    .truncatedCommit: ["has given up entries", "which was committed", "applies another entry", "is lost"],
    .unmirroredConfirm: ["is lost"],
    .deadLettersAgain: ["comes again after it was taken"],
    .forgottenPreparation: ["which a transaction has acknowledged", "is delivered again"],
    .unmarkedRedelivery: ["as new, and was"],
    .earlierPolicies: ["in classic-ruled, sent", "in quorum-ruled, sent"],
    .roomPromisedTwice: ["also as a dead letter"],
    .droppedForCommit: ["in quorum-short"],
]
