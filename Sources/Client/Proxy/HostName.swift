import Foundation

/// The host of a URL: a name or an IP address.
package struct HostName: Hashable, Sendable {
    /// In small letters, and without the brackets of an IPv6 address.
    package let text: String

    /// Takes a host with or without brackets.
    package init(_ host: some StringProtocol) { text = host.lowercased().filter { $0 != "[" && $0 != "]" } }

    /// Whether the host is `localhost`, in 127.0.0.0/8, or ::1, in any spelling of the address.
    package var isLoopback: Bool {
        text == "localhost"
            || octets != nil && ["127.0.0.0/8", "::1", "::ffff:127.0.0.0/104"].contains(where: isCovered)
    }

    /// Whether the host is an IPv4 or IPv6 address.
    package var isAddress: Bool { text.contains(":") || octets != nil }

    /// The host with a port, as a URL has them.
    package func authority(port: Int) -> String { "\(inURL):\(port)" }

    /// The host as a URL has it: an IPv6 address stands in brackets (RFC 3986 §3.2.2).
    package var inURL: String { text.contains(":") ? "[\(text)]" : text }

    /// Whether the alternative names of a certificate include the host (RFC 9525 §6).
    ///
    /// Behind a proxy this replaces the check of NIOSSL, which takes the peer of the socket for the server.
    package func isCertified(byNames names: [[UInt8]], addresses: [[UInt8]]) -> Bool {
        if isAddress { return addresses.contains { $0 == octets } }
        let own = text.split(separator: ".")
        return names.contains { name in
            guard name.allSatisfy({ $0 < 128 }) else { return false }
            let labels = String(decoding: name, as: UTF8.self).lowercased().split(separator: ".")
            return labels == own || labels.count > 2 && labels[0] == "*" && labels.dropFirst() == own.dropFirst()
        }
    }

    /// Whether a request to a proxy can name the host. SOCKS has one octet for the length (RFC 1928 §5).
    var isPlain: Bool {
        (1...255).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:".contains($0)) }
    }

    /// Whether an entry of `no_proxy` includes the host. A name includes its subdomains; an address may have the length
    /// of a prefix, as in `10.0.0.0/8`. Names are not resolved.
    func isCovered(by entry: Substring) -> Bool {
        guard let octets else {
            let labels = text.split(separator: ".")
            let domain = entry.lowercased().split(separator: ".")
            return !domain.isEmpty && labels.suffix(domain.count).elementsEqual(domain)
        }
        let parts = entry.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let network = HostName(parts[0]).octets, network.count == octets.count,
            let bits = parts.count == 1 ? octets.count * 8 : Int(parts[1]), (0...octets.count * 8).contains(bits)
        else { return false }
        return (0..<bits).allSatisfy { bit in (octets[bit / 8] ^ network[bit / 8]) & (0x80 >> (bit % 8)) == 0 }
    }

    /// Nil for a name.
    private var octets: [UInt8]? {
        let isVersion6 = text.contains(":")
        var octets = [UInt8](repeating: 0, count: isVersion6 ? 16 : 4)
        return inet_pton(isVersion6 ? AF_INET6 : AF_INET, text, &octets) == 1 ? octets : nil
    }
}
