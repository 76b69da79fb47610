import WarrenTerminal

/// The first line of the screen. The pieces at the right are never cut; those at the left use the remaining room.
package struct Header {
    package struct Piece {
        package var text: String
        fileprivate let role: ThemeRole
        fileprivate let isBadge: Bool

        package init(text: String, role: ThemeRole, isBadge: Bool = false) {
            self.text = text
            self.role = role
            self.isBadge = isBadge
        }

        /// Returns the number of columns drawn.
        fileprivate func draw(column: Int, row: Int, _ canvas: inout Canvas) -> Int {
            isBadge
                ? canvas.putBadge(text, role, column: column, row: row)
                : canvas.put(text, role, column: column, row: row)
        }
    }

    /// The number of empty columns at each edge of the screen.
    private let margin = 1
    private let gap = 2
    private let minNameWidth = 12
    private let left: [Piece]
    private let right: [Piece]

    package init(left: [Piece], right: [Piece]) {
        self.left = left
        self.right = right
    }

    /// The width that the header needs to show every piece in full.
    package var width: Int { (left + right).reduce(0) { $0 + TextWidth.of($1.text) + gap } }

    /// Draws the right pieces against the right edge, and then as many of the left pieces as fit before them.
    package func draw(row: Int, _ canvas: inout Canvas) {
        let rightWidth = right.reduce(0) { $0 + TextWidth.of($1.text) } + gap * (right.count - 1)
        let rightStart = max(0, canvas.size.columns - margin - rightWidth)
        var column = rightStart
        for piece in right { column += piece.draw(column: column, row: row, &canvas) + gap }
        let leftEnd = rightStart - gap
        let leftWidth = leftEnd - margin
        // The first piece is the broker's name or address. It is shortened if that makes room for all the other pieces.
        let nameRoom = left.dropFirst().reduce(leftWidth) { $0 - TextWidth.of($1.text) - gap }
        column = margin
        for (index, piece) in left.enumerated() {
            let remainingWidth = leftEnd - column
            // Only the first piece is cut; other pieces without room are left out.
            let isName = index == 0
            guard remainingWidth > 0, isName || TextWidth.of(piece.text) <= remainingWidth else { break }
            let maxWidth = isName && nameRoom >= minNameWidth ? nameRoom : remainingWidth
            var fittedPiece = piece
            fittedPiece.text = TextWidth.cutMiddle(piece.text, maxWidth)
            column += fittedPiece.draw(column: column, row: row, &canvas) + gap
        }
    }
}
