import WarrenManagementModel

/// One row of a list: an item, from which the columns make the cells, and its explanation.
struct Row<Item: Sendable>: Sendable {
    let ref: ObjectRef
    var item: Item
    /// Whether the vhost stands before the name.
    var showsVhost: Bool
    /// An explanation for the user; `role` tells how serious it is.
    var words: String
    var role: ThemeRole
    /// Whether the row comes first among the problems.
    var isUrgent: Bool

    var isProblem: Bool { role == .warning || role == .critical }

    init(
        _ ref: ObjectRef, _ item: Item, showsVhost: Bool = false, words: String = "", role: ThemeRole = .dim,
        isUrgent: Bool = false
    ) {
        (self.ref, self.item, self.showsVhost) = (ref, item, showsVhost)
        (self.words, self.role, self.isUrgent) = (words, role, isUrgent)
    }
}

/// A row of any list.
typealias ObjectRow = Row<any Sendable>

extension Row {
    var erased: ObjectRow { ObjectRow(ref, item, showsVhost: showsVhost, words: words, role: role, isUrgent: isUrgent) }
}

extension Column where Item: Sendable {
    /// The column for the ``Row/erased`` rows of its items. The name of a problem has the colour of that problem.
    var erased: Column<ObjectRow> {
        let column = reading { (row: ObjectRow) in
            guard let item = row.item as? Item else { preconditionFailure("a listing makes both rows and columns") }
            return item
        }
        return isName
            ? column.prefixed { $0.showsVhost && !$0.ref.id.vhost.isEmpty ? $0.ref.id.vhost + " " : "" }
                .styled { $0.isProblem ? $0.role : nil } : column
    }
}
