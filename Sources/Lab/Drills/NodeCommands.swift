import Foundation
import WarrenConfig

/// Crashes and restarts nodes with the user's shell commands.
package struct NodeCommands: NodeControl {
    private struct Failure: Error, CustomStringConvertible { let description: String }

    /// The time limit for each command. It is long, because a restart command may wait until the node has started.
    private static let timeout = Duration.seconds(300)

    private let crashCommand: String
    private let restartCommand: String
    package let cutsPower = false

    package init(crashing crashCommand: String, restarting restartCommand: String) {
        self.crashCommand = crashCommand
        self.restartCommand = restartCommand
    }

    package func crash(_ node: DrillNode) async throws {
        try await run(crashCommand, option: "--crash-command", for: node)
    }

    package func restart(_ node: DrillNode) async throws {
        try await run(restartCommand, option: "--restart-command", for: node)
    }

    /// Runs a shell command with the node's name as its last argument. `option` is the command-line option that
    /// supplied the command, and is used only in the error message.
    private func run(_ command: String, option: String, for node: DrillNode) async throws {
        do throws(UserCommand.Failure) {
            // The node's name comes from the broker, so it is passed as `$1` to prevent shell injection. The `trap`
            // ignores SIGPIPE, because a restart must finish even if nobody reads its error output after ctrl-c.
            let script = "trap '' PIPE; \(command.trimmingCharacters(in: .whitespacesAndNewlines)) \"$1\""
            try await UserCommand.run(
                ["/bin/sh", "-c", script, "sh", node.name], variables: ["WARREN_NODE_NUMBER": "\(node.index + 1)"],
                limit: Self.timeout)
        } catch {
            throw Failure(description: "\(option) for \(node.name): \(error.reason)")
        }
    }
}
