import Foundation
import Testing
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor

@Test("a read-only console compares, keeps the differences through a refresh, and does not import")
func readOnlyComparison() throws {
    var state = try Fixture.console(monitor: Fixture.objects(), isReadOnly: true, panel: .definitions)
    func source(withQueue name: String) throws -> DefinitionsSource {
        let json = #"{"queues": [{"name": "\#(name)", "vhost": "v"}]}"#
        var definitions = try JSONDecoder().decode(BrokerDefinitions.self, from: Data(json.utf8))
        definitions.vhosts = [VhostMetadata(name: "v", description: "", tags: [], defaultQueueType: nil)]
        return DefinitionsSource(name: name, definitions: definitions)
    }
    let comparison = try DefinitionsComparison(
        .init(source: source(withQueue: "new"), vhost: nil, takesPasswords: false), source(withQueue: "q"),
        broker: Fixture.rabbitMQ43)
    for case .perform(let consoleOrder) in state.press(["O", .enter]) {
        _ = state.update(.performed(consoleOrder, .success(.compared(comparison))), at: state.now)
    }
    _ = state.update(.monitor(Fixture.objects()), at: state.now)
    #expect(state.lines[4].hasPrefix(">+ queue new") && state.lines[5].hasPrefix(" = queue q"))
    #expect(state.press(["A"]).isEmpty && state.status?.text.contains("read-only") == true)
}
