import ArgumentParser

/// The exit codes of the program.
enum ExitStatus: Int32 {
    /// The command ran, but its result is negative. For example, an audit has findings or a drill failed.
    case no = 1
    /// The command line is wrong, or names a vhost, a queue or a file that cannot be used.
    case usage = 2
    /// An endpoint cannot be reached, or an address is not available (EX_UNAVAILABLE).
    case unavailable = 69
    /// The disk fails, or what is on it cannot be used (EX_IOERR).
    case ioError = 74
    /// Not permitted (EX_NOPERM).
    case notPermitted = 77
}

/// An error for the user, with its exit code. The description says what went wrong, where, and what to do.
struct Failure: Error, CustomStringConvertible {
    let description: String
    let status: ExitStatus

    init(_ description: String, _ status: ExitStatus) {
        self.description = description
        self.status = status
    }

    /// Runs `read`, which parses the value of an option such as "--uri", and returns its result.
    ///
    /// - Throws: A usage failure that begins with the option's name, if `read` throws.
    static func reading<Value>(_ option: String, _ read: () throws -> Value) throws(Failure) -> Value {
        do { return try read() } catch { throw Failure("\(option): \(error)", .usage) }
    }
}

extension Result where Failure == any Error {
    /// Runs some work and keeps its value or error, so that the cleanup can follow in both cases.
    init(_ work: () async throws -> Success) async {
        do {
            self = .success(try await work())
        } catch {
            self = .failure(error)
        }
    }
}
