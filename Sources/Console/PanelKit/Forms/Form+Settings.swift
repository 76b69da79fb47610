import WarrenBasics
package import WarrenChanges
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor

// What the panels of users, permissions, vhosts, parameters and definitions share.

extension PanelContext {
    /// The user that the console is logged in as; nil for the broker in this process.
    package var login: String? { monitor.capabilities?.user?.name }
}

extension Column {
    /// A column that shows a limit. A missing or negative value means no limit, and is shown as a dim `∞`.
    package static func limit(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<Int?>
    )
        -> Self
    {
        let limit: Read<Int?> = { item in
            guard let value = read(item), value >= 0 else { return nil }
            return value
        }
        return count(title, width, priority, meaning, limit).written { limit($0).map(Figures.count) ?? "∞" }
            .styled(.dim) { limit($0) == nil }
    }
}

extension ObjectDetail {
    /// Adds a line for each of the limits in `names`. A missing or negative value is shown as "no limit".
    package mutating func add(limits: [String: Int], named names: [String]) {
        for name in names {
            let limitText = if let limit = limits[name], limit >= 0 { limit.grouped } else { "no limit" }
            add(name, limitText)
        }
    }
}

extension Form {
    /// Splits a text into tags at spaces and commas, and drops duplicates.
    package static func tags(_ text: String) -> [String] {
        text.split { $0 == " " || $0 == "," }.uniqued().map(String.init)
    }

    /// Checks the name of a new user, vhost or parameter. A name in `taken` is rejected, because saving would silently
    /// replace the existing object.
    package static func check(newName name: String, field: FieldKey, of noun: String, taken: [String]) throws(Problem) {
        if name.isEmpty { throw Problem(field, "a \(noun) needs a name") }
        try checkLength(ofName: name, field: field)
        // An HTTP server treats these as relative path segments.
        if name == "." || name == ".." { throw Problem(field, "the management API cannot address this name") }
        if taken.contains(name) { throw Problem(field, "this \(noun) already exists; select it to edit it") }
    }
}

extension PanelEffect {
    /// Opens a form for editing `texts`. Refuses instead if a text field would silently drop part of one of them.
    package static func form(_ form: Form, editing texts: [String]) -> Self {
        texts.allSatisfy(Form.Field.holds)
            ? .form(form) : .refuse("The form cannot edit this: a value contains control characters or is too long.")
    }
}

extension LimitChanges {
    /// A form field for each of the limits in `names`, filled with its current value from `known`. The field is empty
    /// if the value is missing or negative, which both mean no limit.
    package static func fields(_ names: [String], _ known: [String: Int]) -> [Form.Field] {
        names.map { name in
            let limitText = if let limit = known[name], limit >= 0 { "\(limit)" } else { "" }
            return .text(FieldKey(name), limitText).hint("empty for no limit; 0 allows none")
        }
    }

    /// Compares the form's limit fields, listed in `names`, with the current limits in `known`. `owner` is the name of
    /// the user or vhost. An empty field removes its limit.
    ///
    /// - Throws: If a field contains anything but a whole number in the valid range.
    package init(_ fields: [Form.Field], _ names: [String], of owner: String, known: [String: Int]) throws(Form.Problem)
    {
        self.init()
        for name in names {
            guard let field = fields.first(where: { $0.key == FieldKey(name) }) else { continue }
            let oldValue = known[name]
            if field.text.isEmpty {
                if let oldValue, oldValue >= 0 { removed.append(LimitInfo(owner: owner, name: name, value: oldValue)) }
                continue
            }
            // LavinMQ keeps a limit in 32 bits.
            guard let value = Int32(field.text), value >= 0 else {
                throw Form.Problem(
                    field.key, "enter a whole number from 0 to \(Int(Int32.max).grouped), or leave it empty")
            }
            if Int(value) != oldValue { changed.append(LimitInfo(owner: owner, name: name, value: Int(value))) }
        }
    }
}
