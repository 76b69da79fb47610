import Management
import Monitor

/// Going back and forward in time.
extension ConsoleState {
    /// The time on the screen: now, or that of an earlier state.
    var viewedAt: Duration { past.shownTime ?? now }

    /// Stores a new state of the monitor. If an earlier state is on the screen, it stays there.
    mutating func take(_ state: MonitorState) {
        let endpoint = (past.present ?? monitor).endpoint
        past.record(state)
        if past.shownTime == nil {
            monitor = state
            // This state was requested before the vhost was changed: its lists belong to the old one.
            if state.wantedQueues.vhost != pageRequest.vhost { monitor.forgetLists() }
        }
        if state.endpoint != endpoint { leaveChange(of: endpoint, for: state.endpoint) }
        arrive()
    }

    /// Shows the state of an earlier or later refresh.
    mutating func travel(_ step: Int) {
        if let state = past.step(step, from: monitor) {
            monitor = state
            receipt =
                past.shownTime == nil
                ? .note("this is now again")
                : .note("\(keyName(of: .past)) earlier, \(keyName(of: .future)) later, \(keyName(of: .pause)) now")
            arrive()
        } else {
            receipt = .note(step < 0 ? "nothing older is kept" : "this is now")
        }
    }

    /// Returns to the present; the result tells whether an earlier state was on the screen.
    mutating func leavePast() -> Bool {
        guard past.shownTime != nil else { return false }
        if let state = past.leave() { monitor = state }
        receipt = .note("this is now again")
        arrive()
        return true
    }

}
