extension String {
    /// Formats "HOST:PORT" for a URL, in which an IPv6 address must be in brackets (RFC 3986 §3.2.2).
    package var bracketingHost: String {
        guard let colon = lastIndex(of: ":"), self[..<colon].contains(":"), first != "[" else { return self }
        return "[\(self[..<colon])]\(self[colon...])"
    }
}
