import WarrenBasics
import WarrenManagementModel

/// The broker keeps refusing logins, as when a client still has an old password.
struct LoginsRefused: ProblemRule {
    static let kind = Problem.Kind.loginsRefused
    static let layer = Layer.symptom(.heldBack)
    static let needs = [Source.logins]
    static let explains: Set<Problem.Kind> = [.connectionChurn]

    /// Up to this many refused logins are ignored, because a person may have mistyped a password.
    private static let toleratedRefusals = 4

    let perSecond: Double
    let protocols: [String]
    let hasLog: Bool

    static func find(in facts: Facts) -> [Detection] {
        let risingCounters = facts.observed.refusedLogins.values.compactMap { info, history in
            facts.steadyRate(of: history, slack: { _ in toleratedRefusals }).map {
                (name: info.protocol, rate: $0.rate, history: history)
            }
        }
        guard let fastestCounter = risingCounters.max(by: { $0.rate < $1.rate }) else { return [] }
        let cause = Self(
            perSecond: risingCounters.map(\.rate).reduce(0, +), protocols: Set(risingCounters.map(\.name)).sorted(),
            hasLog: facts.observed.refusals != nil)
        let lasted = fastestCounter.history.risingFor(atRate: fastestCounter.rate, minGap: facts.periods.recent)
        return [cause.detection(.warning, .broker, lasted: lasted, chart: (.refusals, fastestCounter.history))]
    }

    var size: Double { perSecond }
    var summary: String { "logins over \(protocols.listed) are being refused, \(perSecond.perSecond) on average" }

    var figure: String { "\(perSecond.briefRate) refused" }
    var evidence: [String] { ["The broker counts them by protocol, and does not say whose they are."] }
    var outlook: String? { "These clients neither publish nor consume until they can log in." }
    var remedies: [Remedy] {
        [Remedy("Look in the broker's log for the user and the address, and correct the client's credentials.")]
            + (hasLog ? [] : [ClientRefused.logAdvice])
    }
}
