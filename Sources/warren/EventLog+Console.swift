import Foundation
import Logging
import WarrenChanges
import WarrenLocalCluster

extension EventLog {
    /// Opens `console.log`, the log of a broker that is embedded in the console, in the directory of the action log.
    /// Returns nil if the file cannot be written, because the console must also work with a read-only home directory.
    static func ofConsole() -> EventLog? {
        let folder = ActionLog.standard(environment: ProcessInfo.processInfo.environment).file
            .deletingLastPathComponent()
        do {
            return EventLog(.info, to: try openFile("console.log", in: folder))
        } catch {
            Main.standardError("warren: logging is disabled: \(error)")
            return nil
        }
    }
}
