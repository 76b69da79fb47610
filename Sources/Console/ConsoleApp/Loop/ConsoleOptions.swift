package import WarrenChanges
package import WarrenDrillModel
package import WarrenPanelKit
package import WarrenRecording

/// What the console's runner needs besides its brokers.
package struct ConsoleOptions: Sendable {
    /// The panel to open first.
    package var panel: PanelID
    /// The log of changes to brokers. The user's theme, columns and sort orders are saved in the same directory.
    package var actionLog: ActionLog
    /// Reads the definitions of a broker that is named by a URL; nil if only files and contexts can be compared.
    package var otherBrokers: OtherBroker.Reader?
    /// Runs drills on a throw-away cluster.
    package var drills: (any DrillRunning)?
    /// The file (mode 0600) that receives standard output and standard error while the console owns the terminal; `nil`
    /// discards them.
    package var outputLog: String?
    /// Writes a recording for `warren replay`. It covers only the first broker, not any that the user switches to.
    package var recording: RecordingWriter?
    /// Called after the terminal is restored, with each warning that came too late to be shown on the screen.
    package var onUnseenWarning: @Sendable (String) -> Void = { _ in }

    /// `actionLog` has no default, so that no caller writes to the user's home directory by accident.
    package init(actionLog: ActionLog, panel: PanelID = .overview, outputLog: String? = nil) {
        self.actionLog = actionLog
        self.panel = panel
        self.outputLog = outputLog
    }
}
