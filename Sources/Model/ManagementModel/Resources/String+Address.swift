extension String {
    /// "HOST:PORT" as a URL has it: an IPv6 address stands in brackets (RFC 3986 §3.2.2).
    package var bracketingHost: String {
        guard let colon = lastIndex(of: ":"), self[..<colon].contains(":"), first != "[" else { return self }
        return "[\(self[..<colon])]\(self[colon...])"
    }
}
