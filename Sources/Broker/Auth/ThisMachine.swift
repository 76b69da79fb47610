/// Recognizes clients on this machine.
package enum ThisMachine {
    /// Whether a connection came from this machine: from a loopback address (RFC 1122 §3.2.1.3, RFC 4291 §2.5.3; also
    /// IPv4 mapped to IPv6), or from `localAddress`, the address that the client connected to.
    package static func isOrigin(ofPeer address: String?, localAddress: String?) -> Bool {
        guard let address else { return false }
        let isLoopback = address == "::1" || address.hasPrefix("127.") || address.hasPrefix("::ffff:127.")
        return isLoopback || address == localAddress
    }
}
