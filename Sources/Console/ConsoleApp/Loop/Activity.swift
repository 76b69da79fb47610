/// Work of a panel that goes on while other panels are open, such as a move of messages.
struct Activity {
    /// What happens when the user switches to another broker.
    enum OnSwitch {
        /// The work goes on, and the other broker's screen shows this line.
        case goesOn(line: String)
        /// The switch is refused for this reason.
        case refuses(reason: String)
        /// The work stops. It changes no messages, so quitting does not wait for it either.
        case stops
    }

    /// Its progress, for the line above the status message; nil to show none.
    let line: String?
    let onSwitch: OnSwitch
    let stop: (inout ConsoleState) -> [Effect]

    var stopsOnSwitch: Bool { if case .stops = onSwitch { true } else { false } }
    var lineElsewhere: String? { if case .goesOn(let line) = onSwitch { line } else { nil } }
    var reasonToStay: String? { if case .refuses(let reason) = onSwitch { reason } else { nil } }
}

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
            ?? activities.compactMap(\.line).first
    }

    /// Stops the work of the open panel, or else the most important work, or else the wait for an unknown result.
    mutating func stopActivity() -> [Effect] {
        if let activity = (panel.type as? any BackgroundPanel.Type)?.activity(self) ?? activities.first {
            return activity.stop(&self)
        }
        stopWaiting()
        return []
    }
}

extension Precondition {
    static let runningActivity = Precondition {
        $0.activities.isEmpty && $0.unknownResults.isEmpty ? "no move, tail or drill is running" : nil
    }
}
