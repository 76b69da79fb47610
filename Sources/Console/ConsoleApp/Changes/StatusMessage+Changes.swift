import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

extension StatusMessage {
    /// Reports as failed the message moves that an earlier run of the console left unfinished, because it was killed.
    static func interrupted(_ moves: [ActionRecord]) -> StatusMessage {
        let maxDestinationWidth = 40
        let descriptions = moves.map { move in
            move.interruption(shortening: { destination in TextWidth.cutMiddle(destination, maxDestinationWidth) })
        }
        return StatusMessage(outcome: .failed, text: descriptions.joined(separator: "; "))
    }

    static func pending(_ consoleOrder: ConsoleOrder) -> StatusMessage {
        StatusMessage(outcome: .pending, text: "\(consoleOrder.words.inProgress) \(consoleOrder.words.title) …")
    }

    /// The message after a change has ended. It says "accepted" unless the broker reported more.
    static func finished(_ consoleOrder: ConsoleOrder, _ result: Result<OrderResult, EndpointError>) -> StatusMessage {
        let report = ChangeReport(consoleOrder.order, result)
        let outcome: Outcome =
            switch report.rating {
            case .success: .accepted
            case .warning: .warning
            case .failure: .failed
            }
        return StatusMessage(outcome: outcome, text: report.text)
    }
}
