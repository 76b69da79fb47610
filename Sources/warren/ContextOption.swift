import ArgumentParser
import Foundation
import WarrenConfig

/// `--context`. The parser gives this option to `WarrenCommand` wherever it stands, so a subcommand gets its value only
/// by sharing this group.
struct ContextOption: ParsableArguments {
    @Option(
        name: .customLong("context"),
        help: ArgumentHelp("A broker saved in config.yaml; see :contexts.", valueName: "name"),
        completion: .custom(contextNames))
    var name: String?

    /// What a shell offers; nothing if the file is invalid, which the command itself will report.
    @Sendable private static func contextNames(_: [String], _: Int, prefix: String) -> [String] {
        let file = try? ContextFile.load(path: nil, environment: ProcessInfo.processInfo.environment)
        return (file?.contexts ?? []).map(\.name).filter { $0.hasPrefix(prefix) }
    }
}
