import Foundation
import Synchronization
import WarrenConfig

/// The user's editor: `$VISUAL`, else `$EDITOR`, else `vi`.
enum Editor {
    struct Failure: Error { let reason: String }

    /// Lets the user edit a text in a file that only they can read. Blocks until the editor has ended.
    static func edit(_ text: [UInt8], isJSON: Bool) -> Result<[UInt8], Failure> {
        let folder = FileManager.default.temporaryDirectory.appending(path: "warren-\(UUID().uuidString)")
        let file = folder.appending(path: isJSON ? "body.json" : "body.txt")
        defer { try? FileManager.default.removeItem(at: folder) }
        do {
            try FileManager.default.createDirectory(
                at: folder, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
            try Data(text).write(to: file)
            if let failure = run(on: file) {
                return .failure(
                    Failure(reason: "the editor \(failure.reason); nothing was sent. Set $VISUAL to use another editor")
                )
            }
            return .success(Array(try Data(contentsOf: file)))
        } catch {
            return .failure(Failure(reason: error.systemReason))
        }
    }

    private static func run(on file: URL) -> UserCommand.Failure? {
        // The variable may have arguments, as "code --wait" has. No shell could continue an editor that ctrl-z has stopped.
        let script = #"trap '' TSTP; eval "exec ${VISUAL:-${EDITOR:-vi}}" '"$1"'"#
        let command = UserCommand(
            words: ["/bin/sh", "-c", script, "sh", file.path(percentEncoded: false)], limit: .seconds(7 * 86_400),
            hasTerminal: true, isOutputKept: false)
        let failure = Mutex<UserCommand.Failure?>(nil)
        let done = DispatchSemaphore(value: 0)
        Task {
            do throws(UserCommand.Failure) { _ = try await command.run() } catch { failure.withLock { $0 = error } }
            done.signal()
        }
        done.wait()
        return failure.withLock { $0 }
    }
}
