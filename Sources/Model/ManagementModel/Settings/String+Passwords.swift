extension String {
    /// What the screen and the logs show in place of a password.
    package static let hiddenPassword = "***"

    /// The text with the passwords in its URIs masked, and also the value of each `name=value` pair whose name suggests
    /// a secret: `amqp://app:***@host/%2F?password=***`.
    ///
    /// The result is for display only, and must never be sent to a broker. A password ends at the last `@` before the
    /// next URI, because people do not always escape `@`, `/` or a space in it. When in doubt, this hides too much.
    package var hidingPasswords: String {
        let parts = split(separator: "://", omittingEmptySubsequences: false)
        // Every part but the first follows a scheme such as `amqp://`, so it may begin with `user:password@`.
        let maskedParts = parts.prefix(1).map(String.init) + parts.dropFirst().map(Self.hidingPasswords(behindScheme:))
        return maskedParts.joined(separator: "://").hidingSecretValues
    }

    /// Masks the password in the text that follows a URI's `://`, so that `app:secret@host` becomes `app:***@host`.
    private static func hidingPasswords(behindScheme text: Substring) -> String {
        guard let atSign = text.lastIndex(of: "@"), let colon = text[..<atSign].firstIndex(of: ":") else {
            return String(text)
        }
        return text[...colon] + hiddenPassword + text[atSign...]
    }

    /// The text with the value of each `name=value` pair masked if the name suggests a secret. This is needed because a
    /// URI's query can hold the password of a private key (RabbitMQ, "URI Query Parameters").
    private var hidingSecretValues: String {
        var maskedText = ""
        var rest = self[...]
        while let equalsSign = rest.firstIndex(of: "=") {
            // The name is the word that ends at the equals sign, so read it backwards from there.
            let reversedName = rest[..<equalsSign].reversed().prefix {
                $0.isLetter || $0.isNumber || $0 == "_" || $0 == "-"
            }
            maskedText += rest[...equalsSign]
            rest = rest[equalsSign...].dropFirst()
            guard JSONValue.isSecret(String(reversedName.reversed())) else { continue }
            maskedText += Self.hiddenPassword
            // Skip the secret value, which ends at the next `&`, double quote or space.
            rest = rest.drop { !"&\" ".contains($0) }
        }
        return maskedText + rest
    }
}

extension JSONValue {
    /// The value without the passwords of its URIs, and without the values of fields that are named like a secret. Like
    /// ``Swift/String/hidingPasswords``, this is for display only.
    package var hidingPasswords: JSONValue {
        switch self {
        case .string(let text): .string(text.hidingPasswords)
        case .array(let values): .array(values.map(\.hidingPasswords))
        case .object(let fields):
            .object(
                Dictionary(
                    uniqueKeysWithValues: fields.map { name, value in
                        (name, Self.isSecret(name) ? .string(.hiddenPassword) : value.hidingPasswords)
                    }))
        case .null, .bool, .integer, .number: self
        }
    }

    /// Whether the name of a field or of a parameter says that its value is a secret.
    package static func isSecret(_ name: String) -> Bool {
        ["passw", "secret", "token", "api_key", "api-key", "apikey"].contains { name.lowercased().contains($0) }
    }
}
