import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenPanelKit

extension ConsoleState {
    /// The indices of the columns that the user has chosen, always including the name column; nil if the user has made
    /// no choice.
    func chosenColumns(of panel: PanelID) -> [Int]? {
        guard let savedNames = preferences.columns[panel.name], let listing = panel.listing else { return nil }
        let columns = listing.columns
        let chosenIndices = savedNames.compactMap(listing.column(savedAs:)).uniqued()
        let missingNameIndices = columns.indices.filter { columns[$0].isName && !chosenIndices.contains($0) }
        return missingNameIndices + chosenIndices
    }

    mutating func choose(_ theme: Theme) {
        self.theme = theme
        preferences.theme = theme.name
    }

    /// Restores the preferences of an earlier run. A theme that the command line or the context specifies overrides the
    /// saved theme.
    mutating func restore(_ saved: Preferences) -> [Effect] {
        preferences = saved
        let isThemeSpecified = settings.themes.isFirstRequested
        if !isThemeSpecified, let savedTheme = settings.themes.themes.first(where: { $0.name == saved.theme }) {
            theme = savedTheme
        }
        // The preferences include which problems are muted.
        updateProblems()
        var effects: [Effect] = []
        for panel in PanelID.allCases {
            guard let order = saved.orders[panel.name], let listing = panel.listing,
                let key = listing.sortKey(savedAs: order.by)
            else { continue }
            effects += setOrder(ListOrder(key: key, isDescending: order.descending), of: panel)
        }
        return effects
    }

    /// Restores the saved preferences, or shows an error if they cannot be read.
    mutating func restore(from file: PreferencesFile) -> [Effect] {
        do {
            return restore(try file.load())
        } catch {
            status = StatusMessage(outcome: .failed, text: "Theme, columns and sort order were not restored: \(error)")
            return []
        }
    }

    /// Saves the preferences if they differ from `old`, or shows an error if they cannot be written.
    mutating func savePreferences(since old: Preferences, to file: PreferencesFile) {
        guard preferences != old else { return }
        do {
            try file.save(changesFrom: old, to: preferences)
        } catch {
            status = StatusMessage(outcome: .failed, text: "This setting could not be saved: \(error)")
        }
    }
}

/// Preferences name columns and sort keys by their identifiers. Files from before version 0.4 name them by their
/// titles.
extension Listing {
    fileprivate func column(savedAs name: String) -> Int? {
        columns.firstIndex { $0.id == name } ?? columns.firstIndex { $0.title == name }
    }

    fileprivate func sortKey(savedAs name: String) -> Int? {
        sortKeys.firstIndex { $0.id == name } ?? sortKeys.firstIndex { $0.title == name }
    }
}
