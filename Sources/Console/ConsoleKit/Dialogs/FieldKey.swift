/// Identifies a field of a form, so that code does not have to find the field by its position or by label text.
package struct FieldKey: Hashable, Sendable {
    /// The label that the form shows in front of the field.
    package let label: String

    package init(_ label: String) { self.label = label }
}

/// A field of any kind of form.
package protocol FormField: Sendable {
    var key: FieldKey { get }
    init(missing key: FieldKey)
}

extension Array where Element: FormField {
    /// The field with a key. If the form has no such field, for example the name of an object that is being edited, the
    /// result is an empty field that is switched off.
    package subscript(key: FieldKey) -> Element { first { $0.key == key } ?? Element(missing: key) }
}
