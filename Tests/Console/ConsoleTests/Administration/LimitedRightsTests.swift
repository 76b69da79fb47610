import Testing
import WarrenClusterPanels
import WarrenManagementModel
import WarrenQueuePanels
import WarrenTerminal

@testable import WarrenCluster
@testable import WarrenConsoleApp
@testable import WarrenDiagnosis
@testable import WarrenMonitor
@testable import WarrenPanelKit

/// A console for a user with few rights, with the answers that RabbitMQ 3.10 to 4.3 gives.
private func console(
    _ tag: EndpointUser.Tag, _ panel: PanelID, closed: [String] = [],
    _ change: (inout MonitorState) -> Void = { _ in }
) throws -> ConsoleState {
    let monitor = Fixture.objects { monitor in
        monitor.capabilities?.user = EndpointUser(name: "ann", tags: [tag])
        monitor.vhosts = Sample(
            value: ["/", "team"].map { name in
                var vhost = VhostInfo(name: name)
                vhost.isClosed = closed.contains(name)
                return vhost
            }, sampledAt: .seconds(60))
        change(&monitor)
    }
    return try Fixture.console(monitor: monitor, panel: panel)
}

private func forgetRows(_ monitor: inout MonitorState) {
    monitor.queues.value = Page(whole: [])
    monitor.exchanges.value = Page(whole: [])
    monitor.connections.value = Page(whole: [])
    monitor.channels.value = Page(whole: [])
    monitor.policies.value = []
}

@Test(
    "an empty list says what the user may not see, not that there is nothing",
    arguments: [
        (.monitoring, .queues, "No queues are visible to this user: no permission in vhost / and 1 more."),
        (.monitoring, .exchanges, "No exchanges are visible to this user: no permission in vhost / and 1 more."),
        (.monitoring, .policies, "No policies are visible to this user: no permission in vhost / and 1 more."),
        (.monitoring, .connections, "There are no connections."),
        (.management, .connections, "User ann has no connections. The 'monitoring' tag is required to see others."),
        (.management, .channels, "User ann has no channels. The 'monitoring' tag is required to see others."),
    ] as [(EndpointUser.Tag, PanelID, String)])
func emptyForRights(tag: EndpointUser.Tag, panel: PanelID, text: String) throws {
    let state = try console(tag, panel, closed: ["/", "team"], forgetRows)
    #expect(state.lines.contains { $0.contains(text) }, "\(state.render().text)")
}

@Test("a user of no vhost at all reads so, and one whose vhosts are empty reads that they are")
func emptyVhosts() throws {
    let state = try console(.management, .queues) { monitor in
        forgetRows(&monitor)
        monitor.vhosts.value = []
    }
    #expect(state.lines[4].hasPrefix(" No queues are visible to this user: no permission in any vhost."))
    #expect(
        try console(.management, .queues, forgetRows).lines[4].hasPrefix(
            " There are no queues in the vhosts of user ann."))
}

@Test("a list that shows a part says which")
func partForRights() throws {
    #expect(try console(.monitoring, .queues, closed: ["team"]).lines[2].contains("no permission in vhost team"))
    #expect(try console(.policymaker, .connections).lines[2].contains("only for user ann"))
    #expect(!(try console(.administrator, .connections).lines[2].contains("only for")))
}

@Test("on the overview the totals name their owner, and the nodes what they need")
func overviewForRights() throws {
    let state = try console(.management, .overview) { monitor in
        monitor.nodes = Sample(error: .forbidden("the list of nodes", tagNeeded: "monitoring"))
    }
    #expect(state.lines.contains { $0.hasPrefix("╰") && $0.prefix(24).contains("of user ann") })
    let title = try #require(state.lines.firstIndex { $0.hasPrefix("╭─ Nodes") })
    #expect(state.lines[title + 1].contains("access to the list of nodes requires the 'monitoring' tag"))
}

@Test(
    "a snapshot as JSON says what the user is not shown, in the words of the panel",
    arguments: [
        (.monitoring, .queues, "queues", "no permission in vhost / and 1 more"),
        (.monitoring, .exchanges, "exchanges", "no permission in vhost / and 1 more"),
        (.management, .queues, "queues", "only the vhosts of user ann"),
        (.management, .connections, "connections", "only for user ann"),
        (.management, .channels, "channels", "only for user ann"),
        (.management, .overview, "overview", "only for user ann"),
        (.monitoring, .connections, "connections", nil),
    ] as [(EndpointUser.Tag, PanelID, String, String?)])
func missingForRights(tag: EndpointUser.Tag, panel: PanelID, part: String, text: String?) throws {
    // Only a user with the tag 'monitoring' is told of vhosts that it may not access.
    let state = try console(tag, panel, closed: tag == .monitoring ? ["/", "team"] : [], forgetRows)
    #expect(SnapshotDocument(state).missing?[part] == text)
}

@Test("the Failover panel names the tag that the user lacks, and a snapshot of it fails with that")
func failoverForRights() throws {
    let error = EndpointError.forbidden("the list of nodes", tagNeeded: "monitoring")
    let state = try console(.management, .failover) { monitor in
        monitor.nodes = Sample(error: error)
        monitor.clusterLog = ClusterLog()
    }
    #expect(state.picture()[1].hasPrefix("│ access to the list of nodes requires the 'monitoring' tag"))
    #expect(!state.render().text.contains("Nothing is known"))
    #expect(FailoverPanel.refusal(state) == error)
}

@Test("how many queues a node leads is marked as incomplete where the user sees some virtual hosts only")
func leadersForRights() throws {
    func leaders(_ panel: PanelID, closed: [String]) throws -> Bool {
        var state = try console(.monitoring, panel, closed: closed) { $0.listedQueues = QueuePageRequest() }
        _ = state.update(.resize(Size(columns: 200, rows: 55)), at: state.now)
        let line = try #require(state.lines.first { $0.contains(/mq-1 .*(running|leads)/) })
        return line.contains(" ≥8 ")
    }
    for panel in [PanelID.nodes, .overview] {
        #expect(try leaders(panel, closed: ["team"]))
        #expect(try !leaders(panel, closed: []))
    }
}
