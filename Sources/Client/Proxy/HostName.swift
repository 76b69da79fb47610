import Foundation

/// The host of a URL: a name or an IP address.
package struct HostName: Hashable, Sendable {
    /// The host in lower case, without the brackets of an IPv6 address.
    package let text: String

    /// Creates a host name. Any brackets around an IPv6 address are removed.
    package init(_ host: some StringProtocol) { text = host.lowercased().filter { $0 != "[" && $0 != "]" } }

    /// Whether the host is `localhost`, in 127.0.0.0/8, or ::1, in any spelling of the address.
    package var isLoopback: Bool {
        if text == "localhost" { return true }
        // The last range is 127.0.0.0/8 as IPv4-mapped IPv6 addresses.
        let loopbackRanges: [Substring] = ["127.0.0.0/8", "::1", "::ffff:127.0.0.0/104"]
        return addressBytes != nil && loopbackRanges.contains(where: isCovered)
    }

    /// Whether the host is an IPv4 or IPv6 address.
    package var isAddress: Bool { text.contains(":") || addressBytes != nil }

    /// The host and a port as they are written in a URL, such as "mq.example:5672" or "[::1]:5672".
    package func authority(port: Int) -> String { "\(inURL):\(port)" }

    /// The host as it is written in a URL, with brackets around an IPv6 address (RFC 3986 §3.2.2).
    package var inURL: String { text.contains(":") ? "[\(text)]" : text }

    /// Whether the alternative names of a certificate include the host (RFC 9525 §6).
    ///
    /// Behind a proxy this replaces NIOSSL's check, which would mistake the proxy for the server.
    package func isCertified(byNames names: [[UInt8]], addresses: [[UInt8]]) -> Bool {
        if isAddress { return addresses.contains { $0 == addressBytes } }
        let ownLabels = text.split(separator: ".")
        return names.contains { name in
            let isASCII = name.allSatisfy { $0 < 128 }
            guard isASCII else { return false }
            let labels = String(decoding: name, as: UTF8.self).lowercased().split(separator: ".")
            if labels == ownLabels { return true }
            // A wildcard must be followed by at least two labels, so `*.com` matches nothing.
            let isWildcard = labels.count > 2 && labels[0] == "*"
            return isWildcard && labels.dropFirst() == ownLabels.dropFirst()
        }
    }

    /// Whether the host is a short ASCII name or address that can be sent to a proxy. SOCKS allows at most 255 bytes
    /// (RFC 1928 §5).
    var isPlain: Bool {
        guard (1...255).contains(text.utf8.count), text.allSatisfy(\.isASCII) else { return false }
        return text.allSatisfy { $0.isLetter || $0.isNumber || ".-_:".contains($0) }
    }

    /// Whether an entry of `no_proxy` includes the host. The entry is a domain, which includes its subdomains, or an IP
    /// address, or a network such as `10.0.0.0/8`. Names are not resolved.
    func isCovered(by entry: Substring) -> Bool {
        if let addressBytes { return Self.isInNetwork(addressBytes, entry) }
        let labels = text.split(separator: ".")
        let domain = entry.lowercased().split(separator: ".")
        return !domain.isEmpty && labels.suffix(domain.count).elementsEqual(domain)
    }

    /// Whether an address is in a network such as `10.0.0.0/8`. An entry without a prefix length is a single address.
    private static func isInNetwork(_ addressBytes: [UInt8], _ entry: Substring) -> Bool {
        let parts = entry.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let network = HostName(parts[0]).addressBytes, network.count == addressBytes.count else { return false }
        let addressBits = addressBytes.count * 8
        let prefixLength: Int? = parts.count == 1 ? addressBits : Int(parts[1])
        guard let prefixLength, (0...addressBits).contains(prefixLength) else { return false }
        // The address and the network must agree in every bit of the prefix.
        return (0..<prefixLength).allSatisfy { bit in
            let mask: UInt8 = 0x80 >> (bit % 8)
            return (addressBytes[bit / 8] & mask) == (network[bit / 8] & mask)
        }
    }

    /// The IP address in network byte order; nil if the host is a name.
    private var addressBytes: [UInt8]? {
        let isVersion6 = text.contains(":")
        var addressBytes = [UInt8](repeating: 0, count: isVersion6 ? 16 : 4)
        return inet_pton(isVersion6 ? AF_INET6 : AF_INET, text, &addressBytes) == 1 ? addressBytes : nil
    }
}
