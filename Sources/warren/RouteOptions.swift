import ArgumentParser
import WarrenBasics
import WarrenChanges
import WarrenManagementModel

/// The options that `messages publish` and `messages tail` share. Both take either a queue or `--exchange`.
struct RouteOptions: ParsableArguments {
    private static let maxNameBytes = Int(UInt8.max)

    @Option(help: ArgumentHelp("An exchange, instead of the queue.", valueName: "name")) var exchange: String?
    @Option(help: ArgumentHelp("The routing key, with --exchange.", valueName: "key")) var key: String?
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @Option(help: EndpointOptions.unlockHelp) var unlock: [String] = []
    @OptionGroup(title: "The broker") var remote: EndpointOptions

    func validate() throws {
        if key != nil, exchange == nil { throw ValidationError("--key requires --exchange") }
        if exchange?.isEmpty == true { throw ValidationError("for the default exchange, name the queue instead") }
    }

    /// Splits the arguments into the broker, the queue (nil with `--exchange`), and up to `more` further ones.
    func operands(in words: [String], more: Int = 0) throws -> (remote: EndpointOptions, queue: String?, rest: [String])
    {
        let names = exchange == nil ? ["QUEUE"] : []
        let operands = try Operands(words, names, more: more, at: remote, for: .changing)
        let queue = exchange == nil ? operands.values.first : nil
        for name in [queue, exchange, key].compactMap({ $0 }) where name.utf8.count > Self.maxNameBytes {
            throw Failure("a name or a key has at most \(Self.maxNameBytes) bytes", .usage)
        }
        if let problem = (queue ?? exchange)?.amqpProblem { throw Failure(problem, .usage) }
        return (operands.remote, queue, Array(operands.values.dropFirst(names.count)))
    }

    /// Describes a plan that is not harmless, and asks unless `--yes` was given. Returns whether it has asked.
    /// - Throws: If the user declines, or the plan has a harm that was not accepted.
    func confirm(_ plan: ShellChanges.Plan, _ changes: ShellChanges) async throws(Failure) -> Bool {
        guard !plan.radius.isHarmless else { return false }
        for sentence in plan.radius.sentences(at: plan.radius.readAt) { Main.standardError(sentence.visible) }
        if let failure = changes.acceptable([plan]).failure { throw failure }
        if !yes { try await changes.ask(about: plan) }
        return !yes
    }

    /// Parses the value of an option, such as "30s" or "30".
    static func parseTime(_ text: String) throws -> Duration {
        guard let seconds = NewQueue.Options.seconds(in: text), (1...Int(Int32.max)).contains(seconds) else {
            throw ValidationError("enter a time such as 30s, 5m or 2h")
        }
        return .seconds(seconds)
    }
}
