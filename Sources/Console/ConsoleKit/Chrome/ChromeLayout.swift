package import WarrenTerminal

/// The screen rows of the panel and of the parts around it: the header, the tabs, the status message and the footer.
package struct ChromeLayout: Hashable, Sendable {
    /// The minimum screen size. A smaller terminal shows only "terminal too small".
    package static let smallest = Size(columns: 40, rows: 10)

    /// The row that shows the endpoint, its health and the age of the data.
    package let header = 0
    package let tabs = 1
    /// The area of the panel.
    package let panel: Rect
    /// The row of the panel's lower border, which also shows running work; nil on a short screen.
    package let activity: Int?
    /// The row of the status message.
    package let status: Int
    /// The row of the key hints.
    package let footer: Int

    /// The minimum screen height at which the progress of background work gets a row of its own.
    private static let minRowsForActivity = 16

    package init(_ size: Size) {
        footer = size.rows - 1
        status = size.rows - 2
        activity = size.rows >= Self.minRowsForActivity ? status - 1 : nil
        panel = Rect(column: 0, row: 2, columns: size.columns, rows: status - 2)
    }
}
