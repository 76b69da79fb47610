import WarrenConsoleKit
import WarrenManagementModel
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

    /// Writes the listed rows to a file.
    mutating func export() -> [Effect] {
        let table = TableExport(list)
        guard !table.rows.isEmpty else {
            status = .note("export: nothing is listed")
            return []
        }
        return [.export(table)]
    }

}
