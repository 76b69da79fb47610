package import WarrenConsoleKit
package import WarrenMonitor
package import WarrenTerminal

extension Form {
    /// One line of a form.
    package struct Field: FormField {
        package enum Value: Sendable {
            case text(TextField)
            /// The choices, and the index of the selected one.
            case choice([String], Int)
            case flag(Bool)
        }

        package let key: FieldKey
        package var value: Value
        /// What to enter, shown while the field is focused.
        package private(set) var hint: String?
        /// For a choice field, computes the selected option from the form's other fields. It becomes nil once the user
        /// picks an option.
        private var deriveChoice: (@Sendable ([Field]) -> String?)?
        /// The source of the field's completions; nil if it has none.
        package private(set) var names: Names?
        /// Whether the screen shows stars instead of its text.
        package private(set) var isSecret = false
        /// The text that the user had typed before a completion replaced it; nil once the user edits the text again.
        private var textBeforeCompletion: String?
        /// Earlier entries that ctrl-p recalls, in the order in which it recalls them.
        private var earlier: [String] = []

        private init(_ key: FieldKey, _ value: Value) {
            self.key = key
            self.value = value
        }

        /// An empty text field, which stands in for a field that the form does not have.
        package init(missing key: FieldKey) { self = .text(key) }

        /// A text that the user can accept, edit or type over.
        package static func text(_ key: FieldKey, _ text: String = "") -> Field {
            Field(key, .text(TextField(text: text, maximumLength: maxText).selected))
        }

        /// Whether the field still has its first text, which typing replaces.
        var isSelected: Bool { if case .text(let field) = value { field.isSelected } else { false } }

        /// A text of several lines. ctrl-p cycles through the `earlier` texts.
        package static func lines(_ key: FieldKey, earlier: [String]) -> Field {
            var field = Field(key, .text(TextField(maximumLength: maxText, takesLines: true)))
            field.earlier = earlier
            let recallHint = earlier.isEmpty ? "" : " ^p recalls an earlier one."
            return field.hint("^n starts a new line; pasted lines are kept." + recallHint)
        }

        package var takesLines: Bool { if case .text(let field) = value { field.takesLines } else { false } }

        /// Moves the cursor one line up or down, for the up or down key. Returns false if there is no such line.
        mutating func moveLine(_ key: Key) -> Bool {
            guard case .text(var field) = value, field.handle(key) else { return false }
            value = .text(field)
            return true
        }

        /// A field for a password, whose text is shown as stars.
        package static func secret(_ key: FieldKey) -> Field {
            var field = Field.text(key)
            field.isSecret = true
            return field
        }

        /// A choice among texts. It starts at `chosen`, or at the first choice if `chosen` is not among them.
        package static func choice(_ key: FieldKey, _ choices: [String], _ chosen: String? = nil) -> Field {
            Field(key, .choice(choices, chosen.flatMap(choices.firstIndex) ?? 0))
        }

        /// A choice among the cases of an enum, whose raw values are shown. ``chosen(_:)`` reads it.
        package static func choice<Option: RawRepresentable<String>>(
            _ key: FieldKey, _ options: [Option], _ chosen: Option? = nil
        ) -> Field {
            choice(key, options.map(\.rawValue), chosen?.rawValue)
        }

        package static func flag(_ key: FieldKey, _ isOn: Bool) -> Field { Field(key, .flag(isOn)) }

        /// The same field with a line that says what to enter.
        package func hint(_ hint: String) -> Field {
            var field = self
            field.hint = hint
            return field
        }

        /// The same choice field, whose value is derived from the other fields until the user changes it.
        package func following(_ deriveChoice: @escaping @Sendable ([Field]) -> String?) -> Field {
            var field = self
            field.deriveChoice = deriveChoice
            return field
        }

        /// Selects the choice that is derived from the other fields. It does nothing once the user has picked a choice,
        /// because picking one sets `deriveChoice` to nil.
        package mutating func follow(_ fields: [Field]) {
            guard let deriveChoice, case .choice(let choices, _) = value else { return }
            value = .choice(choices, deriveChoice(fields).flatMap(choices.firstIndex) ?? 0)
        }

        /// The line under the form while the field is focused: a note about the typed text if there is one, else the
        /// hint.
        package var note: String? { names?.note(text) ?? hint }

        /// The same field, offering `names` as completions.
        package func completing(_ names: Names) -> Field {
            var field = self
            field.names = names
            return field
        }

        /// The maximum length of a text field, in characters.
        package static var maxText: Int { 50_000 }

        /// Whether a text field can hold `text` unchanged. A field silently drops newlines, tabs, and anything beyond
        /// its maximum length.
        package static func holds(_ text: String) -> Bool { Field.text(FieldKey(""), text).text == text }

        package var text: String {
            switch value {
            case .text(let field): field.text
            case .choice(let choices, let index): choices[index]
            case .flag(let isOn): isOn ? "yes" : "no"
            }
        }

        package var label: String { key.label }

        /// The selected choice as a case of the enum; nil if the text is none of its raw values, as for a missing
        /// field.
        package func chosen<Option: RawRepresentable<String>>(_: Option.Type) -> Option? { Option(rawValue: text) }

        package var isOn: Bool { if case .flag(true) = value { true } else { false } }

        /// Handles a key that edits the text, changes the choice or toggles the flag.
        package mutating func press(_ key: Key) {
            switch value {
            case .text where key == .control("p") && !earlier.isEmpty: recallEarlierText()
            case .text(var field):
                field.handle(key)
                storeEdit(field)
            case .choice(let choices, let index):
                let step =
                    switch key {
                    case .left: -1
                    case .right, " ": 1
                    default: 0
                    }
                // Once the user has made a choice, it no longer follows the other fields.
                if step != 0 { deriveChoice = nil }
                value = .choice(choices, (index + step + choices.count) % choices.count)
            case .flag(let isOn):
                if key == " " || key == .left || key == .right { value = .flag(!isOn) }
            }
        }

        /// Replaces the text with the next of the earlier entries, of which there must be at least one.
        private mutating func recallEarlierText() {
            // Keep the typed text in the cycle, so that the user can return to it.
            if !text.isEmpty { earlier.append(text) }
            value = .text(TextField(text: earlier.removeFirst(), maximumLength: Self.maxText, takesLines: true))
        }

        /// Inserts pasted text at the cursor, or in place of a selected text. A choice or a flag ignores it.
        package mutating func paste(_ text: String) {
            guard case .text(var field) = value else { return }
            field.insert(text)
            storeEdit(field)
        }

        /// Stores a text that the user has edited. It is then no longer a completion.
        private mutating func storeEdit(_ field: TextField) {
            value = .text(field)
            textBeforeCompletion = nil
        }

        // MARK: Completion

        private var holdsSeveralNames: Bool { names?.areWords == true }

        /// What completion starts from. A selected name does not count, because the user did not type it.
        private var textToComplete: String {
            if let textBeforeCompletion { return textBeforeCompletion }
            return isSelected && !holdsSeveralNames ? "" : text
        }

        /// The typed text, split into the part that completion leaves unchanged and the partial name to complete.
        private var typed: (unchangedPrefix: String, partialName: String) {
            let text = textToComplete
            guard holdsSeveralNames else { return (unchangedPrefix: "", partialName: text) }
            let lastWord = text.split(separator: " ", omittingEmptySubsequences: false).last ?? ""
            return (unchangedPrefix: String(text.dropLast(lastWord.count)), partialName: String(lastWord))
        }

        /// The names that contain what was typed; those that begin with it come first, and short ones before long ones.
        /// Empty unless the cursor is at the end of the text.
        package func completions(_ fields: [Field], _ monitor: MonitorState) -> [String] {
            guard let names, case .text(let field) = value, field.cursor == field.text.count else { return [] }
            let partialName = typed.partialName
            // Names that differ in their bytes are different names, even if Unicode considers them equal.
            var seenNames: Set<[UInt8]> = []
            let matchingNames = names.candidates(partialName, fields, monitor).filter { name in
                let matches = partialName.isEmpty || name.contains(partialName)
                // Leave out a name that the field would alter, for example one that contains a newline.
                guard matches, !name.isEmpty, Self.holds(name) else { return false }
                return seenNames.insert(Array(name.utf8)).inserted
            }
            // If nothing was typed, the order is alphabetical. Otherwise the shortest names come first.
            let sortedNames = matchingNames.sorted { left, right in
                if partialName.isEmpty || left.count == right.count { return left < right }
                return left.count < right.count
            }
            return sortedNames.filter { $0.hasPrefix(partialName) } + sortedNames.filter { !$0.hasPrefix(partialName) }
        }

        /// Inserts the first completion or, if the field already shows one of them, the next one.
        package mutating func complete(_ completions: [String]) {
            let texts = completions.map { typed.unchangedPrefix + $0 }
            let nextIndex = texts.firstIndex(of: text).map { ($0 + 1) % texts.count } ?? 0
            // Remember what the user typed, so that the next key press offers the same completions.
            textBeforeCompletion = textToComplete
            value = .text(TextField(text: texts[nextIndex], maximumLength: Self.maxText))
        }
    }

    /// The source of the names that a field offers as completions. The user may still type any other name.
    package struct Names: Sendable {
        /// What must be polled while the form is open.
        package var resources: Set<Resource>
        /// Whether the field holds several names with spaces between them.
        package let areWords: Bool
        /// Returns a note about the typed text, which replaces the field's hint.
        package var note: @Sendable (String) -> String?
        /// Returns the possible names, given the partial name that was typed and all fields of the form.
        package let candidates: @Sendable (_ beginning: String, [Field], MonitorState) -> [String]

        package init(
            resources: Set<Resource> = [], areWords: Bool = false,
            note: @escaping @Sendable (String) -> String? = { _ in nil },
            candidates: @escaping @Sendable (String, [Field], MonitorState) -> [String]
        ) {
            self.resources = resources
            self.areWords = areWords
            self.note = note
            self.candidates = candidates
        }

        /// A fixed list of names, which depends on neither the form nor the broker.
        package static func fixed(_ names: [String], areWords: Bool = false) -> Names {
            Self(areWords: areWords, candidates: { _, _, _ in names })
        }
    }
}
