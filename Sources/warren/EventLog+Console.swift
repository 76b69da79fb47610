import Foundation
import Logging
import WarrenChanges
import WarrenLocalCluster

extension EventLog {
    /// The log of brokers in the console's own process, beside the action log. Nil if the file cannot be written: the
    /// console must also work with a read-only home.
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
