import ArgumentParser
import WarrenBasics
import WarrenReports

/// The options with which `warren check` answers a question about one node.
struct GateOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Say whether this node may be stopped now.", valueName: "node"))
    var safeToStop: String?

    @Option(help: ArgumentHelp("Say whether this node serves, and its members have caught up.", valueName: "node"))
    var caughtUp: String?

    @Option(help: ArgumentHelp("How long to wait for a yes.", valueName: "seconds"))
    var wait: Int?

    @Option(
        help: ArgumentHelp(
            "Say yes despite this risk. Can be repeated. The loss of a majority cannot be accepted.",
            discussion: "Use \(AcceptedRisk.expected()).", valueName: "risk"),
        completion: .list(AcceptedRisk.Kind.ofStops.map(\.rawValue)),
        transform: { text in
            guard let risk = AcceptedRisk(text) else { throw ValidationError("use \(AcceptedRisk.expected())") }
            return risk
        })
    var accept: [AcceptedRisk] = []

    /// Whether `--safe-to-stop` or `--caught-up` was given, and for which node; nil if neither was.
    var question: (NodeGate.Question, node: String)? {
        if let safeToStop { return (.safeToStop, node: safeToStop) }
        if let caughtUp { return (.caughtUp, node: caughtUp) }
        return nil
    }

    func validate() throws {
        if safeToStop != nil, caughtUp != nil { throw ValidationError("use either --safe-to-stop or --caught-up") }
        let requiresQuestion = wait != nil || !accept.isEmpty
        if question == nil, requiresQuestion {
            throw ValidationError("--wait and --accept require --safe-to-stop or --caught-up")
        }
    }
}
