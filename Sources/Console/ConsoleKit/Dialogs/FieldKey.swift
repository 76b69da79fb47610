/// Identifies a field of a form. Each key is declared once as a constant, such as `.name`, so that the compiler catches
/// a misspelt one.
package struct FieldKey: Hashable, Sendable {
    /// The label that the form shows in front of the field.
    package let label: String

    package init(_ label: String) { self.label = label }
}

/// A field of any kind of form.
package protocol FormField: Sendable {
    var key: FieldKey { get }
    /// Creates the empty field that stands in for one that a form does not have.
    init(missing key: FieldKey)
}

extension Array where Element: FormField {
    /// The field with a key, or an empty field if the form has none. For example, a form that edits an existing object
    /// has no field for its name.
    package subscript(key: FieldKey) -> Element { first { $0.key == key } ?? Element(missing: key) }
}
