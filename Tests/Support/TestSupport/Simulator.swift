/// One of the deterministic simulators, as the tests and the program in `Tests/Tools/Simulator` run it.
public struct Simulator: Sendable {
    /// The world of a run.
    public struct Setup: Sendable {
        /// Decides everything that happens.
        public let seed: UInt64
        /// The mistake that this world is made to find: a key of `mistakes`.
        public var mistake: String?
        /// False leaves the mistake out of its world.
        public var isPlanted = true
        /// Whether to keep each step as text, which costs time.
        public var isReadable = false

        /// An ordinary world, or one with a mistake.
        public init(seed: UInt64, mistake: String? = nil) {
            self.seed = seed
            self.mistake = mistake
        }
    }

    /// The result of a run. The same setup has the same outcome in every process.
    public struct Outcome: Codable, Equatable, Sendable {
        /// The hash of everything that happened.
        public let hash: UInt64
        /// How often each kind of event occurred.
        public let counts: [String: Int]
        /// What the checks found.
        public let failure: String?
        /// The steps of a readable run.
        public let lines: [String]

        /// - Parameter statistics: A struct with a count for each kind of event.
        public init(hash: UInt64, statistics: Any, failure: String?, lines: [String] = []) {
            self.hash = hash
            self.failure = failure
            self.lines = lines
            counts = Mirror(reflecting: statistics).children.reduce(into: [:]) { $0[$1.label ?? ""] = $1.value as? Int }
        }
    }

    /// Its name on the command line of `Tests/Tools/simulate`.
    public let name: String
    /// The mistakes that can be made on purpose, each with words of the failures that may report it first.
    public let mistakes: [String: [String]]
    /// Makes a world, runs it to its end and checks it.
    public let run: @Sendable (Setup) -> Outcome

    /// Makes a simulator.
    public init(name: String, mistakes: [String: [String]], run: @escaping @Sendable (Setup) -> Outcome) {
        self.name = name
        self.mistakes = mistakes
        self.run = run
    }

    /// One line for each of the first seeds, for comparison with another process.
    /// - Throws: `Failure` for the first seed in which the checks find a fault.
    public func fingerprints(seeds: UInt64) throws(Failure) -> String {
        try (1...seeds).map { seed throws(Failure) in
            let outcome = run(Setup(seed: seed))
            if let failure = outcome.failure { throw self.failure(Setup(seed: seed), failure) }
            return "\(seed) \(outcome.hash) \(outcome.counts.sorted { $0.key < $1.key })\n"
        }.joined()
    }

    /// Plants a mistake in one seed after another, and returns the first failure.
    /// - Throws: `Failure` if no seed notices the mistake, or the seed fails for another reason or not each time.
    public func find(_ mistake: String) throws(Failure) -> Failure {
        let maxSeeds: UInt64 = 200
        for seed in 1...maxSeeds {
            var setup = Setup(seed: seed, mistake: mistake)
            let outcome = run(setup)
            guard let reason = outcome.failure else { continue }
            guard mistakes[mistake, default: []].contains(where: { reason.contains($0) }) else {
                throw failure(setup, "fails for another reason: \(reason)")
            }
            setup.isReadable = true
            let again = run(setup)
            guard (again.hash, again.failure) == (outcome.hash, reason) else {
                throw failure(setup, "is not the same run the second time")
            }
            let found = failure(setup, reason)
            setup.isPlanted = false
            setup.isReadable = false
            if let reason = run(setup).failure { throw failure(setup, "fails without the mistake: \(reason)") }
            return found
        }
        throw Failure(description: "\(name): none of \(maxSeeds) seeds notices \(mistake)")
    }

    /// A failure with the command that replays it.
    public func failure(_ setup: Setup, _ reason: String) -> Failure {
        let mistake = setup.mistake.map { " \(setup.isPlanted ? "--mistake" : "--world-of") \($0)" } ?? ""
        let replay = "Tests/Tools/simulate \(name) --replay \(setup.seed)\(mistake)"
        return Failure(description: "\(name) seed \(setup.seed), \(reason)\n  replay: \(replay)")
    }

    /// What the checks found.
    public struct Failure: Error, CustomStringConvertible {
        /// The seed, the reason, and the command that replays the run.
        public let description: String
    }
}
