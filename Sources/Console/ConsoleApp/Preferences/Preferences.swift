import WarrenBasics
package import WarrenDiagnosis
import WarrenManagementModel

/// The choices that the user has made in the console, which are restored at the next start. Everything is stored by
/// name, so that another version of Warren can skip what it does not know.
package struct Preferences: Hashable, Sendable, Codable {
    package struct Order: Hashable, Sendable, Codable {
        /// The identifier of the sort key. Files from before version 0.4 have its title instead.
        package var by: String
        package var descending: Bool

        package init(by: String, descending: Bool) {
            self.by = by
            self.descending = descending
        }
    }

    package var theme: String?
    /// For each panel name, the identifiers of the chosen columns from left to right. Files from before version 0.4
    /// have the columns' titles instead.
    package var columns: [String: [String]]
    /// The keys are the names of the panels.
    package var orders: [String: Order]
    /// The muted problems, by the name of the broker. Nil if the file has no such entry, as in earlier versions.
    package var mutes: [String: Mutes]?

    package init(theme: String? = nil, columns: [String: [String]] = [:], orders: [String: Order] = [:]) {
        self.theme = theme
        self.columns = columns
        self.orders = orders
    }

    /// Leaves out each entry that this version does not know.
    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        theme = try fields.decodeIfKnown(.theme)
        columns = try fields.decodeKnownValues(.columns) ?? [:]
        orders = try fields.decodeKnownValues(.orders) ?? [:]
        mutes = try fields.decodeKnownValues(.mutes)
    }

    /// Applies only the differences between `old` and `new`, so that two consoles that share the file do not overwrite
    /// each other's choices.
    package mutating func apply(changesFrom old: Preferences, to new: Preferences) {
        if new.theme != old.theme { theme = new.theme }
        for (broker, newMutes) in new.mutes ?? [:] {
            var savedMutes = mutes?[broker] ?? Mutes()
            savedMutes.apply(changesFrom: old.mutes?[broker] ?? Mutes(), to: newMutes)
            var allMutes = mutes ?? [:]
            allMutes[broker] = savedMutes
            mutes = allMutes
        }
        let panels = Set([old, new].flatMap { Array($0.columns.keys) + $0.orders.keys })
        for panel in panels {
            if new.columns[panel] != old.columns[panel] { columns[panel] = new.columns[panel] }
            if new.orders[panel] != old.orders[panel] { orders[panel] = new.orders[panel] }
        }
    }
}
