import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// Copying and exporting.
extension ConsoleState {
    /// Copies the name of the selected object to the terminal's clipboard.
    mutating func copyName() -> [Effect] {
        guard let name = targetObject?.id.name, !name.isEmpty else {
            status = .note("copy: the selection has no name")
            return []
        }
        return [.copy(name)]
    }

    /// Says that the list is longer than the page that is loaded; nil if it is whole.
    var partialListNote: String? {
        guard let scope = list.listing?.scope(self), !scope.isWhole else { return nil }
        return "only this page: \(scope.loaded.grouped) of \(scope.filtered.grouped)"
    }

    /// Writes the listed rows to a file.
    mutating func export() -> [Effect] {
        var table = TableExport(list)
        guard !table.rows.isEmpty else {
            status = .note("export: nothing is listed")
            return []
        }
        table.omission = partialListNote
        return [.export(table)]
    }

}
