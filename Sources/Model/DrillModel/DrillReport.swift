/// What a drill did and saw, and its verdict.
package struct DrillReport: Hashable, Sendable, Codable {
    /// The result of testing a claim. The cases are ordered from the mildest to the worst.
    package enum Conclusion: String, CaseIterable, Comparable, Sendable, Codable {
        /// The experiment is not possible here.
        case skipped
        /// The experiment only takes measurements, so it cannot pass or fail.
        case measured
        /// The broker did what the claim says.
        case holds
        /// The claim is false, and the broker's documentation says so.
        case failsAsDocumented = "fails as documented"
        /// The experiment was stopped, or broke off for a reason that says nothing about the claim.
        case unfinished
        /// The claim is false, although the broker promises that it holds.
        case fails

        /// Whether `left` is a milder verdict than `right`.
        package static func < (left: Conclusion, right: Conclusion) -> Bool {
            (allCases.firstIndex(of: left) ?? 0) < (allCases.firstIndex(of: right) ?? 0)
        }
    }

    /// One experiment of a drill.
    package struct Check: Hashable, Sendable, Codable {
        package var claim: String
        /// A description of the experiment's steps, in the past tense; empty if it was skipped. It is set at the start,
        /// so while `verdict` is nil it includes steps that are still to come.
        package var did: String
        /// Whether this is the drill's main experiment. If it is skipped, the drill's claim remains untested.
        package var isMain: Bool
        /// What the experiment observed, or why it was skipped.
        package var saw = ""
        /// Nil while the experiment is still running.
        package var verdict: Conclusion?
        /// The numbers that appear in `saw` and `table`, by name, for use in scripts.
        package var figures: [String: Double] = [:]
        /// Further observations, as a table.
        package var table: Table?

        /// Creates the entry for an experiment that has just started.
        package init(claim: String, did: String, isMain: Bool = false) {
            self.claim = claim
            self.did = did
            self.isMain = isMain
        }
    }

    /// A small table, and a bar chart of one of its figures.
    package struct Table: Hashable, Sendable, Codable {
        /// The titles of the columns.
        package var heads: [String]
        package var rows: [[String]]
        /// The length of the bar drawn for each row, in any unit; empty if there is no chart.
        package var bars: [Double]

        package init(_ heads: [String], rows: [[String]] = [], bars: [Double] = []) {
            self.heads = heads
            self.rows = rows
            self.bars = bars
        }
    }

    package let drill: Drill
    /// The broker that the drill ran on, such as "RabbitMQ 4.3.6, 3 nodes".
    package var broker = ""
    package var checks: [Check] = []
    /// What went wrong outside the experiments, such as a queue that could not be deleted.
    package var problems: [String] = []
    /// How long the drill has been running, in seconds.
    package var seconds = 0.0
    /// The worst verdict of the drill's experiments; nil while the drill is running.
    package private(set) var verdict: Conclusion?

    /// Creates the report of a drill that has not run any experiment yet.
    package init(_ drill: Drill) { self.drill = drill }

    /// Sets the drill's verdict to the worst verdict of its experiments. If there was a problem, the verdict is at best
    /// ``Conclusion/unfinished``. If the main experiment was skipped, the verdict cannot be ``Conclusion/holds``.
    package mutating func finish() {
        let checkVerdicts = checks.map { $0.verdict ?? .unfinished }
        // `.skipped` is the mildest verdict of all, so it sets no limit.
        let mildestPossibleVerdict: Conclusion = problems.isEmpty ? .skipped : .unfinished
        verdict = (checkVerdicts + [mildestPossibleVerdict]).max()
        let wasMainCheckSkipped = checks.contains { $0.isMain && $0.verdict == .skipped }
        if verdict == .holds, wasMainCheckSkipped { verdict = .skipped }
    }
}
