internal import Foundation

/// Free TCP ports of 127.0.0.1.
public enum FreePort {
    /// A port that is free, below the range from which the system picks. So no other program gets it by chance before the
    /// test uses it, which may be minutes later.
    public static func next() throws -> Int {
        let script = """
            import contextlib, random, socket
            for port in random.sample(range(10000, 32768), 100):
                with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
                    print(port)
                    break
            """
        let printed = try Command.output([Repository.python, "-c", script])
        guard let port = Int(printed.trimmingCharacters(in: .whitespacesAndNewlines)) else {
            throw CommandFailed(command: [script], outcome: Command(output: printed, errors: "", status: 0))
        }
        return port
    }
}
