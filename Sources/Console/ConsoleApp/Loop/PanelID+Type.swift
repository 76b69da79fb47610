import WarrenAdminPanels
import WarrenBasics
import WarrenClientPanels
import WarrenClusterPanels
import WarrenMonitor
import WarrenOverviewPanels
import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

extension PanelID {
    var type: any Panel.Type {
        switch self {
        case .overview: OverviewPanel.self
        case .queues: QueuesPanel.self
        case .exchanges: ExchangesPanel.self
        case .connections: ConnectionsPanel.self
        case .channels: ChannelsPanel.self
        case .nodes: NodesPanel.self
        case .failover: FailoverPanel.self
        case .policies: PoliciesPanel.self
        case .consumers: ConsumersPanel.self
        case .users: UsersPanel.self
        case .permissions: PermissionsPanel.self
        case .vhosts: VhostsPanel.self
        case .parameters: ParametersPanel.self
        case .definitions: DefinitionsPanel.self
        case .contexts: ContextsPanel.self
        case .streams: StreamsPanel.self
        case .messages: MessagesPanel.self
        case .shovels: ShovelsPanel.self
        case .federationLinks: FederationPanel.self
        case .upgrade: UpgradePanel.self
        case .diagnosis: DiagnosisPanel.self
        case .audit: AuditPanel.self
        case .drills: DrillsPanel.self
        case .events: EventsPanel.self
        case .timeline: TimelinePanel.self
        }
    }

    /// The types of the panels that keep working while another panel is open.
    static let inBackground = allCases.compactMap { $0.type as? any BackgroundPanel.Type }
    /// The type of each panel that is a list.
    private static let lists = Dictionary(
        uniqueKeysWithValues: allCases.compactMap { panel in both(panel, panel.type as? any ListPanel.Type) })

    /// The default key that opens the panel; nil if it has none.
    var key: Key? { type.title.key }

    /// Nil for a panel that is not a list.
    var list: (any ListPanel.Type)? { Self.lists[self] }

    /// The columns, rows and sort keys of the panel's list; nil for a panel that is not a list.
    var listing: Listing? { list?.listing }

    /// What the monitor polls while the panel is open. The queues are always included, because several panels show
    /// them.
    var resources: Set<Resource> { type.polls.union([.queues]) }

    /// Whether recordings contain this panel's data, so that the panel is available in a replay.
    var isRecorded: Bool {
        [.overview, .queues, .exchanges, .connections, .channels, .nodes, .failover, .diagnosis, .events, .timeline]
            .contains(self)
    }

    /// The conditions for opening the panel.
    var needs: [Precondition] {
        var needsLiveBroker = Precondition { $0.isReplay ? "not available in a recording" : nil }
        // This hides the panel in a replay instead of greying it out.
        needsLiveBroker.isFeature = true
        return (isRecorded ? [] : [needsLiveBroker]) + type.needs
    }
}
