import WarrenAudit
import WarrenBasics
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit

/// An audit, and the rows that the panel lists for it.
struct AuditResults: Sendable {
    /// A row of the Audit panel.
    struct Item: Sendable {
        enum Content: Sendable {
            case finding(Finding)
            /// A queue without a finding.
            case safe(QueueID)
            /// Something that the audit could not know.
            case remark(String, number: Int)
        }

        let content: Content
        /// The grade of the row's queue; nil if the row is not about a queue.
        var grade: Grade?

        var finding: Finding? { if case .finding(let finding) = content { finding } else { nil } }

        package var ref: ObjectRef {
            switch content {
            case .finding(let finding): ObjectRef(.audit, finding.subject.id, noun: finding.rule.rawValue)
            case .safe(let queue): ObjectRef(.audit, queue, noun: "queue")
            case .remark(_, let number): ObjectRef(.audit, ObjectID(vhost: "", name: "\(number)"), noun: "remark")
            }
        }
    }

    /// The panel lists at most this many findings of each rule, and this many safe queues. The list must stay small
    /// because its rows are rebuilt every second.
    static let maxOfAKind = 200

    /// The full audit. It reads every queue and binding, which takes RabbitMQ seconds for 10,000 queues. The monitor
    /// polls less often when a request is that slow.
    static let list = PolledList<AuditResults>(
        "audit", rowCount: { $0.page.itemCount },
        fetch: { endpoint, vhost throws(EndpointError) in
            AuditResults(AuditReport(try await BrokerSnapshot.read(endpoint, vhost: vhost)))
        })

    /// The number of critical findings, for the overview.
    static let risks = PolledList<Int>(
        "audit risks", minInterval: .seconds(30), settledInterval: .seconds(300), needsSmallBroker: true,
        fetch: { endpoint, vhost throws(EndpointError) in
            AuditReport(try await BrokerSnapshot.read(endpoint, vhost: vhost)).criticalCount
        })

    let report: AuditReport
    let page: Page<Item>
    /// The broker's grade and the numbers of findings.
    let headline: String
    /// "grade B", or "no grade".
    let grade: String

    /// Lists the findings, then the remarks, then the safe queues. The page's totals also count the rows that
    /// ``maxOfAKind`` leaves out.
    init(_ report: AuditReport) {
        self.report = report
        var rowsPerRule: [Rule: Int] = [:]
        var items: [Item] = []
        for finding in report.findings where rowsPerRule[finding.rule, default: 0] < Self.maxOfAKind {
            rowsPerRule[finding.rule, default: 0] += 1
            let grade = finding.subject.kind == .queue ? report.grades[finding.subject.id] : nil
            items.append(Item(content: .finding(finding), grade: grade))
        }
        let safeQueues = report.grades.filter { $0.value == .a }.keys.sorted()
        items += report.remarks.enumerated().map { Item(content: .remark($1, number: $0 + 1)) }
        items += safeQueues.prefix(Self.maxOfAKind).map { Item(content: .safe($0), grade: .a) }
        let total = report.findings.count + report.remarks.count + safeQueues.count
        page = Page(items: items, page: 1, pageSize: items.count, filteredCount: total, totalCount: total)
        grade = report.grade.map { "grade \($0.rawValue)" } ?? "no grade"
        headline = "\(grade)\(report.grade == nil ? ", see remarks" : ""): \(report.counts)"
    }
}

extension AuditResults.Item: Encodable {
    package func encode(to encoder: any Encoder) throws {
        let json = finding?.json ?? .string(ref.name)
        try json.encode(to: encoder)
    }
}

extension PanelContext {
    func auditItem(_ ref: ObjectRef?) -> AuditResults.Item? {
        monitor[AuditResults.list].value?.page.items.first { $0.ref == ref }
    }
}

extension AuditReport {
    fileprivate var criticalCount: Int { findings.count { $0.severity == .critical } }
}

extension MonitorState {
    /// The number of critical findings in the newest audit, whether the overview or the Audit panel ran it, and when
    /// that audit was read. Nil if there has been no audit.
    var criticalRisks: (count: Int, sampledAt: Duration)? {
        let overviewAudit = self[AuditResults.risks]
        let panelAudit = self[AuditResults.list]
        let audits: [(count: Int, sampledAt: Duration)?] = [
            both(overviewAudit.value, overviewAudit.sampledAt),
            both(panelAudit.value?.report.criticalCount, panelAudit.sampledAt),
        ]
        return audits.compactMap { $0 }.max { $0.sampledAt < $1.sampledAt }
    }
}
