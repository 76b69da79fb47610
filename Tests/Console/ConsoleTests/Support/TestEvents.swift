import Foundation
import WarrenChanges
import WarrenDrillModel
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit

@testable import WarrenAdminPanels
@testable import WarrenConsoleApp
@testable import WarrenOverviewPanels
@testable import WarrenQueuePanels

/// What the workers of panels post, as the console receives it.
extension ConsoleEvent {
    static func read(_ news: ReadNews) -> Self { .news([.news(news)]) }
    static func moving(_ tally: MoveTally) -> Self { .news([QueuesPanel.change { $0.move?.tally = tally }]) }
    static func storeDrillReport(_ report: DrillReport) -> Self { .news([.storeDrillReport(report)]) }
    static func storeSummary(of name: String, _ result: Result<BrokerSummary, EndpointError>) -> Self {
        .news([.storeSummary(of: name, result)])
    }
}

extension Effect {
    static func read(_ command: ReadCommand) -> Self { .request(AnyRequest(base: command)) }
    static func pollContexts(_ names: [String]) -> Self { .request(AnyRequest(base: PollContexts(names: names))) }
}
