import Management
import Terminal

/// A form for a change: text fields, choices and switches, one below the other.
struct Form: Sendable {
    /// One line of the form.
    struct Field: Sendable {
        enum Value: Sendable {
            case text(TextField)
            case choice([String], Int)
            case flag(Bool)
        }

        let label: String
        var value: Value
        /// Whether the first character typed replaces the text.
        fileprivate(set) var isSuggestion = false

        static func text(_ label: String, _ text: String = "") -> Field {
            Field(label: label, value: .text(TextField(text: text, maximumLength: longestText)))
        }
        /// A suggested text that the user can accept or type over.
        static func suggestion(_ label: String, _ text: String) -> Field {
            Field(label: label, value: .text(TextField(text: text)), isSuggestion: true)
        }
        static func choice(_ label: String, _ choices: [String], _ chosen: String? = nil) -> Field {
            Field(label: label, value: .choice(choices, chosen.flatMap(choices.firstIndex) ?? 0))
        }
        static func flag(_ label: String, _ isOn: Bool) -> Field { Field(label: label, value: .flag(isOn)) }

        /// Maximum characters of a text: a body that is shown whole can be edited.
        private static let longestText = MutationResult.shownBytes

        /// Whether a field keeps a text as it is. Line ends, tabs and what is too long would be dropped silently.
        static func holds(_ text: String) -> Bool { Field.text("", text).text == text }

        var text: String {
            switch value {
            case .text(let field): field.text
            case .choice(let choices, let index): choices[index]
            case .flag(let isOn): isOn ? "yes" : "no"
            }
        }
        var isOn: Bool { if case .flag(true) = value { true } else { false } }
    }

    /// What is wrong with the form, and in which field.
    struct Problem: Error, Hashable {
        var field: Int
        var text: String

        init(_ field: Int, _ text: String) {
            self.field = field
            self.text = text
        }
    }

    let title: String
    /// A warning about the change; nil if there is none.
    let warning: String?
    let verb: String
    var fields: [Field]
    let openedAt: Duration
    /// The focused field. After the last field follow the Cancel button and then the button that sends.
    private(set) var focus: Int
    /// Whether the user has tried to send it: from then on, errors are shown.
    private(set) var wasTried = false
    private let make: @Sendable ([Field]) throws(Problem) -> Mutation

    init(
        _ title: String, verb: String, warning: String? = nil, fields: [Field], at now: Duration,
        make: @escaping @Sendable ([Field]) throws(Problem) -> Mutation
    ) {
        self.title = title
        self.verb = verb
        self.warning = warning
        self.fields = fields
        openedAt = now
        self.make = make
        focus = 0
    }

    var cancel: Int { fields.count }
    var submit: Int { fields.count + 1 }

    /// The error that prevents sending; nil if there is none.
    var problem: Problem? {
        do throws(Problem) {
            _ = try make(fields)
            return nil
        } catch {
            return error
        }
    }

    /// The result of a key.
    enum Outcome: Hashable {
        case stays, cancelled
        case sent(Mutation)
    }

    /// Handles a key; nothing is sent in the first moments of the form (``Dialog/confirmDelay``).
    mutating func press(_ key: Key, at now: Duration) -> Outcome {
        switch key {
        case .escape, .control("c"): return .cancelled
        case .tab, .down: focus = (focus + 1) % (submit + 1)
        case .backTab, .up: focus = (focus + submit) % (submit + 1)
        case .enter: return enter(at: now)
        case .left where focus == submit: focus = cancel
        case .right where focus == cancel: focus = submit
        default: if fields.indices.contains(focus) { change(key) }
        }
        return .stays
    }

    private mutating func enter(at now: Duration) -> Outcome {
        if focus == cancel { return .cancelled }
        wasTried = true
        do throws(Problem) {
            let mutation = try make(fields)
            // Enter in a field moves to the button; a second Enter sends.
            guard focus == submit else {
                focus = submit
                return .stays
            }
            return now - openedAt >= Dialog.confirmDelay ? .sent(mutation) : .stays
        } catch {
            focus = error.field
            return .stays
        }
    }

    private mutating func change(_ key: Key) {
        switch fields[focus].value {
        case .text(var field):
            if case .character = key, fields[focus].isSuggestion { field = TextField() }
            fields[focus].isSuggestion = false
            field.handle(key)
            fields[focus].value = .text(field)
        case .choice(let choices, let index):
            let step = key == .left ? -1 : key == .right || key == " " ? 1 : 0
            fields[focus].value = .choice(choices, (index + step + choices.count) % choices.count)
        case .flag(let isOn):
            if key == " " || key == .left || key == .right { fields[focus].value = .flag(!isOn) }
        }
    }

    /// Inserts a pasted text if a text field is focused.
    mutating func paste(_ text: String) {
        guard fields.indices.contains(focus), case .text(var field) = fields[focus].value else { return }
        field.insert(text)
        fields[focus].value = .text(field)
    }
}

extension Form {
    /// Reads `name=value` pairs separated by spaces. Whole numbers and true/false keep their type, the rest is text.
    static func arguments(_ text: String, field: Int) throws(Problem) -> [String: JSONValue] {
        var arguments: [String: JSONValue] = [:]
        for pair in text.split(separator: " ") {
            let sides = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard sides.count == 2, !sides[0].isEmpty else {
                throw Problem(field, "'\(pair)' is not name=value")
            }
            guard sides[0].utf8.count <= 255 else { throw Problem(field, "a name has at most 255 bytes") }
            arguments[String(sides[0])] = value(String(sides[1]))
        }
        return arguments
    }

    private static func value(_ text: String) -> JSONValue {
        if let number = Int(text) { return .integer(number) }
        switch text {
        case "true": return .bool(true)
        case "false": return .bool(false)
        default: return .string(text)
        }
    }

    /// Checks the name of a new object.
    static func check(name: String, field: Int, what: String) throws(Problem) {
        if name.isEmpty { throw Problem(field, "\(what) needs a name") }
        if name.utf8.count > 255 { throw Problem(field, "\(name.utf8.count) bytes; a name has at most 255") }
        if name.hasPrefix("amq.") { throw Problem(field, "names that begin with \"amq.\" belong to the broker") }
    }

    /// Checks a routing key.
    static func check(key: String, field: Int) throws(Problem) {
        if key.utf8.count > 255 { throw Problem(field, "\(key.utf8.count) bytes; a key has at most 255") }
    }
}
