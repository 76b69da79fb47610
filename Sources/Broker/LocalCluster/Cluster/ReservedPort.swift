internal import NIOCore
internal import WarrenAMQPServer
internal import WarrenPOSIX

/// Keeps a port reserved for this process, so that a node that is down does not lose its port. The reservation is a
/// socket that is bound but does not listen, so it refuses connections. `SO_REUSEADDR` lets the process open and close
/// listening sockets on the same port.
package final class ReservedPort: Sendable {
    /// The IP address that the port is bound to.
    package let host: String
    /// The port, never 0.
    package let port: Int
    private let socket: Int32

    /// Reserves a port; 0 means any free one.
    /// - Throws: ``ListenError`` if the port cannot be reserved.
    package init(host: String, port: Int) throws {
        func listenError(_ code: Int32) -> ListenError {
            ListenError(host: host, port: port, isTaken: code == EADDRINUSE, reason: String(cString: strerror(code)))
        }
        let address: SocketAddress
        do {
            address = try SocketAddress.makeAddressResolvingHost(host, port: port)
        } catch {
            throw ListenError(host: host, port: port, error)
        }
        let descriptor = Self.makeStreamSocket(for: address)
        guard descriptor >= 0 else { throw listenError(errno) }
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        var enabled: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &enabled, socklen_t(MemoryLayout<Int32>.size))
        let bindResult = address.withSockAddr { bind(descriptor, $0, socklen_t($1)) }
        guard bindResult == 0, let boundPort = Self.localPort(of: descriptor) else {
            let code = errno
            closeSocket(descriptor)
            throw listenError(code)
        }
        socket = descriptor
        self.host = address.ipAddress ?? host
        self.port = boundPort
    }

    /// Returns the descriptor of a new TCP socket, or -1 with `errno` set.
    private static func makeStreamSocket(for address: SocketAddress) -> Int32 {
        #if canImport(Glibc)
            let kind = Int32(SOCK_STREAM.rawValue)
        #else
            let kind = SOCK_STREAM
        #endif
        return address.withSockAddr { sockaddr, _ in makeSocket(Int32(sockaddr.pointee.sa_family), kind) }
    }

    deinit { closeSocket(socket) }

    private static func localPort(of socket: Int32) -> Int? {
        var storage = sockaddr_storage()
        var size = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let result = withUnsafeMutablePointer(to: &storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in getsockname(socket, address, &size) }
        }
        guard result == 0 else { return nil }
        // IPv4 and IPv6 addresses both hold the port after the two bytes of the address family.
        return withUnsafeBytes(of: storage) { Int(UInt16(bigEndian: $0.load(fromByteOffset: 2, as: UInt16.self))) }
    }
}

/// Calls the system's `socket`, which the property of the same name hides inside `ReservedPort`.
private func makeSocket(_ family: Int32, _ kind: Int32) -> Int32 { socket(family, kind, 0) }

private func closeSocket(_ socket: Int32) { _ = close(socket) }
