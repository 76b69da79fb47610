import Foundation
import WarrenConfig

/// The yes-or-no prompt that a command shows before it changes a broker.
enum Confirmation {
    /// Asks for confirmation at the terminal. If `name` is given, the user must type it instead of "y".
    ///
    /// - Throws: A failure with `refusal` if the answer is no, and one that suggests `--yes` if there is no terminal.
    static func ask(typing name: String? = nil, orFailWith refusal: String) async throws(Failure) {
        guard LoginPrompt.isAvailable else {
            throw Failure("nothing was done; add --yes to proceed without confirmation", .no)
        }
        Main.standardError(name == nil ? "Continue? [y/N] " : "Type the queue's name to continue: ", terminator: "")
        let answer = await readAnswer()
        let isYes = if let name { answer == name } else { ["y", "yes"].contains(answer.lowercased()) }
        guard isYes else { throw Failure(refusal, .no) }
    }

    /// A line from the terminal. It is empty if the task is cancelled first.
    private static func readAnswer() async -> String {
        // `readLine` blocks and cannot be cancelled, so it runs on its own thread. Waiting on a stream can be
        // cancelled.
        let lines = AsyncStream<String> { continuation in
            Thread.detachNewThread { continuation.yield(readLine() ?? "") }
        }
        for await line in lines { return line }
        return ""
    }
}
