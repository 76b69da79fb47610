import Foundation
import WarrenConfig
import WarrenConsoleApp
import WarrenDrills

/// Crashes and restarts nodes with the user's shell commands.
struct NodeCommands: NodeControl {
    /// A restart command may wait until the node has started.
    private static let limit = Duration.seconds(300)

    let crashing: String
    let restarting: String
    let cutsPower = false

    func crash(_ node: DrillNode) async throws { try await run(crashing, "--crash-command", node) }

    func restart(_ node: DrillNode) async throws { try await run(restarting, "--restart-command", node) }

    private func run(_ command: String, _ option: String, _ node: DrillNode) async throws {
        do throws(UserCommand.Failure) {
            // The name comes from the broker, so it is an argument and never a part of the script. After ctrl-c the
            // reader of the error output may be gone, which must not end a restart.
            let script = "trap '' PIPE; \(command.trimmingCharacters(in: .whitespacesAndNewlines)) \"$1\""
            try await UserCommand.run(
                ["/bin/sh", "-c", script, "sh", node.name], variables: ["WARREN_NODE_NUMBER": "\(node.place + 1)"],
                limit: Self.limit)
        } catch {
            throw Failure("\(option) for \(node.name): \(error.reason)", .unavailable)
        }
    }
}
