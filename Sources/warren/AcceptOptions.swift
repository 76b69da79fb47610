import ArgumentParser
import WarrenBasics
import WarrenChanges
import WarrenManagementModel
import WarrenMessagesModel

/// `--accept` for a command that changes a broker.
struct AcceptOptions: ParsableArguments {
    private static let kinds = AcceptedRisk.Kind.ofChanges

    @Option(
        help: ArgumentHelp(
            "Go ahead despite this harm, which --yes does not cover. Can be repeated.",
            discussion: "Use \(AcceptedRisk.expected(among: kinds)).", valueName: "risk"),
        completion: .list(kinds.map(\.rawValue)),
        transform: { text in
            guard let risk = AcceptedRisk(text, among: kinds) else {
                throw ValidationError("use \(AcceptedRisk.expected(among: kinds))")
            }
            return risk
        })
    var accept: [AcceptedRisk] = []
}

extension Acceptance {
    /// The harms of a plan for which something is left out, because they are not accepted.
    func omissions(in harms: [Harm]) -> [Harm] { harms.filter { $0.alternative != .precaution && !covers($0) } }
}

extension Harm {
    /// Says what is left out and why, and names the option that accepts it.
    var refusal: String {
        let subject =
            part.map { "\($0.title) is left out" } ?? (alternative == .refusal ? "refused" : "some messages stay")
        return "\(subject): \(headline) To accept that, add \(option)"
    }
}
