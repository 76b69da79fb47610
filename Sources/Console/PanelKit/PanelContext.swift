package import WarrenChanges
package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenReports
package import WarrenTerminal

/// A panel's read-only view of the console. To change something, the panel returns a ``PanelEffect``.
package protocol PanelContext: Sendable {
    // MARK: The broker

    /// The broker's data that the screen shows. While the user views the past, this is an earlier state.
    @_borrowed var monitor: MonitorState { get }
    /// The newest state of the monitor, even while the screen shows an earlier one.
    var liveMonitor: MonitorState { get }
    /// The problems that the diagnosis has found in ``monitor``.
    @_borrowed var problems: ShownProblems { get }
    /// Decides which problems are muted.
    var muting: Muting { get }
    /// The page of queues to request. The vhost chosen in this request also applies to all other lists.
    var pageRequest: QueuePageRequest { get }
    /// Decides whether changes are allowed.
    var writeGuard: WriteGuard { get }
    var broker: BrokerSettings { get }

    // MARK: Time

    /// The current time on the monitor's clock.
    var now: Duration { get }
    /// The time of the data on the screen: now, or an earlier time while the user views the past.
    var viewedAt: Duration { get }
    /// When the user last pressed a key, clicked, or came back from the editor.
    var inputAt: Duration { get }
    /// Whether the screen shows an earlier moment instead of the latest one.
    var showsPast: Bool { get }
    /// Whether the console plays a recording instead of watching a broker.
    var isReplay: Bool { get }
    var clock: LocalClock { get }
    /// How much time the charts of the overview and of queues show.
    var chartSpan: ChartSpan { get }
    /// Whether the selection has stayed in place long enough to request the details of its object.
    var isSelectionResting: Bool { get }

    // MARK: The screen

    /// The panel that is open, its type and its size.
    var panel: PanelID { get }
    var panelType: any Panel.Type { get }
    var panelSize: Size { get }
    /// How many of the panel's rows are currently covered by status lines.
    var coveredRows: Int { get }
    /// The panel that was open before this one.
    var lastPanel: PanelID? { get }
    /// The graphical characters that the terminal supports for charts and borders.
    var glyphs: GlyphSet { get }
    /// Whether the panel is rendered for `warren snapshot` or similar output, which shows no key hints or selection.
    var isSnapshot: Bool { get }
    var dialog: (any Dialog)? { get }
    /// The filter that is being typed; nil if none is.
    var typedFilter: TextField? { get }
    var status: StatusMessage? { get }
    /// The problem of the endpoint or of the panel's data, as text; nil if there is none.
    var problem: String? { get }
    /// Whether numbers are dimmed, because they are old or no endpoint answers.
    var showsOldFigures: Bool { get }
    /// Whether a bulk change still has unsent steps, so that it can be stopped.
    var hasWaitingBulk: Bool { get }
    /// An unused ticket, with which a panel can identify a new request.
    var newTicket: Ticket { get }

    /// The list of a panel; empty for a panel that is not a list.
    subscript(panel: PanelID) -> ObjectList { get }
    /// The state that the panel of this type keeps for itself.
    subscript<Own: Panel>(type: Own.Type) -> Own { get }
    /// A copy of this context in which `panel` replaces the stored state of that panel. With it, a panel can use state
    /// that it has changed but that the console has not stored yet.
    func with(_ panel: some Panel) -> any PanelContext

    /// The axis of a chart that ends at ``viewedAt``, with marks for events. If `subject` names an object, only that
    /// object's events, node events and alarms are marked.
    func timeAxis(_ span: ChartSpan, about subject: String?) -> TimeAxis
    /// The table that draws the rows of a list.
    func table(of list: ObjectList) -> Table<ObjectRow>
    /// How a hint names an action: by its first key, such as `^d`, or by its command if no key is bound to it.
    func keyName(of action: Action) -> String
    func keyName(opening panel: PanelID) -> String
    /// Why an action cannot be done now on the selected object; nil if it can.
    func refusal(of action: Action) -> String?
}

extension PanelContext {
    /// The list of the open panel.
    package var list: ObjectList { self[panel] }

    /// The list of queues, which other panels use too.
    package var queues: ObjectList { self[.queues] }

    /// The object that the actions of the open panel apply to.
    package var targetObject: ObjectRef? { panelType.target(self) }

    /// The selected or open object of the list. On the overview and in the diagnosis, it is the object that the
    /// selected row refers to, such as the subject of a problem.
    var targetInRows: ObjectRef? { panel == .overview || panel == .diagnosis ? targetObject : list.target }

    /// Whether the broker runs in this process, so that quitting ends it.
    package var isEmbedded: Bool { broker.isEmbedded || monitor.capabilities?.isEmbedded == true }

    /// The ID of the selected or open object; nil if it is not of the given kind. Pass the function that makes
    /// references of that kind, as in `target(as: ObjectRef.exchange)`.
    package func target(as kind: (ObjectID) -> ObjectRef) -> ObjectID? {
        guard let ref = targetInRows, ref == kind(ref.id) else { return nil }
        return ref.id
    }

    /// The names of the known vhosts, including the chosen one. Without the broker's list of vhosts, they are taken
    /// from the loaded queues.
    package var vhosts: [String] {
        let vhostsOfQueues = monitor.queues.value?.items.map(\.vhost) ?? []
        let names = monitor.vhosts.value?.map(\.name) ?? vhostsOfQueues
        return (names + [pageRequest.vhost].compactMap { $0 }).distinctNames
    }

    /// Whether actions apply to the marked rows instead of the selected one.
    package var actsOnMarks: Bool { list.opened == nil && !list.marks.isEmpty }

    /// The rows of the open list that are marked.
    package var markedRows: [ObjectRow] { list.rows.filter { list.marks.contains($0.ref) } }

    /// The layout of the open list. While the user types a filter, the list stays as tall as it would be without the
    /// filter.
    package var listLayout: ListLayout {
        let keepsHeight = typedFilter != nil && !list.rows.isEmpty
        let loadedCount = keepsHeight ? list.listing?.scope(self)?.loaded : nil
        return ListLayout(
            panelSize, count: loadedCount ?? list.rows.count, headerRows: list.type?.headerRows(self) ?? 0)
    }

    /// The current time, in seconds since 1970.
    package var wallTime: Double { liveMonitor.wallClock + now / .seconds(1) }

    /// The address at which clients reach the broker in this process; nil for a remote broker.
    package var ownAMQPAddress: String? {
        guard isEmbedded, let address = broker.amqpAddress(monitor.endpoint, monitor.overview.value) else {
            return nil
        }
        return address.contains("://") ? address : "amqp://" + address
    }

    /// The name of the broker for the screen: that of its context, or else its address.
    package var contextName: String { broker.context?.name ?? monitor.endpoint }

    /// The name under which the broker's events, mutes and recordings are stored: that of its configured context, or
    /// else the address that sorts first, which is the same whichever node is answering.
    package var brokerName: String {
        if let context = broker.context, context.isConfigured { return context.name }
        return liveMonitor.endpoints.min() ?? ""
    }

    /// Returns the effects of an action on `object`. If `object` is nil, returns a status message that refuses the
    /// action.
    package func act<Object>(on object: Object?, _ effects: (Object) -> [PanelEffect]) -> [PanelEffect] {
        object.map(effects) ?? [.refuse("This action does not work on the selected row.")]
    }
}
