package struct MouseEvent: Hashable, Sendable {
    package enum Button: Hashable, Sendable {
        /// The left button went down.
        case left
        /// The middle button went down.
        case middle
        /// The right button went down.
        case right
        /// A button was let go.
        case release
        /// The wheel was turned away from the user.
        case wheelUp
        /// The wheel was turned towards the user.
        case wheelDown
    }

    /// The column of the pointer, counted from 0 at the left.
    package var column: Int
    /// The row of the pointer, counted from 0 at the top.
    package var row: Int
    package var button: Button

    package init(column: Int, row: Int, button: Button) {
        self.column = column
        self.row = row
        self.button = button
    }
}
