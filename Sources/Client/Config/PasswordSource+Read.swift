import Foundation
import WarrenFiles

/// Why a password could not be read. Never contains any part of the password.
package struct PasswordError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Where the password should have come from.
    package var source: String
    package var reason: String

    package var description: String { "\(source): \(reason)" }
}

extension PasswordSource {
    /// The kind of secret to read. The raw value begins the names of its configuration fields, as in `token_file`.
    package enum Secret: String, Sendable {
        case password, token

        /// The maximum length in bytes. A token may be longer, because it lists the user's permissions.
        fileprivate var maxLength: Int { self == .password ? 4096 : 16_384 }
    }

    /// How long a password command may take while the console is using the terminal.
    private static let backgroundLimit: Duration = .seconds(30)

    /// Reads the password from its source. A command may ask the user something at the terminal, so call this before a
    /// screen is opened. A command that takes longer than `limit` is killed.
    ///
    /// - Throws: If the source fails, or gives no line of text.
    package func read(
        _ secret: Secret = .password, environment: [String: String], within limit: Duration = .seconds(120)
    ) async throws(PasswordError) -> String {
        try await read(secret, environment: environment, within: limit, hasTerminal: true)
    }

    /// Reads the password while the console is using the terminal. A command gets no terminal, and is killed after 30
    /// seconds.
    ///
    /// - Throws: If the source fails, or gives no line of text.
    package func readInBackground(
        _ secret: Secret = .password, environment: [String: String]
    ) async throws(PasswordError) -> String {
        try await read(secret, environment: environment, within: Self.backgroundLimit, hasTerminal: false)
    }

    /// Reads the password from the first line of a file. Blocks the calling thread.
    ///
    /// - Throws: If the file cannot be read, or its first line is empty or not text.
    package static func read(_ secret: Secret = .password, file path: String) throws(PasswordError) -> String {
        let source = PasswordSource.file(path)
        let text: String
        do throws(FileError) {
            text = try TextFile.read(path)
        } catch let failure {
            throw source.error(secret, failure.reason)
        }
        return try source.firstLine(of: Data(text.utf8), secret)
    }

    /// Reads the secret from this source. `limit` and `hasTerminal` apply only if the source is a command.
    private func read(
        _ secret: Secret, environment: [String: String], within limit: Duration, hasTerminal: Bool
    ) async throws(PasswordError) -> String {
        switch self {
        case .plain(let password): return password
        case .environment(let name):
            guard let password = environment[name], !password.isEmpty else { throw error(secret, "it is not set") }
            return password
        case .file(let path):
            // Reading blocks if the file is a named pipe, so use a thread outside Swift's cooperative pool.
            let result: Result<String, PasswordError> = await withCheckedContinuation { continuation in
                Thread.detachNewThread {
                    continuation.resume(
                        returning: Result { () throws(PasswordError) in try Self.read(secret, file: path) })
                }
            }
            return try result.get()
        case .command(let words):
            let program = UserCommand.program(for: words)
            let output: [UInt8]
            do throws(UserCommand.Failure) {
                output = try await UserCommand(words: program, limit: limit, hasTerminal: hasTerminal).run()
            } catch let failure {
                // Without a terminal, the command's own error output was discarded.
                let advice = hasTerminal ? "" : "; run it in a shell to see why"
                throw error(secret, failure.reason + advice)
            }
            return try firstLine(of: Data(output), secret)
        }
    }

    /// The first line of a file or of a command's output, without its line ending.
    /// - Throws: If the line is empty, too long or not UTF-8.
    private func firstLine(of data: Data, _ secret: Secret) throws(PasswordError) -> String {
        var line = data.prefix { $0 != UInt8(ascii: "\n") }
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        guard !line.isEmpty else { throw error(secret, "its first line is empty") }
        guard line.count <= secret.maxLength, let password = TextFile.text(of: line) else {
            throw error(secret, "its first line is not UTF-8 text of at most \(secret.maxLength) bytes")
        }
        return password
    }

    /// An error that names this source as the configuration does, such as "password_env MQ_PASSWORD".
    private func error(_ secret: Secret, _ reason: String) -> PasswordError {
        PasswordError(source: words(secret), reason: reason)
    }
}
