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
    /// The minimum width to which routing keys are truncated. Shorter fragments would not be recognisable, so the keys
    /// are then left out.
    private static let minKeyWidth = 24
    /// The spaces around a branch's routing keys, one on each side.
    private static let keyPadding = 2
    /// The space between the rates and the sparklines.
    private static let sparklineGap = 2
    private static let minWidthForSparklines = 60
    private static let minTextWidthForType = 30

    private let state: any PanelContext
    private let routes: [Dashboard.Route]

    init(_ state: any PanelContext) {
        self.state = state
        routes = state[OverviewPanel.self].dashboard.routes
    }

    var wantedRows: Int { max(1, rows(withBranches: Self.maxBranches)) }
    var targets: [ObjectRef] { routes.map { .exchange($0.exchange.id) } }
    var isStale: Bool { state.monitor.exchanges.isStale }

    /// From this share of unroutable messages on, an exchange is drawn as a dead end.
    private static let maxPartialShare = 0.95

    /// The height of one exchange: its own line, one for a loss, and from 1 to `limit` lines for its branches.
    private func rows(of route: Dashboard.Route, withBranches limit: Int) -> Int {
        let lossRows = unroutableShare(of: route) == nil ? 0 : 1
        return 1 + max(1, min(route.branches?.count ?? 0, limit)) + lossRows
    }

    /// The share of an exchange's messages that match none of its bindings, if it has a problem and others do match.
    private func unroutableShare(of route: Dashboard.Route) -> Double? {
        guard route.branches?.isEmpty == false, let problem = state.problems[.exchange(route.exchange.id)].first else {
            return nil
        }
        return problem.cause.share.flatMap { $0 < Self.maxPartialShare ? $0 : nil }
    }

    /// The height of all exchanges together, if each shows at most `limit` branches.
    private func rows(withBranches limit: Int) -> Int { routes.reduce(0) { $0 + rows(of: $1, withBranches: limit) } }

    /// The number of rows for each exchange with its branches. All exchanges get the highest branch limit with which
    /// they fit in the box, but at least two, so the total may exceed the box.
    private func routeHeights(in size: Size) -> [Int] {
        let branchLimit = (2...Self.maxBranches).last { rows(withBranches: $0) <= size.rows } ?? 2
        var heights = routes.map { rows(of: $0, withBranches: branchLimit) }
        // While spare rows remain, give one to each exchange that has hidden branches, from the top.
        var spareRows = size.rows - heights.reduce(0, +)
        for index in heights.indices where spareRows > 0 {
            let hasHiddenBranches = rows(of: routes[index], withBranches: branchLimit + 1) > heights[index]
            guard hasHiddenBranches else { continue }
            heights[index] += 1
            spareRows -= 1
        }
        return heights
    }

    /// Stacks the exchanges with their branches, and scrolls so that the selected exchange is visible.
    func slots(_ size: Size, selected: ObjectRef?) -> [Slot] {
        let heights = routeHeights(in: size)
        let targets = targets
        let selectedIndex = targets.firstIndex { $0 == selected } ?? 0
        var top = 0
        while top < selectedIndex, heights[top...selectedIndex].reduce(0, +) > size.rows { top += 1 }
        var slots = [Slot]()
        var row = 0
        for index in heights.indices.dropFirst(top) where row < size.rows {
            let area = Rect(column: 0, row: row, columns: size.columns, rows: min(heights[index], size.rows - row))
            slots.append(Slot(ref: targets[index], area: area))
            row = area.endRow
        }
        return slots
    }

    func border(_ size: Size, _ slots: [Slot]) -> TitledBox {
        let total = state.monitor.exchanges.value?.totalCount
        return TitledBox(
            "Exchanges", count: total.map { Figures.part(slots.count, of: $0) },
            note: state.monitor.noRatesReason)
    }

    /// Draws a line for each exchange, with its name, its incoming rate and a sparkline, and its branches below it.
    func draw(_ slots: [Slot], _ canvas: inout Canvas) {
        guard !routes.isEmpty else {
            return canvas.putEmpty(state.monitor.exchanges.placeholderText ?? "No exchange has traffic or bindings.")
        }
        let visibleRoutes = slots.compactMap { slot in routes.first { $0.exchange.id == slot.ref.id } }

        // Only a wide box has sparklines. They take the right fifth, and all text stops at the column `end`.
        let sparklineWidth = canvas.size.columns >= Self.minWidthForSparklines ? canvas.size.columns / 5 : 0
        let end = canvas.size.columns - (sparklineWidth > 0 ? sparklineWidth + Self.sparklineGap : 0)

        for (index, route) in visibleRoutes.enumerated() {
            let exchange = route.exchange
            let area = slots[index].area
            let problemRole = state.problems[slots[index].ref].first?.severity.role
            let isIdle = (exchange.publishIn?.rate ?? 0) == 0
            let name = slots[index].ref.name
            let vhost = state.monitor.showsVhost ? exchange.vhost : ""
            let isDefaultExchange = exchange.name.isEmpty
            let showsType = !isDefaultExchange && end >= Self.minTextWidthForType
            let type = showsType ? exchange.type ?? "" : ""
            canvas.put(
                [(name, problemRole ?? (isIdle ? .dim : .title)), (vhost, .dim), (type, .dim)], row: area.row,
                end: end - Self.rateWidth)
            // An exchange that has had no message yet has no rate. That means 0, unless the broker reports no rates at
            // all.
            let rate = exchange.publishIn?.rate ?? (state.monitor.noRatesReason == nil ? 0 : nil)
            canvas.put(Figures.perSecond(rate), problemRole ?? (isIdle ? .dim : .text), endingAt: end, row: area.row)
            let points = state.monitor.history.object(.exchange(exchange.id))
            let sparklineArea = Rect(column: end + Self.sparklineGap, row: area.row, columns: sparklineWidth, rows: 1)
            canvas.putTrend(
                { TimeSeries.buckets(points, time: \.time, value: \.incoming, end: state.viewedAt, count: $0) },
                .publish, unit: .perSecond, in: sparklineArea)
            drawBranches(route, problem: problemRole, in: area, end: end, &canvas)
        }
    }

    /// Draws a line for each destination below the exchange's own line: the routing keys, the name and the rate.
    /// `problem` is the colour of the exchange's problem, if it has one, and `end` is the column where the text stops.
    private func drawBranches(
        _ route: Dashboard.Route, problem: ThemeRole?, in area: Rect, end: Int, _ canvas: inout Canvas
    ) {
        guard area.rows > 1 else { return }
        // The only problem that an exchange can have is unroutable messages.
        let share = unroutableShare(of: route)
        let losesAll = share == nil && state.problems[.exchange(route.exchange.id)].contains { $0.stoppedAt == nil }
        guard let branches = route.branches, !branches.isEmpty, !losesAll else {
            return drawDeadEnd(of: route, problem: problem, row: area.row + 1, &canvas)
        }
        if let share {
            canvas.put([("├─✖ \(Figures.percent(max(share, 0.01)))% unroutable", problem ?? .dim)], row: area.row + 1)
        }
        let area = share == nil ? area : area.below(1)
        let lineCount = area.rows - 1
        guard lineCount > 0 else { return }
        // If the branches do not all fit, the last line counts the remaining ones.
        let visibleBranches = branches.prefix(branches.count > lineCount ? lineCount - 1 : lineCount)
        // When space is short, drop the routing keys and then the rates before truncating the queue names. The Queues
        // box has those rates too.
        let widestName = visibleBranches.widest(\.target.name)
        let showsRates = Self.arrowWidth + widestName + Self.rateWidth <= end
        let nameEnd = showsRates ? end - Self.rateWidth : end
        let keyRoom = end - Self.rateWidth - Self.arrowWidth - Self.keyPadding - widestName
        let wholeKeysWidth = visibleBranches.widest(\.keys)
        let showsKeys = keyRoom >= min(wholeKeysWidth, Self.minKeyWidth)
        let keysWidth = showsKeys ? min(keyRoom, wholeKeysWidth) : 0
        let names = TextWidth.cutDistinct(
            visibleBranches.map(\.target.name), max(1, nameEnd - Self.arrowWidth),
            among: state[OverviewPanel.self].dashboard.queueNames)
        for (line, branch) in visibleBranches.enumerated() {
            let row = area.row + 1 + line
            let hasTraffic = (branch.rate ?? 0) > 0
            var pen = canvas.put(line == branches.count - 1 ? "└" : "├", .dim, column: 0, row: row)
            if keysWidth > 0 {
                let keysColumn = 2
                canvas.put(branch.keys, .dim, column: keysColumn, row: row, cell: keysWidth, alignsRight: false)
                pen = keysColumn + keysWidth + 1
            }
            pen += canvas.put("─▶ ", hasTraffic ? .publish : .dim, column: pen, row: row)
            let name = names[line] + (branch.target.panel == .exchanges ? " (exchange)" : "")
            canvas.put(
                name, hasTraffic ? .text : .dim, column: pen, row: row, cell: max(1, nameEnd - pen),
                alignsRight: false)
            if showsRates { canvas.put(Figures.perSecond(branch.rate), .dim, endingAt: end, row: row) }
        }
        guard visibleBranches.count < branches.count else { return }
        let rest = (branches.count - visibleBranches.count).grouped + (visibleBranches.isEmpty ? " queues" : " more")
        canvas.put("└─▶ " + rest, .dim, column: 0, row: area.endRow - 1)
    }

    /// Draws the line that replaces the branches if they are unknown or the messages reach no queue.
    private func drawDeadEnd(of route: Dashboard.Route, problem: ThemeRole?, row: Int, _ canvas: inout Canvas) {
        let text: String
        let hasUnroutableMessages = problem != nil
        if !hasUnroutableMessages, route.branches == nil {
            let isDefaultExchange = route.exchange.name.isEmpty
            text = isDefaultExchange ? "└─▶ queues by name" : "└── bindings not read"
        } else {
            let hasBindings = route.branches?.isEmpty == false
            text = hasBindings ? "└─✖ no binding matches" : "└─✖ no queue"
        }
        canvas.put([(text, problem ?? .dim)], row: row)
    }
}
