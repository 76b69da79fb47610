package import WarrenConsoleKit
import WarrenManagementModel

/// One row of a list: an item, from which the columns make the cells, and its explanation.
package struct Row<Item: Sendable>: Sendable {
    package let ref: ObjectRef
    package var item: Item
    /// Whether the vhost column shows the row's vhost.
    package var showsVhost: Bool
    /// The explanation of the row for the user. `role` shows how serious it is.
    package var words: String
    package var role: ThemeRole
    /// Whether the row comes first among the problems.
    package var isUrgent: Bool
    /// Whether the row is of so little interest that the list leaves it out until the user asks for it.
    package var isFoldable = false

    package var isProblem: Bool { role == .warning || role == .critical }

    package init(
        _ ref: ObjectRef, _ item: Item, showsVhost: Bool = false, words: String = "", role: ThemeRole = .dim,
        isUrgent: Bool = false
    ) {
        self.ref = ref
        self.item = item
        self.showsVhost = showsVhost
        self.words = words
        self.role = role
        self.isUrgent = isUrgent
    }
}

/// A row of any list.
package typealias ObjectRow = Row<any Sendable>

extension Row {
    /// The same row without the type of its item, so that one list view can hold the rows of any panel.
    var erased: ObjectRow {
        var row = ObjectRow(ref, item, showsVhost: showsVhost, words: words, role: role, isUrgent: isUrgent)
        row.isFoldable = isFoldable
        return row
    }
}

extension Column where Item: Sendable {
    /// This column adapted to ``Row/erased`` rows. In a name column, a row with a problem gets the problem's colour.
    var erased: Column<ObjectRow> {
        let column = reading { (row: ObjectRow) in
            guard let item = row.item as? Item else { preconditionFailure("a listing makes both rows and columns") }
            return item
        }
        return isName ? column.styled { $0.isProblem ? $0.role : nil } : column
    }
}

extension Column<ObjectRow> {
    /// The column before the name, in a list of objects that belong to a vhost.
    static let vhost = text("VHOST", 6, 0, "the virtual host, if several are listed") {
        $0.showsVhost ? $0.ref.id.vhost : ""
    }.id("vhost").leading.hiddenIfEmpty.styled(.dim).searched
}
