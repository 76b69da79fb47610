import Foundation
import WarrenProxy

/// A TCP port on this machine, where a tunnel begins.
struct LocalPort: Hashable, Sendable, CustomStringConvertible {
    let host: HostName
    let number: Int

    var description: String { host.authority(port: number) }

    /// Whether a program listens there, on any address of the host.
    var isOpen: Bool {
        var hints = addrinfo()
        hints.ai_protocol = Int32(IPPROTO_TCP)
        var addressList: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host.text, String(number), &hints, &addressList) == 0, let addressList else { return false }
        defer { freeaddrinfo(addressList) }
        let addresses = sequence(first: addressList.pointee) { $0.ai_next?.pointee }
        return addresses.contains { address in
            let descriptor = socket(address.ai_family, address.ai_socktype, address.ai_protocol)
            guard descriptor >= 0 else { return false }
            defer { close(descriptor) }
            // On loopback, connecting blocks only if a listener's backlog is full. So a timeout, which is reported as
            // `EINPROGRESS`, also means that the port is open.
            var timeout = timeval(tv_sec: 1, tv_usec: 0)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
            return connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 || errno == EINPROGRESS
        }
    }
}

extension Context {
    private static let defaultPorts = ["http": 15672, "https": 443, "amqp": 5672, "amqps": 5671]

    /// The ports on this machine that the tunnel command is expected to open. That is the proxy's port if the context
    /// has a proxy (`ssh -D`), and otherwise the ports in its URLs. The tunnel is ready once one of the `management`
    /// ports is open.
    var tunnelPorts: (management: [LocalPort], all: [LocalPort]) {
        guard case .always(let proxy) = proxies else {
            return (management: Self.loopbackPorts(of: urls), all: Self.loopbackPorts(of: urls + amqpURLs))
        }
        let ports = proxy.host.isLoopback ? [LocalPort(host: proxy.host, number: proxy.port)] : []
        return (ports, ports)
    }

    /// The ports of those URLs that point to this machine. A URL without a port has the default port of its scheme.
    private static func loopbackPorts(of urls: [String]) -> [LocalPort] {
        urls.compactMap { url in
            guard let parts = URLComponents(string: url), let host = parts.host.map({ HostName($0) }), host.isLoopback,
                let number = parts.port ?? defaultPorts[parts.scheme?.lowercased() ?? ""]
            else { return nil }
            return LocalPort(host: host, number: number)
        }
    }
}
