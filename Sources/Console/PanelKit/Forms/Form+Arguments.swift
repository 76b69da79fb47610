import Foundation
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel

extension Form {
    /// Reads `name=value` pairs with spaces between them.
    ///
    /// `known` defines the valid values for the names that it contains. For other names, integers and true/false are
    /// parsed as such, and anything else is a string. A value that begins with a quotation mark, `[` or `{` is JSON,
    /// and may contain spaces.
    package static func arguments(
        _ text: String, field: FieldKey, known: KnownSettings = KnownSettings()
    ) throws(Problem) -> [String: JSONValue] {
        var arguments: [String: JSONValue] = [:]
        var rest = text.drop { $0 == " " }
        while !rest.isEmpty {
            let name = try argumentName(startOf: rest, field: field)
            guard arguments[name] == nil else { throw Problem(field, "\(name) appears twice") }
            rest = rest.dropFirst(name.count + "=".count)
            let valueText = String(firstValue(of: rest))
            rest = rest.dropFirst(valueText.count).drop { $0 == " " }
            arguments[name] = try checkedValue(valueText, of: name, field: field, known: known)
        }
        return arguments
    }

    /// Reads one `name=value` pair from a command line, in which any value may contain spaces.
    package static func argument(_ pair: String, field: FieldKey) throws(Problem) -> (name: String, value: JSONValue) {
        let name = try argumentName(startOf: pair[...], field: field)
        let valueText = String(pair.dropFirst(name.count + "=".count))
        return (name, try checkedValue(valueText, of: name, field: field, known: KnownSettings()))
    }

    /// The name of the `name=value` pair with which `text` begins.
    private static func argumentName(startOf text: Substring, field: FieldKey) throws(Problem) -> String {
        let name = String(text.prefix { $0 != "=" && $0 != " " })
        guard !name.isEmpty, text.dropFirst(name.count).first == "=" else {
            throw Problem(field, "'\(text.prefix { $0 != " " })' is not name=value")
        }
        guard name.utf8.count <= maxNameBytes else {
            throw Problem(field, "a name is limited to \(maxNameBytes) bytes")
        }
        return name
    }

    /// Parses an argument's value. Throws if it does not suit a known name, or if the name looks like a typo.
    private static func checkedValue(_ valueText: String, of name: String, field: FieldKey, known: KnownSettings)
        throws(Problem) -> JSONValue
    {
        let kind = known.kinds[name]
        guard let value = kind?.value(ofTime: valueText) ?? parsedValue(valueText, isText: kind?.isText == true) else {
            throw Problem(field, "\(name): \(valueText) is not valid JSON")
        }
        if let refusal = kind?.refusal(of: value) { throw Problem(field, "\(name): '\(valueText)' is \(refusal)") }
        if kind == nil, let suggestion = known.suggestion(for: name, value: value) {
            throw Problem(field, "unknown name \(name). Did you mean \(suggestion)?")
        }
        return value
    }

    /// Checks that the file field names a file. `-`, which means standard input or output in a shell, is rejected.
    package static func checkFile(in fields: [Field]) throws(Problem) {
        let name = fields[.file].text
        if name.isEmpty { throw Problem(.file, "enter the name of a file") }
        if name == "-" {
            throw Problem(.file, "the console cannot use standard input or output; enter the name of a file")
        }
    }

    /// Formats arguments as `name=value` pairs, sorted by name. ``arguments(_:field:known:)`` parses this format.
    package static func text(of arguments: [String: JSONValue]) -> String {
        arguments.sorted { $0.key < $1.key }.map { name, value in
            if case .string(let text) = value, needsNoQuotes(text) { return "\(name)=\(text)" }
            return "\(name)=\(value.json)"
        }.joined(separator: " ")
    }

    /// Whether `text`, written into a field without quotes, would be parsed back as the same string.
    private static func needsNoQuotes(_ text: String) -> Bool {
        guard Field.holds(text), !text.isEmpty, !text.contains(" ") else { return false }
        return parsedValue(text, isText: false) == JSONValue.string(text)
    }

    /// Whether a text begins like a JSON string, array or object.
    private static func beginsLikeJSON(_ text: some StringProtocol) -> Bool {
        guard let first = text.first else { return false }
        return "\"[{".contains(first)
    }

    /// The text up to the first space that is not inside of a JSON value.
    private static func firstValue(of text: Substring) -> Substring {
        guard beginsLikeJSON(text) else { return text.prefix { $0 != " " } }
        var depth = 0
        var isQuoted = false
        var isEscaped = false
        return text.prefix { character in
            switch character {
            case _ where isEscaped: isEscaped = false
            case "\\" where isQuoted: isEscaped = true
            case "\"": isQuoted.toggle()
            case _ where isQuoted: break
            case "[", "{": depth += 1
            case "]", "}": depth -= 1
            case " ": return depth > 0
            default: break
            }
            return true
        }
    }

    /// Parses a value that the user has typed; nil if it begins like JSON but is not valid JSON. With `isText`, a
    /// number, `true` or `false` stays a string.
    private static func parsedValue(_ text: String, isText: Bool) -> JSONValue? {
        if beginsLikeJSON(text) { return try? JSONDecoder().decode(JSONValue.self, from: Data(text.utf8)) }
        if isText { return .string(text) }
        // A number must read back as it was typed, so that 01234 and +4930 stay text.
        if let number = Int(text), String(number) == text { return .integer(number) }
        return Bool(text).map(JSONValue.bool) ?? .string(text)
    }
}

extension Form.Field {
    /// A field for `name=value` pairs that completes the known names and their values.
    package static func arguments(_ key: FieldKey, _ values: [String: JSONValue] = [:], known: KnownSettings) -> Self {
        Self.text(key, Form.text(of: values)).completing(known.names)
            .hint("name=value pairs, separated by spaces")
    }
}
