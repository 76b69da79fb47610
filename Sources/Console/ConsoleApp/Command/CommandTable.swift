import WarrenBasics
import WarrenManagementModel
import WarrenPanelKit

/// All commands: the actions by their names, and the commands that need an argument.
enum CommandTable {
    enum Argument: Hashable, Sendable {
        case vhost, context, theme, seconds, endpoint, onOff, fault, time
        /// The name of an object that is listed in one of these panels.
        case object([PanelID])

        /// A description of the expected argument.
        var words: String {
            switch self {
            case .vhost: "the name of a vhost"
            case .context: "the name of a context"
            case .theme: "the name of a theme"
            case .seconds: "seconds from 0.5 to 60"
            case .endpoint: "the endpoint's name"
            case .time: "a time of day, such as 14:02:10"
            case .onOff: "on or off"
            case .object(let panels):
                "the name of " + panels.compactMap(\.noun).map(Self.withArticle).joined(separator: " or ")
            case .fault:
                "crash, power-loss, pause, resume, isolate, heal or restart and a node, or cut, slow or heal and two nodes"
            }
        }

        /// A panel's noun with its indefinite article: "a queue", "an exchange".
        private static func withArticle(_ noun: String) -> String { noun.hasPrefix("e") ? "an \(noun)" : "a \(noun)" }
    }

    struct Entry: Hashable, Sendable {
        var name: String
        /// The kind of argument that the command takes; `nil` for none. The argument is optional if the command is also
        /// the name of an action.
        var argument: Argument?
        /// The description that is shown while the user types the command.
        var meaning: String
    }

    /// The commands that have their own kind of argument, unlike `:purge NAME`, which names an object in a panel. Some
    /// of them, such as `refresh`, are also actions when they are typed without an argument.
    static let withArgument = [
        Entry(name: "context", argument: .context, meaning: "switch to another configured broker"),
        Entry(name: "fault", argument: .fault, meaning: "inject a fault into a node or a link, or repair it"),
        Entry(name: "goto", argument: .time, meaning: "show the state at a time of day"),
        Entry(name: "refresh", argument: .seconds, meaning: "refresh now, or set the interval in seconds"),
        Entry(name: "theme", argument: .theme, meaning: "switch to the next theme, or to a named one"),
        Entry(name: "tour", argument: .onOff, meaning: "show or hide the guided tour"),
        Entry(name: "unlock", argument: .endpoint, meaning: "allow changes on this endpoint for 15 minutes"),
        Entry(name: "vhost", argument: .vhost, meaning: "show only this vhost"),
    ]

    /// Abbreviations that users of vi and k9s expect. They take precedence over matching by prefix.
    private static let aliases = ["q": "quit", "h": "help", "ctx": "context"]

    /// All commands, sorted by name.
    static let entries: [Entry] = {
        let names = Set(withArgument.map(\.name))
        let actions = Action.all.filter { !names.contains($0.name) }.map { action in
            let panels = action.panelsForNameLookup
            return Entry(
                name: action.name, argument: panels.isEmpty ? nil : .object(panels), meaning: action.description)
        }
        return (actions + withArgument).sorted { $0.name < $1.name }
    }()

    /// Finds a command by its name, its alias or an unambiguous prefix. If all matches begin with the shortest one,
    /// that one is chosen: `:del` is `:delete`, not `:delete-exchange`.
    ///
    /// - Throws: ``CommandError`` if no command matches, or if the prefix is ambiguous.
    static func entry(named typed: String) throws(CommandError) -> Entry {
        let name = aliases[typed] ?? typed
        let matches = entries.filter { $0.name.hasPrefix(name) }
        // The entries are sorted, so a name that all other matches begin with comes first.
        if let shortest = matches.first, matches.allSatisfy({ $0.name.hasPrefix(shortest.name) }) { return shortest }
        guard !matches.isEmpty else {
            let hint = Spelling.didYouMean(typed, among: entries.map(\.name), prefix: ":") ?? "Tab lists them all."
            throw CommandError("Unknown command :\(typed). \(hint)")
        }
        let names = Figures.some(matches.map { ":" + $0.name }, limit: 3)
        throw CommandError(":\(typed) matches \(names). Keep typing; Tab lists them.")
    }
}
