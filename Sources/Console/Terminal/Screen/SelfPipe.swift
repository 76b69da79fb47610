import WarrenPOSIX

/// A pipe that another thread or a signal handler writes to in order to wake a `poll`. Both ends are non-blocking.
final class SelfPipe: Sendable {
    let readEnd: Int32
    let writeEnd: Int32

    init() throws(ScreenError) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw .system(call: "pipe", code: errno) }
        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }
        readEnd = ends[0]
        writeEnd = ends[1]
    }

    deinit {
        close(readEnd)
        close(writeEnd)
    }

    /// Writes a byte. Safe in a signal handler. A failure is ignored, because it means that the pipe is full, so `poll`
    /// returns anyway.
    static func send(_ byte: UInt8, to writeEnd: Int32) {
        var byte = byte
        let savedErrno = errno
        _ = write(writeEnd, &byte, 1)
        errno = savedErrno
    }

    /// Takes all bytes out of the pipe.
    @discardableResult
    func drain() -> [UInt8] {
        var bytes = [UInt8]()
        var chunk = [UInt8](repeating: 0, count: 256)
        while case let count = read(readEnd, &chunk, 256), count > 0 { bytes += chunk[..<count] }
        return bytes
    }
}
