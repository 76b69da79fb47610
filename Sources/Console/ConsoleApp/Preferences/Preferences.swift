import WarrenDiagnosis

/// What the user has chosen on the screen, and the next console starts with. Everything is kept by name, so that
/// another version of Warren skips what it does not know.
struct Preferences: Hashable, Sendable, Codable {
    struct Order: Hashable, Sendable, Codable {
        /// The title of a ``SortKey``.
        var by: String
        var descending: Bool
    }

    var theme: String?
    /// The titles of the chosen columns from the left, by the name of the panel.
    var columns: [String: [String]] = [:]
    /// The sort order, by the name of the panel.
    var orders: [String: Order] = [:]
    /// The muted problems, by the name of the broker. Nil in the file of an earlier version.
    var mutes: [String: Mutes]?

    /// Takes over only what differs between two other values, so that two consoles keep each other's choices.
    mutating func apply(changesFrom old: Preferences, to new: Preferences) {
        if new.theme != old.theme { theme = new.theme }
        for (broker, muted) in new.mutes ?? [:] {
            var saved = mutes?[broker] ?? Mutes()
            saved.apply(changesFrom: old.mutes?[broker] ?? Mutes(), to: muted)
            mutes = [broker: saved].merging(mutes ?? [:]) { own, _ in own }
        }
        for panel in PanelID.all.map(\.name) {
            if new.columns[panel] != old.columns[panel] { columns[panel] = new.columns[panel] }
            if new.orders[panel] != old.orders[panel] { orders[panel] = new.orders[panel] }
        }
    }
}

extension ConsoleState {
    /// The indices of the columns that the user has chosen, with the column of the names; nil without a choice.
    func chosenColumns(of panel: PanelID) -> [Int]? {
        guard let titles = preferences.columns[panel.name], let columns = panel.listing?.columns else { return nil }
        var seen: Set<Int> = []
        let chosen = titles.compactMap { title in columns.firstIndex { $0.title == title } }
            .filter { seen.insert($0).inserted }
        return columns.indices.filter { columns[$0].isName && !seen.contains($0) } + chosen
    }

    mutating func choose(_ theme: Theme) { (self.theme, preferences.theme) = (theme, theme.name) }

    /// Starts with the choices of an earlier console. A theme that the command line or the context names comes first.
    mutating func restore(_ saved: Preferences) -> [Effect] {
        preferences = saved
        if !settings.themes.isFirstRequested,
            let found = settings.themes.themes.first(where: { $0.name == saved.theme })
        {
            theme = found
        }
        updateProblems()
        var effects: [Effect] = []
        for panel in PanelID.all {
            guard let order = saved.orders[panel.name], let listing = panel.listing,
                let key = listing.sortKeys.firstIndex(where: { $0.title == order.by })
            else { continue }
            effects += listing.arranger.setOrder(ListOrder(key: key, isDescending: order.descending), of: panel, &self)
        }
        return effects
    }
}
