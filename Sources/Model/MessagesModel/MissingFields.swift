/// Finds the fields that a filter names but no message has. Such a filter matches nothing, or everything if it is
/// negated, although the user has probably only left out a part of the path or mistyped the name.
package struct MissingFields: Hashable, Sendable {
    private let selection: MessageSelection
    /// The names that no message so far has had, in the order of the filter.
    private var names: [String]
    /// For a missing name, the first field of a body whose path ends with it.
    private var bodyNames: [String: String] = [:]
    private var hasSeenMessage = false

    /// Starts with the `messages` that are already known.
    package init(of selection: MessageSelection, in messages: some Sequence<ReadMessage> = []) {
        self.selection = selection
        names = selection.fieldNames
        for message in messages { look(at: message) }
    }

    /// Strikes off the fields that the message has. This costs nothing once all have been seen.
    package mutating func look(at message: ReadMessage) {
        hasSeenMessage = true
        names.removeAll { $0 == MessageSelection.ageField && message.since != nil }
        names.removeAll { message.value(named: $0) != nil }
        for name in names where bodyNames[name] == nil {
            let ending = "." + name.trimmingPrefix(BodyField.root + ".")
            bodyNames[name] = message.bodyFields { $0.hasSuffix(ending) }.first?.name
        }
    }

    /// Whether a negated condition names a field that no message so far has had. No message is selected until one has.
    package var selectsBlindly: Bool { !names.isEmpty && selection.negatedFieldNames.contains(where: names.contains) }

    /// Why nothing is moved if the filter ``selectsBlindly``.
    package static let refusal = "a negated condition selects nothing unless some message has its field"

    /// The filter with the body's field in place of the first missing one; nil if no body has a field of that name.
    package var correction: String? {
        guard let name = names.first, let bodyName = bodyNames[name] else { return nil }
        return selection.text(renaming: name, to: bodyName)
    }

    /// Such as "no message has the field id"; nil if no field is missing, or if there has been no message.
    package var complaint: String? {
        guard hasSeenMessage, let name = names.first else { return nil }
        return "no message has the field \(name)"
    }

    /// The ``complaint`` and the ``correction``: "no message has the field id; try body.id=7".
    package var clause: String? {
        guard let complaint, let correction else { return complaint }
        return "\(complaint); try \(correction)"
    }
}
