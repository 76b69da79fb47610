import Testing
import WarrenConsoleKit
import WarrenDrillModel
import WarrenManagementModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenAudit
@testable import WarrenChanges
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenOverviewPanels

extension Fixture {
    /// The audit of three queues: one is transient, one drops its oldest messages, one is safe.
    static let audit: AuditResults = {
        var survey = BrokerSnapshot(source: "http://mq.example:15672", broker: rabbitMQ43)
        survey.queues = decoded(
            """
            [{"vhost": "/", "name": "mail", "durable": false}, {"vhost": "/", "name": "payments", "durable": true},
             {"vhost": "/", "name": "invoices", "durable": true, "arguments": {"x-max-length": 50000}}]
            """)
        survey.bindings = [BindingInfo(vhost: "/", source: "orders", destination: "invoices", routingKey: "*.paid")]
        survey.consumers = []
        return AuditResults(AuditReport(survey))
    }()

    static let drillReport: DrillReport = {
        var report = DrillReport(.transactions)
        var check = DrillReport.Check(claim: "A commit is all or nothing.", did: "Committed to two queues.")
        check.verdict = .failsAsDocumented
        check.saw = "The queues have 10 and 5 messages."
        check.table = DrillReport.Table(
            ["queue", "messages"], rows: [["free", "10"], ["full", "5"]], bars: [10, 5])
        report.checks = [check]
        report.seconds = 12
        report.broker = "RabbitMQ 4.3.6, 1 node"
        report.finish()
        return report
    }()

    /// The Drills panel after its first drill.
    static func drilled(_ size: Size) throws -> ConsoleState {
        var state = try console(columns: size.columns, rows: size.rows, panel: .drills)
        for case .perform(let consoleOrder) in state.press(["D"]) {
            _ = state.update(.storeDrillReport(drillReport), at: state.now)
            _ = state.update(.performed(consoleOrder, .success(.accepted)), at: state.now)
        }
        return state
    }
}

extension ActionCheck {
    mutating func checkReliability() {
        let effects = press(after: action == .fix ? ["j"] : [])
        switch action {
        case .fix:
            #expect(
                effects.contains {
                    if case .reread(_, let fix) = $0 { fix.words.title == "queue invoices" } else { false }
                })
        case .showDrill: #expect(state.keyScope == .detail(.drills) && state.list.opened == .drill(.durability))
        case .runDrill: #expect(effects == [.perform(.runDrills([.transactions], isHere: false))])
        case .runAllDrills: #expect(effects == [.perform(.runDrills(Drill.allCases, isHere: false))])
        default:
            #expect(
                effects.contains {
                    if case .reread(_, .runDrills([.transactions], isHere: true)) = $0 { true } else { false }
                })
        }
    }
}

@Suite("the Audit and Drills panels")
struct ReliabilityPanelTests {
    private func console(_ panel: PanelID, isReadOnly: Bool = false) throws -> ConsoleState {
        try Fixture.console(monitor: Fixture.objects(), isReadOnly: isReadOnly, panel: panel)
    }

    @Test("a broker of which a part was left out has no grade")
    func noGrade() {
        var survey = BrokerSnapshot(source: "", broker: Fixture.rabbitMQ43)
        survey.gaps = ["Consumers were not checked."]
        let results = AuditResults(AuditReport(survey))
        #expect(results.headline.hasPrefix("no grade, see remarks") && results.page.items.count == 1)
    }

    @Test("the worst finding comes first, with its path, below the broker's grade")
    func order() throws {
        let state = try console(.audit)
        #expect(state.list.rows.map(\.ref.name) == ["mail", "invoices", "payments"])
        let text = state.render().text
        #expect(text.contains("grade F: 1 critical, 1 warning, 0 notes"))
        #expect(text.contains("the default exchange ─→ × queue mail ─→ no consumer"))
    }

    @Test("a change that only a client can make is no key, and the key says what to do")
    func noKey() throws {
        var state = try console(.audit)
        #expect(state.press(["r"]) == [] && state.dialog == nil)
        #expect(state.status?.text.hasPrefix("fix: the console cannot fix this. Recreate it as durable") == true)
    }

    @Test("a read-only console fixes nothing and drills only a throw-away cluster")
    func readOnly() throws {
        var audit = try console(.audit, isReadOnly: true)
        var drills = try console(.drills, isReadOnly: true)
        _ = audit.press(["j", "r"]) + drills.press(["H"])
        #expect(audit.dialog == nil && drills.dialog == nil)
        #expect(drills.press(["D"]) == [.perform(.runDrills([.transactions], isHere: false))])
    }

    @Test("one drill runs at a time, shows in every panel, and stops by key")
    func running() throws {
        var state = try console(.drills)
        _ = state.press(["D"])
        #expect(state.press(["j", "D"]) == [])
        _ = state.press(["2"])
        #expect(state.render().text.contains("drill transactions runs on a throw-away cluster"))
        #expect(state.press(["S"]).contains(.stop(.drill)))
    }

    @Test("the status message and the row of a finished drill give its verdict")
    func finished() throws {
        let state = try Fixture.drilled(Size(columns: 80, rows: 24))
        #expect(state.status?.text == "drill transactions: fails as documented" && state.drills.running == nil)
        #expect(state.list.cells(2).first == "fails as documented")
    }

    @Test("of 10,000 findings of one rule the panel lists the first, and counts all")
    func many() {
        var survey = BrokerSnapshot(source: "", broker: Fixture.rabbitMQ43)
        survey.queues = (0..<10_000).map { number in
            var queue = QueueInfo(vhost: "/", name: "q\(number)")
            queue.durable = false
            return queue
        }
        let page = AuditResults(AuditReport(survey)).page
        #expect(page.items.count == AuditResults.maxOfAKind && page.totalCount == 10_000)
    }
}

@Test("the audit's critical risks are counted in the border of Needs attention, which follows the newest audit")
func auditLine() throws {
    func console(overview: Int?, panelAt: Duration?) throws -> ConsoleState {
        let monitor = Fixture.monitor { monitor in
            if let overview { monitor[AuditResults.risks] = Sample(value: overview, sampledAt: .seconds(50)) }
            if let panelAt { monitor[AuditResults.list] = Sample(value: Fixture.audit, sampledAt: panelAt) }
        }
        return try Fixture.console(columns: 120, rows: 40, monitor: monitor, panel: .overview)
    }
    func line(_ state: ConsoleState) -> String? { state.lines.first { $0.contains(" in :audit") } }
    let risky = try console(overview: 3, panelAt: nil)
    #expect(line(risky)?.contains(/3 (critical risks of losing messages|risks) in :audit ─╯/) == true)
    #expect(try line(console(overview: 0, panelAt: .seconds(40))) == nil)
    #expect(try line(console(overview: 0, panelAt: .seconds(55))) != nil)
    // A large broker is audited only in the panel.
    #expect(try line(console(overview: nil, panelAt: .seconds(40))) != nil)
}
