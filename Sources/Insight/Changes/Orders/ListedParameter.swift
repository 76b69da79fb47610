import Foundation
package import WarrenManagementModel

/// A runtime parameter or a global parameter. Passwords are hidden before a parameter is stored in the polled list.
package struct ListedParameter: Hashable, Sendable, Encodable {
    /// The component name that the list and the form use for global parameters, which have no component.
    package static let global = "global"

    /// Nil for a global parameter.
    package var vhost: String?
    package var component: String
    package var name: String
    package var value: JSONValue

    package init(vhost: String? = nil, component: String, name: String, value: JSONValue) {
        self.vhost = vhost
        self.component = component
        self.name = name
        self.value = value
    }

    package var id: ObjectID { ObjectID(vhost: vhost ?? "", name: name) }

    /// The same parameter with its passwords hidden, for display. If the name of a global parameter suggests a secret,
    /// its whole value is hidden.
    package var hidingPasswords: ListedParameter {
        let isSecretGlobal = vhost == nil && JSONValue.isSecret(name)
        var copy = self
        copy.value = isSecretGlobal ? .string(.hiddenPassword) : value.hidingPasswords
        return copy
    }

    /// Reads the global parameters and the runtime parameters of `vhost`, or of all vhosts if it is nil. Passwords are
    /// not hidden.
    package static func read(_ endpoint: any Inspecting, vhost: String?) async throws(EndpointError)
        -> [ListedParameter]
    {
        let endpoint = try endpoint.configuring
        let globalParameters = try await endpoint.settings([.globalParameter], vhost: nil, name: nil).globalParameters
        let runtimeParameters = try await endpoint.runtimeParameters(vhost: vhost)
        return globalParameters.map { ListedParameter(component: Self.global, name: $0.name, value: $0.value) }
            + runtimeParameters.map {
                ListedParameter(vhost: $0.vhost, component: $0.component, name: $0.name, value: $0.value)
            }
    }

    /// The parameter as the broker has it now, with its passwords; nil if there is none.
    package func readCurrent(_ endpoint: any Inspecting) async throws(EndpointError) -> ListedParameter? {
        try await Self.read(endpoint, vhost: vhost).first { $0.id == id && $0.component == component }
    }
}

extension JSONValue {

    /// Puts the real passwords back into a value that the user has edited with `***` in their place.
    ///
    /// - Parameters:
    ///   - shown: The value before editing, with its passwords hidden.
    ///   - stored: The broker's value. It replaces each part that the user has not edited.
    /// - Returns: Nil if an edited part still contains `***`. The edit may have changed a URI's host, which must not be
    ///   sent the stored password.
    package func restoringPasswords(shown: JSONValue?, stored: JSONValue?) -> JSONValue? {
        if self == shown { return stored }
        switch (self, shown, stored) {
        case (.object(let fields), .object(let shown)?, .object(let stored)?):
            var restored: [String: JSONValue] = [:]
            for name in fields.keys.sorted() {
                guard let field = fields[name]?.restoringPasswords(shown: shown[name], stored: stored[name]) else {
                    return nil
                }
                restored.updateValue(field, forKey: name)
            }
            return .object(restored)
        case (.array(let values), .array(let shown)?, .array(let stored)?) where shown.count == stored.count:
            let restored = values.compactMap { value -> JSONValue? in
                // An element is matched by its value, because the user may have reordered the array.
                if let uneditedIndex = shown.firstIndex(of: value) { return stored[uneditedIndex] }
                return value.restoringPasswords(shown: nil, stored: nil)
            }
            let areAllRestored = restored.count == values.count
            return areAllRestored ? .array(restored) : nil
        default:
            let containsHiddenPassword = filling(password: "") != self
            return containsHiddenPassword ? nil : self
        }
    }

    /// The value with `password` in place of every hidden password (`***`), whether that is a whole string or a part of
    /// a URI.
    package func filling(password: String) -> JSONValue {
        switch self {
        case .string(.hiddenPassword): return .string(password)
        case .string(let text):
            // A URI holds a password in its login (user:***@host) or in its query (password=***).
            let escaped = Self.percentEncodedForURI(password)
            return .string(
                text.replacing(":\(String.hiddenPassword)@", with: ":\(escaped)@")
                    .replacing("=\(String.hiddenPassword)", with: "=\(escaped)"))
        case .array(let values): return .array(values.map { $0.filling(password: password) })
        case .object(let fields): return .object(fields.mapValues { $0.filling(password: password) })
        case .null, .bool, .integer, .number: return self
        }
    }

    /// Percent-encodes every byte except the unreserved characters (RFC 3986 §2.3).
    private static func percentEncodedForURI(_ text: String) -> String {
        text.utf8.map { byte -> String in
            let character = Character(Unicode.Scalar(byte))
            let isAlphanumeric = character.isLetter || character.isNumber
            let isUnreserved = isAlphanumeric || "-._~".contains(character)
            if character.isASCII, isUnreserved { return String(character) }
            return (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}
