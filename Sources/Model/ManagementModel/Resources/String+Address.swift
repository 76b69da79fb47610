extension String {
    /// Formats "HOST:PORT" for a URL, in which an IPv6 address must be in brackets (RFC 3986 §3.2.2).
    package var bracketingHost: String {
        guard let portColon = lastIndex(of: ":") else { return self }
        let host = self[..<portColon]
        let isBareIPv6Address = host.contains(":") && first != "["
        return isBareIPv6Address ? "[\(host)]\(self[portColon...])" : self
    }
}
