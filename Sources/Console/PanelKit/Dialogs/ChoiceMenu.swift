package import WarrenConsoleKit
package import WarrenTerminal

/// A short menu from which the user chooses one line.
package struct ChoiceMenu: PanelDialog {
    package let title: String
    /// What Enter does, for the footer.
    package let verb: String
    /// The key that opened the menu. Pressing it again moves the cursor to the next line.
    package let key: Key
    /// The lines of the menu. If a line's mark is the name of a key, pressing that key selects the line.
    package let choices: [(mark: String, text: String)]
    package var cursor: Int
    /// Returns the effects of choosing the line at index `place`.
    package let choose: @Sendable (_ place: Int, any PanelContext) -> [PanelEffect]

    package init(
        title: String, verb: String, key: Key, choices: [(mark: String, text: String)], cursor: Int,
        choose: @escaping @Sendable (_ place: Int, any PanelContext) -> [PanelEffect]
    ) {
        self.title = title
        self.verb = verb
        self.key = key
        self.choices = choices
        self.cursor = cursor
        self.choose = choose
    }

    package var hints: [KeyHint] { [("↑↓", "choose"), ("enter", verb), ("esc", "cancel")] }

    /// Closes the menu, chooses a line with Enter or with the line's own key, or moves the cursor.
    package func handle(_ key: Key, _ state: any PanelContext) -> [PanelEffect] {
        if key.closesMenu { return [.dialog(nil)] }
        let chosenIndex = key == .enter ? cursor : choices.firstIndex { $0.mark == key.shortName }
        if let chosenIndex { return [.dialog(nil)] + choose(chosenIndex, state) }
        var updatedMenu = self
        // Pressing the key that opened the menu again steps to the next line.
        let isOpeningKey = key == self.key
        let movementKey: Key = isOpeningKey ? .down : key
        updatedMenu.cursor = movementKey.move(cursor, inMenuOf: choices.count) ?? cursor
        return [.dialog(updatedMenu)]
    }

    package func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let lines: [DialogLine] = choices.enumerated().map { index, choice in
            .choice(choice.mark, choice.text, isFocused: index == cursor)
        }
        canvas.putDialog(title, lines)
    }
}
