import WarrenManagementModel

/// An item in which a source differs from the broker, and what an import does about it.
package struct Difference: Hashable, Sendable {
    package enum Effect: Hashable, Sendable {
        /// Only the source has it, and an import adds it.
        case added
        /// Both have it, and an import replaces it.
        case changed
        /// The item is new or different in the source, but an import cannot apply it, for this reason.
        case blocked(String)
        /// Only the broker has it. It is kept, because an import deletes nothing.
        case onlyHere

        /// The symbol and the word that show the effect, and its rank when differences are sorted.
        package var label: (sign: String, word: String, rank: Int) {
            switch self {
            case .added: ("+", "add", 0)
            case .changed: ("~", "change", 1)
            case .blocked: ("!", "cannot", 2)
            case .onlyHere: ("=", "stays", 3)
            }
        }
    }

    /// A field with its value on each side, formatted for display with passwords hidden. A value is nil if that side
    /// does not have the field.
    package struct Field: Hashable, Sendable, Encodable {
        package let name: String
        package let here: String?
        package let source: String?
    }

    package var effect: Effect
    /// The source's version of the item, or the broker's version if the source does not have it.
    package let item: Definition
    /// Whether both sides have the item.
    package let isInBoth: Bool
    /// The fields that differ; all fields if only one side has the item.
    package let fields: [Field]

    /// Compares two forms of an item, of which one may be missing. Nil if they are equal.
    package init?(here: Definition?, source: Definition?) {
        guard let item = source ?? here, here?.fields != source?.fields else { return nil }
        self.item = item
        isInBoth = here != nil && source != nil
        effect =
            switch (here, source) {
            case (nil, _): .added
            case (_, nil): .onlyHere
            default: .changed
            }
        let old = here?.fields ?? [:]
        let new = source?.fields ?? [:]
        let changedNames = Set(old.keys).union(new.keys).sorted().filter { old[$0] != new[$0] }
        fields = changedNames.map { Self.changedField(named: $0, from: old[$0], to: new[$0]) }
    }

    /// Formats both values of a field so that the user can see that they differ, without showing a password.
    private static func changedField(named name: String, from old: JSONValue?, to new: JSONValue?) -> Field {
        let oldText = displayText(of: old, inField: name)
        let newText = displayText(of: new, inField: name)
        guard oldText == newText else { return Field(name: name, here: oldText, source: newText) }
        // The values look the same, as 5 and "5" do, or differ only in what is hidden.
        let oldJSON = old?.hidingPasswords.json
        let newJSON = new?.hidingPasswords.json
        let differsOnlyInPassword = oldJSON == newJSON || JSONValue.isSecret(name)
        if differsOnlyInPassword { return Field(name: name, here: oldText, source: "a different password") }
        return Field(name: name, here: oldJSON, source: newJSON)
    }

    private static func displayText(of value: JSONValue?, inField name: String) -> String? {
        guard let value else { return nil }
        if JSONValue.isSecret(name) { return .hiddenPassword }
        return value == "" ? "\"\"" : "\(value.hidingPasswords)"
    }

    /// Whether an import would send this item to the broker.
    package var isSent: Bool { effect == .added || effect == .changed }

    /// The differing fields in one line, such as "max-length: 5 → 9" or "type=quorum".
    package var details: String {
        fields.map { text(of: $0) }.joined(separator: isInBoth ? "; " : " ")
    }

    /// Formats one field for ``details``. A field called "value" is its item's only field, so its name is left out.
    private func text(of field: Field) -> String {
        let showsName = field.name != "value"
        guard isInBoth else {
            let value = field.source ?? field.here ?? ""
            return showsName ? "\(field.name)=\(value)" : value
        }
        // A field is left out when it has its default value, which for "durable" is true.
        let defaultText = field.name == "durable" ? "true" : "not set"
        let change = "\(field.here ?? defaultText) → \(field.source ?? defaultText)"
        return showsName ? "\(field.name): \(change)" : change
    }

    /// What an import does, as a sentence.
    package var consequence: String {
        switch effect {
        case .added: "An import adds it."
        case .changed: "An import replaces it."
        case .blocked(let reason): "Not imported: \(reason)."
        case .onlyHere: "Only on this broker. It is kept, because an import deletes nothing."
        }
    }

    /// The difference in one line for the command line, such as "+ queue orders in shop: type=quorum".
    package var line: String {
        let vhostSuffix = item.id.vhost.isEmpty || item.id.kind == .vhost ? "" : " in \(item.id.vhost)"
        let reason = if case .blocked(let reason) = effect { " (\(reason))" } else { "" }
        let detailsSuffix = details.isEmpty ? "" : ": " + details
        return "\(effect.label.sign) \(item.id.kind.noun) \(item.title)\(vhostSuffix)\(detailsSuffix)\(reason)"
    }
}

extension Difference: Encodable {
    private enum CodingKeys: CodingKey { case `import`, kind, vhost, name, fields }

    /// Encodes only what the screen shows, because the item itself may contain a hash or a password.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(effect.label.word, forKey: .import)
        try container.encode(item.id.kind.noun, forKey: .kind)
        try container.encode(item.id.vhost, forKey: .vhost)
        try container.encode(item.title, forKey: .name)
        try container.encode(fields, forKey: .fields)
    }
}
