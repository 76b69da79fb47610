import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// The detail of a user's permissions in a vhost: a summary in words, and the rights on each queue and exchange.
extension ObjectDetail {
    /// The maximum number of rows in the table of queues, and in the table of exchanges.
    private static let maxListed = 500

    /// The total width, in columns, of the border, its padding and a row's indentation.
    private static let marginWidth = 6

    /// The widths in a table of rights, in columns. Those of names and answers include the space after the text.
    private enum TableWidth {
        static let wideAnswer = 11
        static let narrowAnswer = 6
        /// A narrower table has narrow answers.
        static let minForWideAnswers = 64
        static let minName = 4
        /// The width of the names if there is room, unless one of them needs more.
        static let usualName = 32
        static let gapAfterName = 2
        static let rowIndent = 2

        /// The width of the names: enough for the longest one, as far as `available` allows.
        static func ofNames(longest: Int, available: Int) -> Int {
            let preferredWidth = max(usualName, longest + gapAfterName)
            return max(minName, min(available, preferredWidth))
        }
    }

    /// Describes a user's rights in a vhost. If `listsObjects` is true, it also lists the queues and exchanges.
    init(rightsOf cell: PermissionCell, listsObjects: Bool, _ state: any PanelContext) {
        self.init()
        needsWholeWidth = state.list.opened != nil
        add("vhost", cell.vhost)
        guard let permission = cell.permission else {
            add("access", "none: the broker refuses its connections")
            addTopicPermissions(of: cell)
            return
        }
        add("declare, delete", NameRule(permission.configure).words())
        add("publish, bind to", NameRule(permission.write).words())
        add("consume, bind from", NameRule(permission.read).words())
        add("management", cell.user.managementWords)
        addTopicPermissions(of: cell)
        if listsObjects { addObjects(under: permission, of: cell, state) }
    }

    /// Adds the queues and exchanges, with what the permission allows for each.
    private mutating func addObjects(
        under permission: PermissionInfo, of cell: PermissionCell, _ state: any PanelContext
    ) {
        // The rights come from a separate request. Until it is answered, the monitor may hold the detail of another
        // object.
        guard let detail = state.monitor.detail.value, detail.target == .permission(permission) else {
            head("QUEUES AND EXCHANGES")
            lines.append(.row(state.monitor.detail.error?.message ?? "Loading …", .dim, nil))
            return
        }
        let width = state.panelSize.columns - Self.marginWidth
        let queues = detail.rights.filter(\.isQueue)
        let exchanges = detail.rights.filter { !$0.isQueue }
        addTable(
            of: queues, title: "QUEUES",
            columns: [("declare", .declare), ("consume", .consume), ("purge", .purge), ("bind to", .bindTo)],
            for: cell, width: width)
        addTable(
            of: exchanges, title: "EXCHANGES",
            columns: [("declare", .declare), ("publish", .publish), ("bind from", .bindFrom), ("bind to", .bindTo)],
            for: cell, width: width)
        lines.append(.empty)
        for note in Self.notes(detail.rights) { lines += TextWidth.wrap(note, width).map { .row($0, .dim, nil) } }
    }

    /// Adds a line for a permission, with a link to its cell in the Permissions panel.
    package mutating func add(_ permission: PermissionInfo, named name: String) {
        let link = Link(opens: .permission(user: permission.user, vhost: permission.vhost))
        let minNameWidth = 20
        let paddedName = TextWidth.padRight(name, max(minNameWidth, TextWidth.of(name)))
        lines.append(.row("\(paddedName)  \(permission.expressions)", .text, link))
    }

    private mutating func addTopicPermissions(of cell: PermissionCell) {
        for topic in cell.topics {
            // RabbitMQ substitutes the user and vhost names into the expression without escaping them.
            func allowedKeys(_ expression: String) -> String {
                NameRule(expression.replacing("{username}", with: topic.user).replacing("{vhost}", with: topic.vhost))
                    .words("keys")
            }
            head("TOPIC PERMISSION ON \(topic.exchange)")
            add("publish with", allowedKeys(topic.write))
            add("bind with", allowedKeys(topic.read))
        }
    }

    /// Adds a table with a row for each queue or exchange, and a column for each operation that says whether the user
    /// of `cell` may perform it. The objects that the user may use come first.
    private mutating func addTable(
        of objects: [ObjectRights], title: String, columns: [(heading: String, operation: ObjectRights.Operation)],
        for cell: PermissionCell, width: Int
    ) {
        let usableObjects = objects.filter(\.allowsAny)
        let listedObjects = (usableObjects + objects.filter { !$0.allowsAny }).prefix(Self.maxListed)
        let answerWidth = width >= TableWidth.minForWideAnswers ? TableWidth.wideAnswer : TableWidth.narrowAnswer
        let widthLeftForNames = width - answerWidth * columns.count
        let nameWidth = TableWidth.ofNames(longest: listedObjects.widest(\.name), available: widthLeftForNames)
        // Each text is cut one column short of its width, so that a space follows it.
        func line(_ name: String, _ nameColumns: Int, _ answers: [String]) -> String {
            TextWidth.padRight(TextWidth.cutMiddle(name, nameColumns - 1), nameColumns)
                + answers.map { TextWidth.padRight(TextWidth.cutEnd($0, answerWidth - 1), answerWidth) }.joined()
        }
        let counts = "\(title) \(usableObjects.count.grouped) of \(objects.count.grouped) usable"
        // Rows are indented and headings are not, so the heading's first text is wider.
        head(line(counts, nameWidth + TableWidth.rowIndent, columns.map(\.heading)))
        let topics = cell.topics
        for object in listedObjects {
            let topic = object.isTopic ? topics.first { $0.exchange.exact == object.name.exact } : nil
            let answers = columns.map { Self.answerText(for: $0.operation, on: object, topic: topic) }
            let id = ObjectID(vhost: cell.vhost, name: object.name)
            lines.append(
                .row(
                    line(object.name.isEmpty ? "(default)" : object.name, nameWidth, answers),
                    object.allowsAny ? .text : .dim, Link(opens: object.isQueue ? .queue(id) : .exchange(id))))
        }
        if objects.count > listedObjects.count {
            lines.append(.row(Figures.andMore(objects.count - listedObjects.count, before: ""), .dim, nil))
        }
    }

    /// One answer in the table: whether the user may perform the operation. A topic permission narrows a "yes" to
    /// certain routing keys.
    private static func answerText(
        for operation: ObjectRights.Operation, on object: ObjectRights, topic: TopicPermissionInfo?
    ) -> String {
        switch object.answers[operation] ?? .never {
        case .no: return "no"
        case .never: return "never"
        case .unknown: return "?"
        case .yes:
            let keyExpression: String? =
                switch operation {
                case .publish: topic?.write
                case .bindFrom: topic?.read
                default: nil
                }
            guard let keys = keyExpression.map(NameRule.init), !keys.allowsAll else { return "yes" }
            // An expression such as ^$ still matches the empty routing key.
            return keys.allowsNone ? "empty key" : "some keys"
        }
    }

    /// The footnotes under the tables.
    private static func notes(_ rights: [ObjectRights]) -> [String] {
        var notes = [
            "A binding requires \"bind from\" on its exchange and \"bind to\" on its destination.",
            "\"declare\" means to create or delete it. \"never\": no user may do it.",
        ]
        if rights.contains(where: { $0.name.isEmpty && $0.answers[.publish] == .yes }) {
            notes.append("Through the default exchange this user can publish to every queue.")
        }
        if rights.contains(where: { $0.answers.values.contains(.unknown) }) {
            notes.append("?: the console cannot parse this expression, or it is too costly to match.")
        }
        return notes
    }
}
