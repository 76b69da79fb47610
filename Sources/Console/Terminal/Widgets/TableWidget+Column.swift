extension TableWidget {
    /// A column of a table.
    public struct Column: Hashable, Sendable {
        /// How wide it is.
        public enum Width: Hashable, Sendable {
            /// A fixed number of the terminal's columns.
            case fixed(Int)
            /// At least `minimum`, and a share of the columns that are left.
            case flexible(minimum: Int)
        }

        /// The side to which its text is aligned.
        public enum Alignment: Hashable, Sendable {
            /// Names.
            case left
            /// Numbers.
            case right
        }

        /// Its head.
        public var title: String
        /// How wide it is.
        public var width: Width
        /// The side to which its text is aligned.
        public var alignment: Alignment
        /// On a narrow screen the columns with the highest number are dropped first, and those with 0 never.
        public var priority: Int
        /// Whether it stays in place when the others are scrolled sideways.
        public var isPinned: Bool
        /// How many cells at the left of its width stay blank.
        public var indent = 0

        /// A column. Align numbers to the right; give names a flexible width.
        public init(
            _ title: String, width: Width, alignment: Alignment = .left, priority: Int = 0, isPinned: Bool = false
        ) {
            self.title = title
            self.width = width
            self.alignment = alignment
            self.priority = priority
            self.isPinned = isPinned
        }

        var minimum: Int {
            switch width {
            case .fixed(let width), .flexible(let width): max(Rect.near(width), 0)
            }
        }

        var isFlexible: Bool {
            if case .flexible = width { true } else { false }
        }
    }
}
