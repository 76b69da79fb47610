public import Management

/// The paths on which a broker can lose messages, and the grades that follow from them.
///
/// ```swift
/// let report = AuditReport(try await Survey.read(endpoint))
/// for finding in report.findings { print(finding.path.drawing, finding.loss) }
/// ```
public struct AuditReport: Sendable {
    /// The broker's address, or the file's path.
    public let source: String
    /// Product and version; for a file those whose defaults were assumed.
    public let product: String
    /// False for a file of definitions.
    public let isLive: Bool
    /// The most severe first, then by rule, vhost and name.
    public let findings: [Finding]
    /// The number of findings that the ignore list has hidden. They lower no grade.
    public let ignored: Int
    /// The grade of the broker.
    public let grade: Grade
    /// The grade of each queue but the exclusive ones.
    public let grades: [QueueID: Grade]
    /// What the audit could not know, and other things that the reader must know, in sentences.
    public let remarks: [String]

    /// Audits a broker.
    public init(_ survey: Survey, ignoring ignores: IgnoreList = IgnoreList()) {
        let auditor = Auditor(survey)
        let all = auditor.findings
        let (kept, unused) = ignores.apply(to: all)
        let ranks = Dictionary(uniqueKeysWithValues: zip(Rule.allCases, 0...))
        // Sorting the findings themselves would copy them many times.
        let keys = kept.map { (severity: $0.severity, rank: ranks[$0.rule] ?? 0, id: $0.subject.id) }
        findings = kept.indices.sorted {
            (keys[$1].severity, keys[$0].rank, keys[$0].id) < (keys[$0].severity, keys[$1].rank, keys[$1].id)
        }.map { kept[$0] }
        (source, product, isLive) = (survey.source, survey.broker.productTitle, survey.isLive)
        ignored = all.count - kept.count
        grade = Grade(findings)
        var byQueue = auditor.queuesByID.mapValues { _ in [Finding]() }
        for finding in findings { for queue in finding.queues { byQueue[queue]?.append(finding) } }
        grades = byQueue.mapValues(Grade.init)
        var remarks = survey.gaps
        if survey.broker.product == .lavinMQ {
            remarks.append("Transient messages and the followers of a LavinMQ were not checked: it does not list them.")
        } else if survey.nodes.count == 1 {
            remarks.append("The broker has one node: the loss of its disk loses every message.")
        }
        self.remarks = remarks + unused.map { "Line \($0) of the ignore file matches no finding." }
    }

    /// How many findings there are of each severity: "1 critical, 2 warnings, 0 notes".
    public var counts: String {
        func count(_ severity: Severity) -> Int { findings.count { $0.severity == severity } }
        return "\(count(.critical).grouped) critical, \(count(.warning).counting("warning")), "
            + count(.note).counting("note") + (ignored > 0 ? ", \(ignored.grouped) ignored" : "")
    }

    /// The queues of each grade that occurs, the worst grade first.
    public var queuesByGrade: [(grade: Grade, queues: [QueueID])] {
        let groups = Dictionary(grouping: grades.keys) { grades[$0] }
        return Grade.allCases.reversed().compactMap { grade in groups[grade].map { (grade, $0.sorted()) } }
    }

    /// Whether names need their vhost to be told apart.
    public var hasSeveralVhosts: Bool {
        Set(grades.keys.map(\.vhost) + findings.map(\.subject.id.vhost)).subtracting([""]).count > 1
    }
}
