import WarrenBasics
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

/// The exchanges as a tree with live rates: exchange, binding, queue.
struct ExchangesBox: BoxView {
    /// The maximum number of lines under an exchange, even on a large screen. Further branches are summed up in one
    /// line.
    private static let maxBranches = 8
    /// The width of a rate including the space before it, and the width of the arrow before a queue.
    private static let rateWidth = 7
    private static let arrowWidth = 4
    /// A routing key that is cut to fewer cells is no longer recognisable.
    private static let minKeyWidth = 12

    private let state: any PanelContext
    private let routes: [Dashboard.Route]

    init(_ state: any PanelContext) {
        self.state = state
        routes = state[OverviewPanel.self].dashboard.routes
    }

    var wantedRows: Int { max(1, rows(withBranches: Self.maxBranches)) }
    var targets: [ObjectRef] { routes.map { .exchange($0.exchange.id) } }
    var isStale: Bool { state.monitor.exchanges.isStale }

    private func rows(of route: Dashboard.Route, withBranches limit: Int) -> Int {
        1 + max(1, min(route.branches?.count ?? 0, limit))
    }

    private func rows(withBranches limit: Int) -> Int { routes.reduce(0) { $0 + rows(of: $1, withBranches: limit) } }

    /// Assigns each exchange the rows for itself and its branches. When space is short, every exchange loses branches
    /// before any exchange is left out.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] {
        let limit = (2...Self.maxBranches).last { rows(withBranches: $0) <= size.rows } ?? 2
        var heights = routes.map { rows(of: $0, withBranches: limit) }
        var spareRows = size.rows - heights.reduce(0, +)
        for place in heights.indices
        where spareRows > 0 && rows(of: routes[place], withBranches: limit + 1) > heights[place] {
            heights[place] += 1
            spareRows -= 1
        }
        let targets = targets
        let selectedIndex = targets.firstIndex { $0 == selected } ?? 0
        var top = 0
        while top < selectedIndex, heights[top...selectedIndex].reduce(0, +) > size.rows { top += 1 }
        var slots = [Slot]()
        var row = 0
        for place in heights.indices.dropFirst(top) where row < size.rows {
            let area = Rect(column: 0, row: row, columns: size.columns, rows: min(heights[place], size.rows - row))
            slots.append(Slot(ref: targets[place], area: area))
            row = area.endRow
        }
        return slots
    }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let total = state.monitor.exchanges.value?.totalCount
        return TitledBox(
            "Exchanges", count: total.map { Figures.part(slots.count, of: $0) },
            note: state.monitor.ratesGap)
    }

    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        guard !routes.isEmpty else {
            return canvas.putEmpty(state.monitor.exchanges.absence ?? "No exchange has traffic or bindings.")
        }
        let shown = slots.compactMap { slot in routes.first { $0.exchange.id == slot.ref.id } }

        let sparkline = canvas.size.columns >= 60 ? canvas.size.columns / 5 : 0
        let end = canvas.size.columns - (sparkline > 0 ? sparkline + 2 : 0)

        for (place, route) in shown.enumerated() {
            let exchange = route.exchange
            let area = slots[place].area
            let problem = state.problems[slots[place].ref].first?.severity.role
            let isIdle = (exchange.publishIn?.rate ?? 0) == 0
            let name = slots[place].ref.name
            let vhost = state.monitor.showsVhost ? exchange.vhost : ""
            let type = exchange.name.isEmpty || end < 30 ? "" : exchange.type ?? ""
            canvas.put(
                [(name, problem ?? (isIdle ? .dim : .title)), (vhost, .dim), (type, .dim)], row: area.row,
                end: end - Self.rateWidth)
            let rate = exchange.publishIn?.rate ?? (state.monitor.ratesGap == nil ? 0 : nil)
            canvas.put(Figures.perSecond(rate), problem ?? (isIdle ? .dim : .text), endingAt: end, row: area.row)
            let points = state.monitor.history.object(.exchange(exchange.id))
            canvas.putTrend(
                { TimeSeries.buckets(points, time: \.time, value: \.incoming, end: state.viewedAt, count: $0) },
                .publish, unit: .perSecond, in: Rect(column: end + 2, row: area.row, columns: sparkline, rows: 1))
            drawBranches(route, problem: problem, in: area, end: end, &canvas)
        }
    }

    private func drawBranches(
        _ route: Dashboard.Route, problem: ThemeRole?, in area: Rect, end: Int, _ canvas: inout Canvas
    ) {
        let lines = area.rows - 1
        guard lines > 0 else { return }
        guard let branches = route.branches, !branches.isEmpty, problem == nil else {
            let isDefault = route.exchange.name.isEmpty
            let unknown = isDefault ? "└─▶ queues by name" : "└── bindings not read"
            let dropped = route.branches?.isEmpty == false ? "└─✖ no binding matches" : "└─✖ no queue"
            let text = problem == nil && route.branches == nil ? unknown : dropped
            canvas.put([(text, problem ?? .dim)], row: area.row + 1)
            return
        }
        let listed = branches.prefix(branches.count > lines ? lines - 1 : lines)
        // When space is short, drop the routing keys before truncating the queue names.
        let room = end - Self.rateWidth - Self.arrowWidth
        let keyRoom = room - 2 - listed.widest(\.target.name)
        let wholeKeys = listed.widest(\.keys)
        let keys = keyRoom < min(wholeKeys, Self.minKeyWidth) ? 0 : min(keyRoom, wholeKeys)
        let names = TextWidth.cutDistinct(
            listed.map(\.target.name), max(1, room - (keys > 0 ? keys + 2 : 0)),
            among: state[OverviewPanel.self].dashboard.queueNames)
        for (line, branch) in listed.enumerated() {
            let row = area.row + 1 + line
            let flows = (branch.rate ?? 0) > 0
            var pen = canvas.put(line == branches.count - 1 ? "└" : "├", .dim, column: 0, row: row)
            if keys > 0 {
                canvas.put(branch.keys, .dim, column: 2, row: row, cell: keys, alignsRight: false)
                pen = keys + 3
            }
            pen += canvas.put("─▶ ", flows ? .publish : .dim, column: pen, row: row)
            let name = names[line] + (branch.target.panel == .exchanges ? " (exchange)" : "")
            canvas.put(
                name, flows ? .text : .dim, column: pen, row: row, cell: max(1, end - Self.rateWidth - pen),
                alignsRight: false)
            canvas.put(Figures.perSecond(branch.rate), .dim, endingAt: end, row: row)
        }
        guard listed.count < branches.count else { return }
        let rest = (branches.count - listed.count).grouped + (listed.isEmpty ? " queues" : " more")
        canvas.put("└─▶ " + rest, .dim, column: 0, row: area.endRow - 1)
    }
}
