import Foundation
import Synchronization
import WarrenConfig
import WarrenFiles

/// The user's editor: `$VISUAL`, else `$EDITOR`, else `vi`.
enum Editor {
    struct Failure: Error { let reason: String }

    /// One week, which is effectively no limit.
    private static let timeLimit = Duration.seconds(7 * 86_400)

    /// Lets the user edit `text` in a private temporary file. Blocks until the editor exits.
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

    /// Runs the editor on a file and blocks the thread until it exits. Returns nil if it succeeded.
    private static func run(on file: URL) -> UserCommand.Failure? {
        // The variable may include arguments, as in "code --wait", so `eval` parses it. The file's path is `$1`, which
        // is quoted twice to stay one word. SIGTSTP is ignored, because no shell could resume an editor that was
        // stopped with ctrl-z.
        let script = #"trap '' TSTP; eval "exec ${VISUAL:-${EDITOR:-vi}}" '"$1"'"#
        let command = UserCommand(
            words: ["/bin/sh", "-c", script, "sh", file.path(percentEncoded: false)], limit: timeLimit,
            hasTerminal: true, isOutputKept: false)
        // The command is asynchronous, so run it in a task and block until that task signals.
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
