package import WarrenChanges
package import WarrenConsoleKit
package import WarrenManagementModel
package import WarrenMonitor
import WarrenOverviewPanels
package import WarrenPanelKit
import WarrenRecording
package import WarrenReports
package import WarrenTerminal

/// The whole state of the console at one moment. A pure value: ``update(_:at:)`` changes it, ``render(_:)`` draws it.
package struct ConsoleState: PanelContext {
    /// The settings that the console was started with, plus any contexts that were added since.
    @Indirect var settings: ConsoleSettings
    /// The broker's data as the monitor has polled it. While the user views the past, this is an earlier state.
    @Indirect package var monitor: MonitorState
    /// The current time on the monitor's clock.
    package internal(set) var now: Duration = .zero
    /// The terminal's size.
    package internal(set) var size: Size { didSet { panelSize = ChromeLayout(size).panel.size } }
    /// The size of the open panel's area.
    package var panelSize: Size
    /// The panel that is open.
    package internal(set) var panel: PanelID
    @Indirect var theme: Theme

    /// The user's preferences, such as the theme and sort orders, which are saved for the next run.
    @Indirect var preferences = Preferences()

    /// The graphical characters that the terminal supports for charts and borders.
    package var glyphs = GlyphSet.braille

    /// Whether this state is rendered for `warren snapshot` or similar output, which shows no key hints or selection.
    package var isSnapshot: Bool {
        // Printed text lists every queue.
        didSet { updateList(of: .queues) }
    }
    /// Decides whether changes are allowed.
    @Indirect package var writeGuard: WriteGuard
    /// Which page of queues to request from the broker. Its vhost is the one that the user has chosen, and so it
    /// restricts the other lists too.
    package var pageRequest: QueuePageRequest
    private var lists: [PanelID: ObjectList] = [:]
    /// The state of each panel, keyed by the panel's type.
    private var panels: [ObjectIdentifier: any Panel] = [:]
    package var dialog: (any Dialog)? {
        didSet {
            guard dialog == nil else { return }
            dialogPage = 0
            showsDialogDetails = false
        }
    }
    /// Which page of a long dialog is shown.
    var dialogPage = 0
    /// Whether the open dialog shows its consequences in whole sentences, with their names and explanations.
    var showsDialogDetails = false
    @Indirect var formPreview: FormPreview?
    /// When the user last pressed a key, clicked, or came back from the editor.
    package var inputAt: Duration = .zero
    /// The most recently submitted form, kept until the broker accepts its change.
    @Indirect var sentForm: SentForm?
    /// When ctrl-c was pressed; nil if another key followed.
    var interruptedAt: Duration?
    package var status: StatusMessage? { didSet { statusAt = now } }
    /// When the status message appeared.
    private(set) var statusAt: Duration = .zero
    /// The bulk change in progress, whose steps are sent one at a time; nil if there is none.
    @Indirect var bulkRun: BulkRun?
    /// The changes that were sent and not answered, the oldest first.
    var unknownResults: [UnknownResult] = []
    /// The action that ran last. The open dialog belongs to it.
    var lastAction: Action?
    /// The undo history for the changes made in this console, with the most recent change last.
    var undoable: [Undo] = []
    /// A summary of the other brokers that the user has opened, which are not on the screen.
    @Indirect var others = OtherBrokers()
    /// The context that the console is connecting to. Other actions are unavailable until the attempt has ended.
    @Indirect var opening: ContextOpening?
    /// Notifies the user of new problems. Nil if notifications are off, and while another broker is on the screen.
    @Indirect var bell: Bell?
    /// The problems that the diagnosis has found in ``monitor``.
    @Indirect package var problems = ShownProblems()
    var commandHistory = CommandHistory()
    /// The guided tour; nil if there is none or the user has hidden it.
    var tour: Tour?
    var trail = Trail()
    /// How much time the charts show: the user's choice or, by default, ten minutes if the broker keeps a history and
    /// one minute if it does not.
    package var chartSpan: ChartSpan {
        if chosenSpan == .day, panel != .overview { return .hour }
        return chosenSpan ?? (monitor.capabilities?.keepsHistory == true ? .tenMinutes : .minute)
    }
    /// Nil until the user has chosen a span.
    var chosenSpan: ChartSpan?
    /// Whether tables keep all their columns and are scrolled sideways.
    var showsAllColumns = false
    /// Earlier states of the monitor, so that the user can go back in time.
    @Indirect var past = StateHistory()
    /// The moment that is being read from the broker's history.
    var pendingSearch: HistorySearch?
    /// Nil unless the console plays a recording.
    var playback: Playback?
    @Indirect var follower = ScreenFollower()
    /// When the selection last moved. The selected object's details are requested once it has stopped moving.
    var selectedAt: Duration = .zero
    private var lastTicket = 0

    package init(
        settings: ConsoleSettings, monitor: MonitorState, size: Size, panel: PanelID = .overview,
        isSnapshot: Bool = false
    ) {
        self.settings = settings
        self.isSnapshot = isSnapshot
        var writeGuard = WriteGuard(isReadOnly: settings.isReadOnly, lock: settings.lock)
        if settings.context?.isReadOnly == true { writeGuard.readOnlyContext = settings.context?.name }
        self.writeGuard = writeGuard
        bell = Bell(settings.notify)
        self.monitor = monitor
        self.size = size
        panelSize = ChromeLayout(size).panel.size
        self.panel = panel
        theme = settings.themes.themes[0]
        pageRequest = settings.queues
        now = monitor.time

        updateProblems()
        for panel in PanelID.allCases { updateList(of: panel) }
        monitorDidUpdate(in: OverviewPanel.self, hasSameLists: false)
        tour = settings.hasTour ? Tour() : nil
        if let fileError = (settings.problems + settings.themes.problems).first {
            status = StatusMessage(outcome: .failed, text: "\(fileError)")
        } else {
            status = settings.welcome?.status(self)
        }
    }

    /// The view whose key bindings are active: the open panel, or the detail view of an object in it.
    var keyScope: KeyScope { list.opened == nil ? .panel(panel) : .detail(panel) }

    /// The list of a panel; empty for a panel that is not a list.
    package subscript(panel: PanelID) -> ObjectList {
        get { lists[panel, default: ObjectList(panel, type: panel.list)] }
        set { lists[panel] = newValue }
    }

    /// The state of the panel of a type; its initial state if none has been stored yet.
    package subscript<Own: Panel>(type: Own.Type) -> Own {
        get { panels[ObjectIdentifier(type)] as? Own ?? Own() }
        set { panels[ObjectIdentifier(type)] = newValue }
    }

    /// The newest state of the monitor, even while the screen shows an earlier one.
    package var liveMonitor: MonitorState { past.present ?? monitor }

    /// The list of the open panel.
    var list: ObjectList {
        get { self[panel] }
        set { self[panel] = newValue }
    }

    /// The list of queues, which other panels use too.
    var queues: ObjectList {
        get { self[.queues] }
        set { self[.queues] = newValue }
    }

    /// Whether the status message is the welcome message.
    var showsWelcome: Bool { status != nil && status == settings.welcome?.status(self) }

    /// Returns a new ticket, which matches the answer to a request with the dialog or panel that is waiting for it.
    mutating func nextTicket() -> Ticket {
        lastTicket += 1
        return Ticket(number: lastTicket)
    }

    /// The ticket that ``nextTicket()`` would return. Panels use this, because they cannot change the state.
    package var newTicket: Ticket { Ticket(number: lastTicket + 1) }
    package var broker: BrokerSettings { settings.broker }
    package var clock: LocalClock { LocalClock(offset: settings.utcOffset) }
    package var showsPast: Bool { past.shownTime != nil }
    package var isReplay: Bool { playback != nil }
    package var panelType: any Panel.Type { panel.type }
    package var lastPanel: PanelID? { trail.last }
    package var muting: Muting { muting(of: monitor) }

    /// The rules for which problems are silenced on this broker: the user's mutes, and the queues that the context
    /// allows to lose messages.
    func muting(of monitor: MonitorState) -> Muting {
        Muting(preferences.mutes?[brokerName], lossyQueues: settings.context?.lossyQueues ?? [], monitor)
    }

    mutating func store<Own: Panel>(_ own: Own) { self[Own.self] = own }

    /// A copy of this state in which `panel` replaces the stored state of that panel.
    package func with(_ panel: some Panel) -> any PanelContext {
        var copy = self
        copy.store(panel)
        return copy
    }
}
