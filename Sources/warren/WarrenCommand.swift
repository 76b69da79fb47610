import ArgumentParser
import WarrenBasics
import WarrenConfig

/// `warren`: the list of subcommands. It also has the console's options, so that they may appear before a subcommand.
struct WarrenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "warren",
        abstract: "Warren is a terminal console for RabbitMQ, with a broker of its own.",
        usage: """
            warren demo                         a cluster with traffic, and a tour
            warren localhost                    the RabbitMQ on this machine
            warren mq.example:15671 --user ops  another machine, over HTTPS
            warren --context production         a broker that you have saved
            warren --data ./data                its own broker, kept in ./data
            """,
        version: Build.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Commands for your broker",
                subcommands: [
                    ConsoleCommand.self, CheckCommand.self, WatchCommand.self, QueuesCommand.self, MessagesCommand.self,
                    DefinitionsCommand.self, AuditCommand.self, SnapshotCommand.self, ReplayCommand.self,
                ]),
            CommandGroup(
                name: "Warren's own broker and its tests",
                subcommands: [DemoCommand.self, ServeCommand.self, DrillCommand.self, PerfCommand.self]),
        ], defaultSubcommand: ConsoleCommand.self)

    @OptionGroup(title: "A remote broker") var remote: EndpointOptions
    @OptionGroup(visibility: .hidden) var broker: BrokerOptions
    @OptionGroup var display: DisplayOptions
    @OptionGroup var logging: LogOptions

    /// Rejects a mistyped subcommand at the start of the arguments. Otherwise the parser would report the options
    /// after it as unknown, instead of the typo.
    static func checkSubcommands(in arguments: some Sequence<String>) throws {
        var command: any ParsableCommand.Type = Self.self
        var path = "warren "
        for word in arguments.drop(while: { $0 == "help" }) {
            let children = command.configuration.subcommands
            if children.isEmpty || word.hasPrefix("-") || word == "help" { return }
            // The first word may also be a broker's address, as in `warren localhost`.
            let isTopLevel = command == Self.self
            if isTopLevel, BrokerAddress.looksLikeAddress(word) { return }
            guard let child = children.first(where: { $0.name == word }) else {
                let validWords = children.map { $0.name } + (isTopLevel ? ["localhost", "help"] : [])
                var generalAdvice = "'\(path)--help' lists them."
                if isTopLevel { generalAdvice += " " + EndpointOptions.advice(word) }
                let advice = Spelling.didYouMean(word, among: validWords, prefix: path) ?? generalAdvice
                throw Failure("there is no subcommand '\(word)'. \(advice)", .usage)
            }
            command = child
            path += word + " "
        }
    }
}

extension ParsableCommand {
    /// The word that runs the command.
    static var name: String { configuration.commandName ?? "\(self)".lowercased() }
}
