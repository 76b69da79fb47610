import WarrenPanelKit
import WarrenQueuePanels

extension ConsoleState {
    /// The background work of all panels, the most important first. Work that simply stops when the user switches to
    /// another broker is the least important.
    var activities: [Activity] {
        let all = PanelID.inBackground.compactMap { $0.activity(self) }
        return all.filter { !$0.stopsOnSwitch } + all.filter(\.stopsOnSwitch)
    }

    /// The progress line. The screen has room for only one, so it shows the first of these that exists: this broker's
    /// work that continues across context switches, another broker's work, any other work of this broker, or a reminder
    /// of messages that exist only in a file.
    var activityLine: String? {
        let activities = activities
        let continuingActivity = activities.first { $0.lineOnOtherBrokers != nil }
        if let line = continuingActivity?.line { return line }
        if let lineOfOtherBroker = others.activity { return lineOfOtherBroker }
        return activities.compactMap(\.line).first ?? MessagesPanel.reminder(self)
    }

    /// Stops the open panel's background work or, if it has none, the most important work of another panel. If nothing
    /// is running, stops waiting for changes whose result is unknown.
    mutating func stopActivity() -> [Effect] {
        let panelActivity = (panel.type as? any BackgroundPanel.Type)?.activity(self)
        if let activity = panelActivity ?? activities.first {
            return apply(activity.stop)
        }
        dismissUnknownResult()
        return []
    }
}
