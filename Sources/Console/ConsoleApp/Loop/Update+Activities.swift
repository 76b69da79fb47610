import WarrenPanelKit
import WarrenQueuePanels

extension ConsoleState {
    /// The work of all panels, the most important first.
    var activities: [Activity] {
        let all = PanelID.inBackground.compactMap { $0.activity(self) }
        return all.filter { !$0.stopsOnSwitch } + all.filter(\.stopsOnSwitch)
    }

    /// The one line of progress on the screen. Work that goes on in every context comes first.
    var activityLine: String? {
        let activities = activities
        return activities.first { $0.lineElsewhere != nil }?.line ?? others.activity
            ?? activities.compactMap(\.line).first ?? MessagesPanel.reminder(self)
    }

    /// Stops the work of the open panel, or else the most important work, or else the wait for an unknown result.
    mutating func stopActivity() -> [Effect] {
        if let activity = (panel.type as? any BackgroundPanel.Type)?.activity(self) ?? activities.first {
            return apply(activity.stop)
        }
        stopWaiting()
        return []
    }
}
