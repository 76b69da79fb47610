import Foundation
import WarrenConfig

/// Crashes and restarts nodes with the user's shell commands.
package struct NodeCommands: NodeControl {
    private struct Failure: Error, CustomStringConvertible { let description: String }

    /// A restart command may wait until the node has started.
    private static let limit = Duration.seconds(300)

    private let crashing: String
    private let restarting: String
    package let cutsPower = false

    package init(crashing: String, restarting: String) {
        self.crashing = crashing
        self.restarting = restarting
    }

    package func crash(_ node: DrillNode) async throws { try await run(crashing, "--crash-command", node) }

    package func restart(_ node: DrillNode) async throws { try await run(restarting, "--restart-command", node) }

    private func run(_ command: String, _ option: String, _ node: DrillNode) async throws {
        do throws(UserCommand.Failure) {
            // The name comes from the broker, so it is an argument and never a part of the script. After ctrl-c the
            // reader of the error output may be gone, which must not end a restart.
            let script = "trap '' PIPE; \(command.trimmingCharacters(in: .whitespacesAndNewlines)) \"$1\""
            try await UserCommand.run(
                ["/bin/sh", "-c", script, "sh", node.name], variables: ["WARREN_NODE_NUMBER": "\(node.place + 1)"],
                limit: Self.limit)
        } catch {
            throw Failure(description: "\(option) for \(node.name): \(error.reason)")
        }
    }
}
