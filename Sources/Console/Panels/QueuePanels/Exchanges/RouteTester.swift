import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal
import WarrenTopology

extension Action {
    static let testRoute = Action(
        name: "route", defaultKeys: ["Y"], label: "route",
        description: "show where a message with a routing key or headers would go; nothing is published",
        group: .view, needsSelection: true, footerRank: 3, naming: .target,
        run: { state in
            state.act(on: state.targetExchange) {
                [
                    ExchangesPanel.change { $0.topology = nil }, .dialog(RouteTester(exchange: $0)),
                    .request(ReadTopology(vhost: $0.vhost)),
                ]
            }
        })
}

/// Reads the exchanges, bindings, queues and policies of a vhost for the route tester.
struct ReadTopology: PanelRequest {
    let vhost: String

    func send(_ context: BrokerServices) {
        Task {
            let result = await VhostTopology.result(of: vhost, at: context.endpoint)
            context.post([ExchangesPanel.change { $0.topology = (vhost, result) }])
        }
    }
}

extension VhostTopology {
    static func result(of vhost: String, at endpoint: any Inspecting) async -> Result<VhostTopology, EndpointError> {
        do throws(EndpointError) { return .success(try await endpoint.reader.topology(of: vhost)) } catch {
            return .failure(error)
        }
    }
}

/// A dialog that shows where an exchange would route a message. It updates as the user types the key and headers.
struct RouteTester: PanelDialog {
    private static let maxLines = 500
    /// Branches are not followed beyond this indentation, which is 32 levels of three columns.
    private static let maxIndentColumns = 96

    let exchange: ObjectID
    private var key = TextField()
    private var headers = TextField()
    private var isInHeaders = false

    let hints: [KeyHint] = [("tab", "key or headers"), ("esc", "close")]

    init(exchange: ObjectID) { self.exchange = exchange }

    func handle(_ pressed: Key, _ state: any PanelContext) -> [PanelEffect] {
        var tester = self
        switch pressed {
        case .escape, .control("c"): return [.dialog(nil), ExchangesPanel.change { $0.topology = nil }]
        case .tab, .backTab, .up, .down: tester.isInHeaders.toggle()
        default:
            if isInHeaders { _ = tester.headers.handle(pressed) } else { _ = tester.key.handle(pressed) }
        }
        return [.dialog(tester)]
    }

    mutating func paste(_ line: String) { if isInHeaders { headers.insert(line) } else { key.insert(line) } }

    func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        let area = ChromeLayout(canvas.size).panel
        let borderAndPaddingColumns = 4
        let lines = lines(state, width: area.columns - borderAndPaddingColumns)
        let borderRows = 2
        // The two fields and a blank line are above the result.
        let resultRow = 3
        let fieldColumn = 13
        let maxFieldWidth = 80
        let hiddenCount = lines.count - (area.rows - borderRows - resultRow)
        canvas.fill(area, .text)
        let box = TitledBox(
            "Route from \(ObjectRef.exchange(exchange).name)", count: "in \(exchange.vhost)",
            note: hiddenCount > 0 ? "\(hiddenCount) more lines" : "nothing is published", isFocused: true)
        canvas.draw(box, in: area) { canvas in
            for (row, (label, field)) in [("routing key", key), ("headers", headers)].enumerated() {
                canvas.put(label, .dim, column: 0, row: row)
                let isHeadersField = row == 1
                canvas.put(
                    field: field, column: fieldColumn, row: row,
                    width: min(maxFieldWidth, canvas.size.columns - fieldColumn),
                    isFocused: isInHeaders == isHeadersField)
            }
            for (row, line) in zip(resultRow..<max(resultRow, canvas.size.rows), lines) {
                canvas.put(TextWidth.cutMiddle(line.text, canvas.size.columns), line.role, column: 0, row: row)
            }
        }
    }

    /// Traces a message with the typed key and headers. Returns the verdict followed by the bindings as a tree, or a
    /// message if the topology is not available or the headers are invalid.
    private func lines(_ state: any PanelContext, width: Int) -> [Phrase] {
        func paragraph(_ phrase: Phrase) -> [Phrase] {
            TextWidth.wrap(phrase.text, width, limit: 4).map { ($0, phrase.role) }
        }
        guard let (vhost, result) = state[ExchangesPanel.self].topology, vhost.exact == exchange.vhost.exact else {
            return [("Reading the bindings …", .dim)]
        }
        do {
            let topology = try result.get()
            guard exchange.name.isEmpty || topology.exchange(exchange.name) != nil else {
                return [("The exchange no longer exists.", .critical)]
            }
            let (route, steps) = topology.trace(
                from: exchange.name, key: key.text, headers: try Form.arguments(headers.text, field: .headers))
            var lines = paragraph(Self.verdict(route)) + [("", .text)]
            var visitedExchanges = Set<ExactName>()
            addBranches(of: exchange.name, indent: "", topology, route, steps, &visitedExchanges, &lines)
            return lines
        } catch {
            let message = (error as? Form.Problem)?.text ?? (error as? EndpointError)?.message ?? "\(error)"
            return paragraph((message, .critical))
        }
    }

    private static func verdict(_ route: Route) -> Phrase {
        let certainQueues = route.certainQueues.map(\.wrappedValue).sorted()
        let queueList = "\(certainQueues.count.counting("queue")): \(certainQueues.joined(separator: ", "))."
        guard route.isExact else {
            return (
                "Unknown: the message goes through an exchange whose routing Warren cannot predict."
                    + (certainQueues.isEmpty ? "" : " It certainly reaches " + queueList), .warning
            )
        }
        return certainQueues.isEmpty
            ? ("The message is unroutable: it reaches no queue.", .warning)
            : ("The message reaches " + queueList, .good)
    }

    /// The sign in front of a branch, and the colour of its line.
    private static func mark(isTaken: Bool, isUnknown: Bool) -> Phrase {
        if isUnknown { return ("?", .warning) }
        return isTaken ? ("✓", .good) : (" ", .dim)
    }

    /// Appends a line for each binding of the exchange `name`, and one for its alternate exchange. `steps` holds the
    /// branches that the message takes. These are listed first, and the exchanges that they lead to are expanded too.
    /// `visitedExchanges` ensures that each exchange is expanded only once.
    private func addBranches(
        of name: String, indent: String, _ topology: VhostTopology, _ route: Route, _ steps: Set<Route.Step>,
        _ visitedExchanges: inout Set<ExactName>, _ lines: inout [Phrase]
    ) {
        guard let routingExchange = topology.routingExchange(name) else { return }
        let isFirstVisit = visitedExchanges.insert(name.exact).inserted
        guard isFirstVisit else { return }
        var branches = routingExchange.bindings.map {
            (
                label: $0.condition, to: $0.destination, isQueue: $0.destinationType == .queue,
                isTaken: steps.contains(.binding($0))
            )
        }
        if let alternate = routingExchange.alternate {
            let isTaken = steps.contains(.alternate(of: name.exact))
            branches.append((label: "(unroutable)", to: alternate, isQueue: false, isTaken: isTaken))
        }
        branches.sort { first, second in
            if first.isTaken != second.isTaken { return first.isTaken }
            return (first.to, first.label) < (second.to, second.label)
        }
        for (index, branch) in branches.enumerated() where lines.count < Self.maxLines {
            let isLast = index == branches.count - 1
            let isUncertainQueue = branch.isTaken && branch.isQueue && !route.certainQueues.contains(branch.to.exact)
            let target =
                branch.isQueue
                ? "queue \(branch.to)" : "exchange \(branch.to) (\(topology.exchange(branch.to)?.type ?? "missing"))"
            let mark = Self.mark(isTaken: branch.isTaken, isUnknown: isUncertainQueue)
            let connector = isLast ? "└─" : "├─"
            let label = branch.label.isEmpty ? "" : branch.label + " "
            lines.append(("\(mark.text) \(indent)\(connector) \(label)→ \(target)", mark.role))
            if branch.isTaken, !branch.isQueue, indent.count < Self.maxIndentColumns {
                addBranches(
                    of: branch.to, indent: indent + (isLast ? "   " : "│  "), topology, route, steps, &visitedExchanges,
                    &lines)
            }
        }
    }
}

extension BindingInfo {
    /// The binding's routing key and arguments as one line of text.
    var condition: String { [routingKey, Form.text(of: arguments)].filter { !$0.isEmpty }.joined(separator: " ") }
}
