public import Foundation

/// A command run to its end.
public struct Command: Sendable {
    /// What it wrote to standard output.
    public let output: String
    /// What it wrote to standard error.
    public let errors: String
    /// Its exit code, or the negated signal that ended it.
    public let status: Int32

    /// Runs a command found by `PATH` and waits for it. By default it has a state directory of its own.
    public static func run(
        _ command: [String], input: Data? = nil, environment: [String: String] = [:]
    ) throws -> Command {
        let folder = FileManager.default.temporaryDirectory.appending(path: "warren-test-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let status = try SpawnedProcess(
            command, environment: ["XDG_STATE_HOME": folder.path].merging(environment) { $1 },
            input: handle(folder.appending(path: "in"), input ?? Data(), reading: true),
            output: handle(folder.appending(path: "out"), Data(), reading: false),
            errors: handle(folder.appending(path: "err"), Data(), reading: false)
        ).wait()
        return Command(
            output: String(decoding: try Data(contentsOf: folder.appending(path: "out")), as: UTF8.self),
            errors: String(decoding: try Data(contentsOf: folder.appending(path: "err")), as: UTF8.self),
            status: status)
    }

    /// Runs a command that must succeed and gives its standard output.
    public static func output(
        _ command: [String], input: Data? = nil, environment: [String: String] = [:]
    ) throws -> String {
        let done = try run(command, input: input, environment: environment)
        guard done.status == 0 else { throw CommandFailed(command: command, outcome: done) }
        return done.output
    }

    // Files instead of pipes: a full pipe would block the command until it is read.
    private static func handle(_ file: URL, _ content: Data, reading: Bool) throws -> FileHandle {
        try content.write(to: file)
        return reading ? try FileHandle(forReadingFrom: file) : try FileHandle(forWritingTo: file)
    }
}

/// A command that had to succeed has failed.
public struct CommandFailed: Error, CustomStringConvertible {
    /// The command line.
    public let command: [String]
    /// The command's output and status.
    public let outcome: Command

    /// The command line, its status and its output.
    public var description: String {
        "\(command.joined(separator: " ")) ended with \(outcome.status): \(outcome.output)\(outcome.errors)"
    }
}
