import WarrenConsoleKit
import WarrenManagementModel
import WarrenMonitor
import WarrenOverviewPanels
import WarrenPanelKit
import WarrenPattern
import WarrenQueuePanels
import WarrenRecording
import WarrenTerminal

/// Tells the monitor what the screen shows, so that it requests no more than that.
struct ScreenFollower: Sendable {
    /// What the monitor was last told: the resources that the open dialog needs, the object whose details are shown,
    /// and the filter, rows and chart on the screen.
    private var dialogResources: Set<Resource> = []
    private var detail: DetailTarget?
    private var focus = Focus()

    /// Returns the monitor commands for the changes on the screen since the last call.
    mutating func follow(_ state: ConsoleState) -> [MonitorCommand] {
        var commands: [MonitorCommand] = []
        let neededResources = state.dialog?.resources ?? []
        let changedResources = neededResources.symmetricDifference(dialogResources)
        // Send no command if the panel polls the added or removed resources anyway.
        if !changedResources.isEmpty, !changedResources.isSubset(of: state.panel.resources) {
            commands.append(.show(state.panel.resources.union(neededResources)))
        }
        // Request no details while the selection is still moving.
        let detailedObject = state.isSelectionResting ? state.panel.list?.objectShownInDetail(state) : nil
        let newDetail = detailedObject.flatMap { state.panel.list?.request($0, state) }
        if newDetail != detail { commands.append(.open(newDetail)) }
        let newFocus = wantedFocus(state)
        if newFocus != focus { commands.append(.focus(newFocus)) }
        dialogResources = neededResources
        detail = newDetail
        focus = newFocus
        return commands
    }

    /// The filter, rows and chart that the monitor should fetch data for. A changed filter takes effect immediately,
    /// but changed rows and charts take effect only once the selection stops moving, and only for live data.
    private func wantedFocus(_ state: ConsoleState) -> Focus {
        var newFocus = focus
        newFocus.filter = state.monitor.hasManyQueues ? queueFilter(state) : nil
        let filterText = state.typedFilter?.text ?? state.list.filter
        newFocus.showsQueueUses = state.panel == .queues && QueuesPanel.needsQueueUses(filter: filterText)
        if state.past.shownTime == nil, state.isSelectionResting {
            // On a broker with many queues, the list has only their message counts. The monitor then reads the full
            // statistics of the rows on the screen.
            let listsOnlyCounts = state.monitor.counted != nil
            newFocus.rows = listsOnlyCounts ? state.queuesToRead : []
            newFocus.chart = state.monitor.capabilities?.keepsHistory == true ? state.openChart : nil
        }
        return newFocus
    }

    /// The filter of the queue list, including one that is still being typed. Nil in other panels, because they show
    /// totals of all queues.
    private func queueFilter(_ state: ConsoleState) -> QueueFilter? {
        guard state.panel == .queues else { return nil }
        let lastSentFilter = focus.filter
        // While the user types, use the filter only if the monitor can apply it to data that it already has. Any other
        // filter waits for Enter, because it needs an expensive request to the broker.
        if let field = state.typedFilter {
            let isUnchanged = field.text.exact == lastSentFilter?.text.exact
            guard state.list.filterError == nil, !isUnchanged else { return lastSentFilter }
            // An empty filter parses as nil.
            guard let typedFilter = QueueFilter(field.text) else { return nil }
            let needsNoRequest = state.monitor.counted?.canApply(typedFilter) == true
            return needsNoRequest ? typedFilter : lastSentFilter
        }
        let lastSentText = lastSentFilter?.text ?? ""
        return state.list.filter == lastSentText ? lastSentFilter : QueueFilter(state.list.filter)
    }
}

extension ConsoleState {

    /// The queues whose figures are on the screen.
    var queuesToRead: [QueueID] { panel == .overview ? OverviewPanel.queuesToRead(self) : queuesOnScreen }

    /// The object whose history the monitor should request for the charts on the screen; nil if none is needed.
    fileprivate var openChart: ChartSubject? {
        if panel == .overview { return .overview }
        // The small charts under a list are filled by regular polling, so selecting a row does not request its history.
        // The exception is a queue on a tall screen, whose preview has large charts.
        let hasPreview = panel == .queues && isTall
        let previewedObject = hasPreview ? list.selection : nil
        guard let ref = list.opened ?? previewedObject else { return nil }
        let subject = charts(of: ref).first?.subject
        if chartSpan == .minute { return subject }
        // The user has chosen a span of more than a minute, but only queues have such a long history.
        guard let queue = subject?.queue else { return subject }
        return ChartSubject.queueHour(queue)
    }
}

extension QueueFilter {
    /// Parses a typed filter; nil if the filter lets every queue pass.
    fileprivate init?(_ text: String) {
        let filter = Filter<QueueInfo>(unchecked: text)
        guard !filter.isEmpty else { return nil }
        self.init(text, canJudge: { filter.canJudge($0) }, passes: { try filter.passes($0, budget: &$1) })
    }
}
