import WarrenClusterPanels
import WarrenConsoleKit
import WarrenPanelKit

extension ConsoleState {
    /// How long a status message is shown above the tour's line.
    private static let statusTime: Duration = .seconds(5)
    /// How long a status message stays before one that no key has caused may replace it.
    private static let statusReadingTime: Duration = .seconds(5)

    /// The message for the status line: the error in a filter that is being typed, or else ``status`` until it expires.
    var shownStatus: StatusMessage? {
        // Show a filter error here too, because the border of the list has room only for its beginning.
        if typedFilter != nil, let error = list.filterError { return StatusMessage(outcome: .failed, text: error) }

        if let statusLifetime, now - statusAt >= statusLifetime { return nil }
        return status
    }

    /// How long the status message is shown; nil if it does not expire. The message of a pending change never expires.
    /// Outside the tour, neither does the welcome message, nor any message while the result of a change is unknown.
    private var statusLifetime: Duration? {
        guard let status, status.outcome != .pending else { return nil }
        // During the tour, the message takes a row away from the panel, so it expires sooner.
        guard tour == nil else { return Self.statusTime }
        let staysOnScreen = showsWelcome || !unknownResults.isEmpty
        return staysOnScreen ? nil : status.lifetime
    }

    /// Whether a message that no key has caused may be shown. It must not replace a message that is recent or pending,
    /// or that announces a node's failure.
    var isStatusLineFree: Bool {
        guard let status = shownStatus else { return true }
        let isImportant = status.outcome == .pending || status == failover.incidentStatus
        let hadTimeToRead = now - statusAt >= Self.statusReadingTime
        return hadTimeToRead && !isImportant
    }
}
