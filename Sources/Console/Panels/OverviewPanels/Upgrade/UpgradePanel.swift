import WarrenAudit
import WarrenBasics
import WarrenChanges
package import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels
import WarrenTerminal

/// What must be done before an upgrade of RabbitMQ, in the order in which to do it.
package struct UpgradePanel: ListPanel {
    package static let title = PanelTitle(tab: "Upgrade", summary: "what to fix before an upgrade of RabbitMQ")
    package static let needs: [Precondition] = [.feature { $0.obstacleToUpgradeChecklist }]
    package static let polls: Set<Resource> = [.list(list)]
    package static let isPerVhost = false
    package static let actions = PanelActions(both: [.fixForUpgrade], list: [.upgradeTarget])

    /// One checklist for each release that the broker can be upgraded to. Fetching them reads every queue and binding,
    /// which takes RabbitMQ seconds for 10,000 queues.
    static let list = PolledList<[UpgradeResults]>(
        "upgrade checklist", minInterval: .seconds(30), rowCount: { $0.first?.page.itemCount ?? 0 },
        fetch: { endpoint, _ throws(EndpointError) in
            let snapshot = try await UpgradeSnapshot.read(endpoint)
            var results: [UpgradeResults] = []
            for goal in snapshot.goals {
                results.append(
                    UpgradeResults(try await UpgradeChecklist(snapshot, goal: goal).withSideEffects(at: endpoint)))
            }
            return results
        })

    package static let listing = Listing(
        columns, firstOrder: ListOrder(key: 1),
        items: { state in state.monitor[list].map { state[Self.self].chosen(of: $0).page } }, ref: { $0.ref },
        unlisted: { _ in nil },
        rows: { rows, _ in rows.map { Row($0.ref, $0, words: $0.words, role: $0.role, isUrgent: $0.role == .critical) }
        })

    /// How many times the user has switched to the next target release.
    var targetSwitchCount = 0

    package init() {}

    /// Picks the checklist of the selected target release from `all`, which has one for each release and is never
    /// empty.
    fileprivate func chosen(of all: [UpgradeResults]) -> UpgradeResults { all[targetSwitchCount % all.count] }

    package static func write(_ state: any PanelContext, to document: inout SnapshotDocument) {
        document.add("upgrade", state.upgradeResults?.checklist.json)
    }

    /// Describes an item of the checklist: what happens if it is ignored, the affected object and clients, and what to
    /// do. A remark gets a single paragraph.
    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let row = state.upgradeRow(ref) else { return nil }
        var detail = ObjectDetail()
        detail.needsWholeWidth = true
        guard let item = row.item else {
            detail.add(paragraph: row.words)
            return detail
        }
        let explanation = item.rule.explanation
        detail.add(paragraph: "\(item.rule.impact.rawValue.capitalizedFirst). \(explanation.effect)", row.role)
        detail.lines.append(.row(item.words, .text, item.object.map { .init(opens: $0) }))
        // For a connection, the line above already names the client.
        if item.kind != .connection {
            detail.lines += item.clients.map {
                .row("consumed by \($0.words)", .text, .init(opens: .connection($0.connection)))
            }
        }
        detail.head("WHAT TO DO")
        detail.add(paragraph: item.remedy)
        for sentence in item.sideEffects { detail.add(paragraph: sentence, item.isFixDestructive ? .warning : .text) }
        if item.fix != nil {
            detail.add(paragraph: "\(state.keyName(of: .fixForUpgrade)) makes the change, after a confirmation.", .dim)
        }
        detail.add(paragraph: "See \(explanation.source)", .dim)
        return detail
    }

    /// Draws the list, with the upgrade path and the verdict in its border.
    package static func draw(_ state: any PanelContext, _ canvas: inout Canvas) {
        ObjectListView.draw(state, &canvas)
        guard state.list.opened == nil, let checklist = state.upgradeResults?.checklist else { return }
        let role: ThemeRole =
            if let severity = checklist.severity, severity > .note {
                severity.role
            } else if checklist.gaps.isEmpty {
                .good
            } else {
                .warning
            }
        let step = checklist.steps.first.map { "to \($0): " } ?? ""
        let textsLongestFirst = [
            "\(checklist.title), \(checklist.verdict)", step + checklist.verdict, checklist.verdict,
        ]
        canvas.putInCorner(textsLongestFirst, role, of: state.listLayout.box)
    }

    private static let columns: [Column<UpgradeRow>] = [
        .name("OBJECT", 26, "the flag, client, queue or policy to deal with", \.title).keptWhole,
        .count("STEP", 5, 0, "the order in which to fix things", \.position).written { $0.step.map(String.init) ?? "" }
            .id("step"),
        .text("IF IGNORED", 26, 0, "what happens in the upgrade", \.impact).styled(\.role).id("if-ignored"),
        .text("RULE", 21, 2, "the kind of problem") { $0.item?.rule.rawValue ?? "" }.field(
            "rule", "the rule that found it"),
        .text("FIX", 3, 0, "yes: the console can make the change now") { $0.item?.fix == nil ? "" : "yes" }.styled(
            .key
        ).id("fix"),
        .text("VHOST", 8, 3, "the vhost it is in") { $0.item?.id.vhost ?? "" }.field("vhost", "its vhost")
            .minTableWidth(100),
        .text("DETAILS", 36, 4, "what is particular to it", \.details).minTableWidth(120).wider((160, 70))
            .drawn { TextWidth.cutEnd($0.details, $1) }.styled(.dim).id("details"),
    ]
}

/// A checklist, and the rows that the panel lists for it.
struct UpgradeResults: Sendable {
    let checklist: UpgradeChecklist
    let page: Page<UpgradeRow>

    /// Lists the upgrade path, the items of each rule in the order of the fixes, what was not checked, and what to
    /// check by hand. The page's totals also count the items beyond the limit for each rule.
    init(_ checklist: UpgradeChecklist) {
        self.checklist = checklist
        var rows: [UpgradeRow] = []
        func add(_ texts: [String], _ kind: UpgradeRow.Remark) {
            for text in texts { rows.append(UpgradeRow(content: .remark(kind, text), position: rows.count)) }
        }
        add(checklist.path.map { [$0] } ?? [], .path)
        for (number, rule) in checklist.rules.enumerated() {
            for item in checklist.items.lazy.filter({ $0.rule == rule }).prefix(AuditResults.maxOfAKind) {
                rows.append(UpgradeRow(content: .item(item), position: rows.count, step: number + 1))
            }
        }
        let omittedCount = checklist.items.count - rows.count { $0.item != nil }
        add(checklist.gaps, .gap)
        add(checklist.manualChecks, .unseen)
        page = Page(
            items: rows, page: 1, pageSize: rows.count, filteredCount: rows.count + omittedCount,
            totalCount: rows.count + omittedCount)
    }
}

/// A row of the upgrade panel.
struct UpgradeRow: Sendable, Encodable {
    enum Remark: String, Sendable {
        case path = ""
        case gap = "unknown: not checked"
        case unseen = "unknown: check by hand"
    }

    enum Content: Sendable {
        case item(UpgradeChecklist.Item)
        case remark(Remark, String)
    }

    let content: Content
    /// The row's index in the checklist.
    let position: Int
    /// The position of the row's rule in the order of fixes, from 1; nil for a remark.
    var step: Int?

    var item: UpgradeChecklist.Item? { if case .item(let item) = content { item } else { nil } }

    static func ref(of item: UpgradeChecklist.Item) -> ObjectRef {
        ObjectRef(.upgrade, item.id, noun: "\(item.rule.rawValue): \(item.kind.rawValue)")
    }

    var ref: ObjectRef {
        item.map(Self.ref) ?? ObjectRef(.upgrade, ObjectID(vhost: "", name: "\(position + 1)"), noun: "remark")
    }

    fileprivate var title: String {
        switch content {
        case .item(let item):
            item.kind == .connection
                ? "client \(item.clients[0].name ?? item.id.name)" : "\(item.kind.rawValue) \(item.id.name)"
        case .remark(_, let text): TextWidth.cutEnd(text, 37)
        }
    }

    fileprivate var impact: String {
        switch content {
        case .item(let item): item.rule.impact.rawValue
        case .remark(let kind, _): kind.rawValue
        }
    }

    fileprivate var role: ThemeRole {
        if case .remark(.gap, _) = content { .warning } else { item?.rule.impact.severity.role ?? .dim }
    }

    /// The text of the DETAILS column: the item's own detail, followed by its clients.
    fileprivate var details: String {
        guard let item else { return words }
        let clients = item.clients.map { client -> String in
            let login = "\(client.user ?? "?") on \(client.host ?? "?")"
            // The title of a connection's row already names the client.
            return item.kind == .connection ? login : "\(client.name ?? "a client"), \(login)"
        }
        return (item.detail.isEmpty ? clients : [item.detail] + clients).joined(separator: "; ")
    }

    fileprivate var words: String {
        switch content {
        case .item(let item): "\(item.words.capitalizedFirst). \(item.remedy)"
        case .remark(_, let text): text
        }
    }

    /// Encodes a remark as its text, and an item as a JSON object in which "ADDRESS" stands for the broker's address.
    func encode(to encoder: any Encoder) throws {
        try (item?.json(at: "ADDRESS") ?? .string(words)).encode(to: encoder)
    }
}

extension UpgradeChecklist.Item {
    /// A link to the affected object in its own panel; nil for a feature flag.
    fileprivate var object: ObjectRef? {
        switch kind {
        case .flag, .feature: nil
        case .node: .node(id.name)
        case .connection: .connection(id.name)
        case .queue: .queue(id)
        case .policy: .policy(id)
        case .operatorPolicy: .operatorPolicy(id)
        case .exchange: .exchange(id)
        }
    }
}

extension PanelContext {
    fileprivate var upgradeResults: UpgradeResults? {
        monitor[UpgradePanel.list].value.map(self[UpgradePanel.self].chosen)
    }

    func upgradeRow(_ ref: ObjectRef?) -> UpgradeRow? { upgradeResults?.page.items.first { $0.ref == ref } }
}
