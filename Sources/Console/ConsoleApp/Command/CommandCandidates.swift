import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit

/// The names that Tab offers as completions for a command's argument. Endpoint names are deliberately left out, because
/// the user must type the name in full to unlock an endpoint.
struct CommandCandidates: CommandCompleting {
    var vhosts: [String] = []
    var contexts: [String] = []
    var themes: [String] = []
    var nodes: [String] = []
    /// The names of the loaded objects of each panel.
    var objects: [PanelID: [String]] = [:]
    /// The commands that open panels which this broker lacks. They are not offered as completions.
    var hidden: [String] = []

    func takesArgument(_ name: String) -> Bool { CommandTable.withArgument.contains { $0.name == name } }

    /// Returns the possible completions of a partly typed line, each as a whole line. Until a space is typed, they are
    /// command names. After that, they are the command followed by each matching argument.
    func completions(of line: String) -> [String] {
        let name = line.prefix { !$0.isWhitespace }
        let isNameFinished = name.endIndex < line.endIndex
        guard isNameFinished else {
            return CommandTable.entries.map(\.name).filter { $0.hasPrefix(line) && !hidden.contains($0) }
        }
        guard let entry = try? CommandTable.entry(named: String(name)) else { return [] }
        let typedArgument = line[name.endIndex...].drop(while: \.isWhitespace)
        if entry.argument == .fault { return faultCompletions(typedArgument).map { "\(name) \($0)" } }
        return options(of: entry.argument).filter { $0.hasPrefix(typedArgument) }.map { "\(name) \($0)" }
    }

    private func options(of argument: CommandTable.Argument?) -> [String] {
        switch argument {
        case .vhost: vhosts
        case .context: contexts
        case .theme: themes
        case .seconds: ["1", "2", "5", "10", "30"]
        case .onOff: ["off", "on"]
        case .object(let panels): panels.flatMap { objects[$0] ?? [] }.distinctNames
        case .endpoint, .fault, .time, nil: []
        }
    }

    /// The completions of a fault: first the verb, then the node or nodes.
    private func faultCompletions(_ typed: Substring) -> [String] {
        let words = typed.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
        guard let verb = words.first, words.count > 1 else { return Fault.verbs.filter { $0.hasPrefix(typed) } }
        let finishedWords = words.dropLast()
        let chosenNodes = finishedWords.dropFirst()
        let partialName = words[words.count - 1]
        let nodeCount = Fault.linkVerbs[verb] != nil ? 2 : 1
        guard chosenNodes.count < nodeCount else { return [] }
        return nodes.filter { $0.hasPrefix(partialName) && !chosenNodes.contains($0) }
            .map { (finishedWords + [$0]).joined(separator: " ") }
    }
}
