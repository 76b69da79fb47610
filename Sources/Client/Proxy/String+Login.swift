extension String {
    /// An address without its user and password. Both may contain any character, even "@" or "//".
    package var withoutLogin: String {
        let login = /^([A-Za-z][A-Za-z0-9]*:\/\/)?.*@/.dotMatchesNewlines().matchingSemantics(.unicodeScalar)
        return replacing(login, maxReplacements: 1) { match in match.1 ?? "" }
    }
}
