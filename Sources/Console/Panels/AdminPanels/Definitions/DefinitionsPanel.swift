package import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenTerminal

/// Exports definitions, and lists the differences to a file or another broker before they are imported.
package struct DefinitionsPanel: ListPanel {
    package static let title = PanelTitle(tab: "Definitions", summary: "export, compare and import definitions")
    package static let needs: [Precondition] = [.tag(.administrator)]
    package static let isPerVhost = false
    package static let actions = PanelActions(
        both: [.importDefinitions], list: [.exportDefinitions, .compareWithFile, .compareWithBroker])

    package static let listing = Listing(
        differenceColumns,
        items: { $0[DefinitionsPanel.self].comparison.map(\.differences).page() },
        ref: { $0.ref },
        unlisted: { _ in nil },
        rows: { differences, _ in
            differences.map {
                Row(
                    $0.ref, $0, words: $0.consequence + " " + $0.details,
                    role: $0.role == .critical ? .warning : .dim)
            }
        })

    /// The last comparison. It is never refreshed by polling, so that the user imports exactly what was shown.
    package var comparison = Sample<DefinitionsComparison>()

    package init() {}

    /// Reports a comparison as frozen, because it is never refreshed automatically.
    package static func freshness(_ state: any PanelContext) -> Freshness {
        guard state[Self.self].comparison.value != nil else { return Freshness(state.monitor.overview) }
        var freshness = Freshness(state[Self.self].comparison)
        freshness.isFrozen = true
        return freshness
    }

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let comparison = state[Self.self].comparison.value,
            let difference = comparison.differences.first(where: { $0.ref == ref })
        else { return nil }
        var detail = ObjectDetail(lines: [.row(difference.consequence, difference.role, nil)])
        detail.needsWholeWidth = true
        if !ref.id.vhost.isEmpty { detail.add("vhost", ref.id.vhost) }
        // A section of fields for this broker, and another for the source of the comparison.
        let sides = [("ON THIS BROKER", \Difference.Field.here), ("IN \(comparison.request.source.name)", \.source)]
        for (title, side) in sides {
            // A definition that both sides have gets both sections, even if one side has only default values.
            let hasValues = difference.fields.contains { $0[keyPath: side] != nil }
            let isInBothWithFields = difference.isInBoth && !difference.fields.isEmpty
            guard hasValues || isInBothWithFields else { continue }
            detail.head(title)
            for field in difference.fields { detail.add(field.name, field[keyPath: side] ?? "default") }
        }
        return detail
    }

    /// Draws the differences. If there are none, or nothing was compared yet, it lists the available actions.
    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let comparison = state[Self.self].comparison.value
        if let comparison, !comparison.isEqual {
            ObjectListView.draw(state, &canvas)
            // The headline goes in the list's lower border, so it is left out while a difference is open.
            guard state.list.opened == nil else { return }
            let box = state.listLayout.box
            // Each side has a corner, a dash and a space.
            let marginWidth = 6
            let headline = TextWidth.cutMiddle(comparison.headline, box.columns - marginWidth)
            canvas.putInBorder([(headline, .title)], column: 2, row: box.endRow - 1, of: box)
            return
        }
        canvas.draw(TitledBox("definitions", isFocused: true), in: Rect(canvas.size)) {
            drawHelp(comparison, state, &$0)
        }
    }

    /// Draws as much of the help text as fits. An action's description is indented to the right of its shortcut key.
    private static func drawHelp(
        _ comparison: DefinitionsComparison?, _ state: any PanelContext, _ canvas: inout Canvas
    ) {
        let height = canvas.size.rows
        let keyColumn = 1
        let gapAfterKey = 2
        var row = 0
        for (key, text, role) in helpParagraphs(comparison, state) {
            let textColumn = key.isEmpty ? 0 : keyColumn + TextWidth.of(key) + gapAfterKey
            if row < height { canvas.put(key, .key, column: keyColumn, row: row) }
            let lines = text.isEmpty ? [""] : TextWidth.wrap(text, canvas.size.columns - textColumn)
            for line in lines where row < height {
                canvas.put(line, role, column: textColumn, row: row)
                row += 1
            }
        }
    }

    /// The help text: the result of the comparison or an introduction, then the actions with their keys. `key` is empty
    /// for a plain paragraph, and an empty `text` is a blank line.
    private static func helpParagraphs(_ comparison: DefinitionsComparison?, _ state: any PanelContext) -> [(
        key: String, text: String, role: ThemeRole
    )] {
        var paragraphs: [(key: String, text: String, role: ThemeRole)] = []
        if let comparison {
            paragraphs.append(("", comparison.headline, .good))
            paragraphs += comparison.notes.map { ("", $0, .dim) }
        } else {
            let introduction =
                "Definitions are the users, vhosts, policies, exchanges, queues and bindings, without messages."
            paragraphs.append(("", introduction, .text))
        }
        paragraphs.append(("", "", .text))
        paragraphs += [Action.exportDefinitions, .compareWithFile, .compareWithBroker].map {
            (state.keyName(of: $0), $0.description, .text)
        }
        paragraphs += [("", "", .text), ("", "Nothing is imported before you have seen the differences.", .dim)]
        return paragraphs
    }

}

extension Difference {
    fileprivate var ref: ObjectRef {
        ObjectRef(.definitions, ObjectID(vhost: item.id.vhost, name: item.title), noun: item.id.kind.noun)
    }

    fileprivate var role: ThemeRole {
        switch effect {
        case .added: .good
        case .changed: .warning
        case .blocked: .critical
        case .onlyHere: .dim
        }
    }
}

extension DefinitionsComparison {
    fileprivate var headline: String {
        let opening = request.vhost.map { "Vhost \($0) against" } ?? "Against"
        return "\(opening) \(request.source.name): \(summary)"
    }
}

private let differenceColumns: [Column<Difference>] = [
    .searched(\.item.title),
    .name("DEFINITION", 28, "+ is added, ~ is changed, ! cannot be imported, = is only here; then its kind and name") {
        "\($0.effect.label.sign) \($0.item.id.kind.noun) \($0.item.title)"
    }.styled(\.role),
    .text("IMPORT", 6, 2, "what an import does: add, change, cannot (blocked) or stays (kept)", \.effect.label.word)
        .field("import", "add, change, cannot or stays").styled(\.role),
    .field("kind", "queue, exchange, binding, user, policy …", text: \.item.id.kind.noun),
    .text("VHOST", 8, 1, "the vhost it is in", \.item.id.vhost).field("vhost"),
    .text("HERE → SOURCE", 28, 3, "the fields that differ, or all fields of a new item", \.details)
        .wider((120, 48), (160, 80)).styled(.dim).id("difference"),
]
