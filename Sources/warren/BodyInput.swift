import Foundation
import Synchronization
import WarrenBasics
import WarrenFiles
import WarrenMessages

/// A file or standard input, from which `messages publish` reads one body or one on each line.
struct BodyInput: Sendable {
    /// The largest body that RabbitMQ can be set to accept.
    private static let maxBodyBytes = 512 << 20

    private let name: String
    private let descriptor: Int32

    /// Opens a file, which stays open until the program ends.
    init(_ file: String) throws(Failure) {
        let isStandardInput = file == StandardStream.name
        name = isStandardInput ? "standard input" : file
        descriptor = isStandardInput ? STDIN_FILENO : open(file, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw unreadable(errno) }
        if status.st_mode & S_IFMT == S_IFDIR { throw unreadable(EISDIR) }
    }

    private var status: stat {
        var status = stat()
        fstat(descriptor, &status)
        return status
    }

    private func unreadable(_ code: Int32) -> Failure {
        Failure("\(name) cannot be read: \(String(cString: strerror(code)))", .usage)
    }

    /// Reads everything as one body.
    func whole() throws(Failure) -> Data {
        let tooLarge = Failure("\(name) is larger than \(Figures.bytes(Self.maxBodyBytes))", .usage)
        guard status.st_size <= Self.maxBodyBytes else { throw tooLarge }
        let body: Data
        do {
            // One byte more than the limit shows that the input is too large.
            body = try FileHandle(fileDescriptor: descriptor).read(upToCount: Self.maxBodyBytes + 1) ?? Data()
        } catch {
            throw Failure("\(name) cannot be read: \(error.systemReason)", .usage)
        }
        guard body.count <= Self.maxBodyBytes else { throw tooLarge }
        return body
    }

    /// The lines from the current position on, without their line breaks.
    func lines() -> MessageMover.Bodies {
        let reader = Mutex(
            LineReader(maxLineBytes: Self.maxBodyBytes) { [descriptor] in read(descriptor, $0.baseAddress, $0.count) })
        return {
            try reader.withLock { reader in
                do throws(LineReader.Failure) {
                    return try reader.next()?.text.withoutWindowsMarks(isFirstLine: reader.line == 1)
                } catch .tooLong {
                    let limit = Figures.bytes(Self.maxBodyBytes)
                    throw Failure("line \(reader.line + 1) of \(name) is longer than \(limit)", .usage)
                } catch {
                    throw unreadable(errno)
                }
            }
        }
    }

    /// Counts the lines without using them up. A pipe is read to its end for that, and kept in a temporary file.
    func countLines() throws -> Int {
        if status.st_mode & S_IFMT != S_IFREG { try StandardStream.replaceWithCopy(descriptor, named: name) }
        let start = lseek(descriptor, 0, SEEK_CUR)
        defer { lseek(descriptor, start, SEEK_SET) }
        let nextLine = lines()
        var count = 0
        while try nextLine() != nil { count += 1 }
        return count
    }
}

extension Data {
    /// A line without the carriage return and the byte order mark that an editor on Windows adds.
    fileprivate func withoutWindowsMarks(isFirstLine: Bool) -> Data {
        let byteOrderMark = "\u{FEFF}".utf8
        let line = isFirstLine && starts(with: byteOrderMark) ? dropFirst(byteOrderMark.count) : self
        return line.last == UInt8(ascii: "\r") ? line.dropLast() : line
    }
}
