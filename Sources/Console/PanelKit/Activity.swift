/// Work of a panel that continues while other panels are open, such as moving messages.
package struct Activity {
    /// What happens when the user switches to another broker.
    package enum OnSwitch {
        /// The work continues, and the other broker's screen shows this line.
        case goesOn(line: String)
        /// The switch is refused for this reason.
        case refuses(reason: String)
        /// The work stops. It changes no messages, so quitting does not wait for it either.
        case stops
    }

    /// Its progress, for the line above the status message; nil to show none.
    package let line: String?
    package let onSwitch: OnSwitch
    /// The effects that the console applies to stop the work, for example when the user presses the stop key.
    package let stop: [PanelEffect]

    package init(line: String?, onSwitch: OnSwitch, stop: [PanelEffect]) {
        self.line = line
        self.onSwitch = onSwitch
        self.stop = stop
    }

    package var stopsOnSwitch: Bool { if case .stops = onSwitch { true } else { false } }
    package var lineOnOtherBrokers: String? { if case .goesOn(let line) = onSwitch { line } else { nil } }
    package var switchRefusal: String? { if case .refuses(let reason) = onSwitch { reason } else { nil } }
}
