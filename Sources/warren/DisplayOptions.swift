import ArgumentParser
import Foundation
import WarrenConfig
import WarrenConsoleApp
import WarrenMonitor

/// How the console looks and what it may do.
struct DisplayOptions: ParsableArguments {
    @Flag(name: .customLong("read-only"), help: "Refuse all changes to the broker.")
    var isReadOnly = false

    @Option(help: ArgumentHelp("Refresh interval; at least 5 s for lists over HTTP.", valueName: "seconds"))
    var refresh: Double?

    @Option(
        name: .customLong("keys"),
        help: ArgumentHelp("Key bindings to use instead of keys.yaml.", valueName: "path"))
    var keyFile: String?

    @Option(help: ArgumentHelp("A theme's name, or the path of a theme file.", valueName: "name"))
    var theme: String?

    @OptionGroup var recording: RecordOptions

    @Option(
        help: ArgumentHelp(
            "How long a consumer may hold a message; by default 60.", valueName: "seconds", visibility: .hidden))
    var patience: Double?

    @OptionGroup var history: HistoryOptions

    func validate() throws {
        if let patience, !Context.patienceRange.contains(patience) {
            throw ValidationError("--patience: use 2 to 300 seconds")
        }
        guard let refresh else { return }
        guard refresh >= 0.5, refresh <= 60 else {
            throw ValidationError("--refresh \(refresh): use 0.5 to 60 seconds")
        }
    }

    /// The settings of the console. `fallback` is the context's theme, which is used if the command line names none.
    func settings(label: String? = nil, theme fallback: String? = nil) throws -> ConsoleSettings {
        let environment = ProcessInfo.processInfo.environment
        var settings: ConsoleSettings
        do {
            let themes = try ThemeLibrary(wanted: theme ?? fallback, environment: environment)
            settings = ConsoleSettings(themes: themes, isReadOnly: isReadOnly, label: label)
        } catch {
            throw Failure("--theme: \(error)", .usage)
        }
        if let patience { settings.diagnosis.patience = patience }
        settings.utcOffset = .seconds(TimeZone.current.secondsFromGMT())
        do throws(KeyFileErrors) {
            settings.keys = try KeyMap.load(path: keyFile, environment: environment)
        } catch {
            // Errors in a file that `--keys` names stop the command. Errors in the default file are only shown in the
            // console.
            if keyFile != nil { throw Failure("--keys: \(error)", .usage) }
            settings.problems = error.errors
        }
        return settings
    }

    var interval: Duration? { refresh.map { .milliseconds(Int($0 * 1000)) } }
}

/// `--record`. It is a group of its own, because `warren` takes its own options away from any subcommand that does not
/// share their group.
struct RecordOptions: ParsableArguments {
    @Option(
        name: .customLong("record"), help: ArgumentHelp("Record every refresh, for warren replay.", valueName: "file"),
        completion: .file())
    var file: String?
}
