package import WarrenManagementModel

/// The paths on which a broker can lose messages, and the grades that follow from them.
///
/// ```swift
/// let report = AuditReport(try await BrokerSnapshot.read(endpoint))
/// for finding in report.findings { print(finding.path.drawing, finding.loss) }
/// ```
package struct AuditReport: Sendable {
    /// The broker's address, or the file's path.
    package let source: String
    /// The broker's product and version. For a file, this is the version whose defaults were assumed.
    package let product: String
    /// Whether a running broker was audited, rather than a definitions file.
    package let isLive: Bool
    /// The findings, sorted with the most severe first, and then by rule, vhost and name.
    package let findings: [Finding]
    /// The number of findings that the ignore list has hidden. They lower no grade.
    package let ignored: Int
    /// The grade of the broker; nil if the audit left a part of the broker out. The remarks name that part.
    package let grade: Grade?
    /// The number of audited queues: all but the exclusive ones.
    let queueCount: Int
    /// The grade of each audited queue. If the audit could not evaluate a policy, no queue in that policy's vhost has a
    /// grade. Nor has one without findings whose losses could not be counted.
    package let grades: [QueueID: Grade]
    /// Notes for the reader in whole sentences, such as what the audit could not check.
    package let remarks: [String]

    /// Applies every rule to a snapshot, and leaves out the findings that the ignore list names.
    package init(_ snapshot: BrokerSnapshot, ignoring ignoreList: IgnoreList = IgnoreList()) {
        let auditor = Auditor(snapshot)
        let allFindings = auditor.findings
        let (keptFindings, unusedLines) = ignoreList.apply(to: allFindings)
        findings = Self.mostSevereFirst(keptFindings)
        source = snapshot.source
        product = snapshot.broker.productTitle
        isLive = snapshot.isLive
        ignored = allFindings.count - keptFindings.count
        // A policy whose pattern cannot be evaluated may be noticed both while a file is read and during the audit.
        let alreadyLeftOut = Set(snapshot.ignoredPolicies.map(\.policy))
        let ignoredPolicies =
            snapshot.ignoredPolicies + auditor.policies.ignoredPolicies.filter { !alreadyLeftOut.contains($0.policy) }
        var remarks = snapshot.gaps + ignoredPolicies.map { "The policy \($0.policy.name) was left out: \($0.cause)." }
        let isComplete = remarks.isEmpty
        grade = isComplete ? Grade(findings) : nil
        queueCount = auditor.queuesByID.count
        grades = Self.gradeQueues(of: auditor, by: findings, skippingVhosts: Set(ignoredPolicies.map(\.policy.vhost)))
        let uncounted = snapshot.balances.uncountedQueues.count
        if uncounted > 0 { remarks.append("Lost messages were not counted in \(uncounted.counting("queue")).") }
        if let remark = Self.remarkOnSource(of: snapshot) { remarks.append(remark) }
        self.remarks = remarks + unusedLines.map { "Line \($0) of the ignore file matches no finding." }
    }

    /// Grades each audited queue by the findings that name it, except for the queues in `ungradedVhosts`.
    private static func gradeQueues(
        of auditor: Auditor, by findings: [Finding], skippingVhosts ungradedVhosts: Set<String>
    ) -> [QueueID: Grade] {
        var findingsByQueue: [QueueID: [Finding]] = [:]
        for queue in auditor.queuesByID.keys where !ungradedVhosts.contains(queue.vhost) { findingsByQueue[queue] = [] }
        for finding in findings { for queue in finding.queues { findingsByQueue[queue]?.append(finding) } }
        var grades = findingsByQueue.mapValues(Grade.init)
        // It is not known which queue an unroutable message was meant for, so none that may have missed it gets an A.
        let unroutable = findings.filter { $0.rule == .unroutableDropped || $0.rule == .unroutableReturned }
        for queue in auditor.queuesBehindUnroutable(in: Set(unroutable.map(\.subject.id.vhost)))
        where grades[queue] == .a {
            grades[queue] = .b
        }
        for queue in auditor.snapshot.balances.uncountedQueues where grades[queue] == .a { grades[queue] = nil }
        return grades
    }

    /// A caveat for the report if a file, LavinMQ or a single node was audited; nil otherwise.
    private static func remarkOnSource(of snapshot: BrokerSnapshot) -> String? {
        if !snapshot.isLive {
            "A file does not include clients, messages, nodes or objects that clients declare."
        } else if !snapshot.broker.has(.countsPersistentBytes) {
            "Transient messages and followers were not checked: LavinMQ does not report them."
        } else if snapshot.nodes.count == 1 {
            "The broker has one node: if its disk fails, all messages are lost."
        } else {
            nil
        }
    }

    private static func mostSevereFirst(_ findings: [Finding]) -> [Finding] {
        let ranks = Dictionary(uniqueKeysWithValues: zip(Rule.allCases, 0...))
        // Sort indices by small keys, because sorting the findings themselves would copy them many times.
        let keys = findings.map { (severity: $0.severity, rank: ranks[$0.rule] ?? 0, id: $0.subject.id) }
        let sortedIndices = findings.indices.sorted { left, right in
            if keys[left].severity != keys[right].severity { return keys[left].severity > keys[right].severity }
            return (keys[left].rank, keys[left].id) < (keys[right].rank, keys[right].id)
        }
        return sortedIndices.map { findings[$0] }
    }

    /// How many findings there are of each severity: "1 critical, 2 warnings, 0 notes".
    package var counts: String {
        func count(_ severity: Severity) -> Int { findings.count { $0.severity == severity } }
        return "\(count(.critical).grouped) critical, \(count(.warning).counting("warning")), "
            + count(.note).counting("note") + (ignored > 0 ? ", \(ignored.grouped) ignored" : "")
    }

    /// The queues of each grade that occurs, the worst grade first.
    package var queuesByGrade: [(grade: Grade, queues: [QueueID])] {
        let groups = Dictionary(grouping: grades.keys) { grades[$0] }
        return Grade.allCases.reversed().compactMap { grade in
            guard let queues = groups[grade] else { return nil }
            return (grade: grade, queues: queues.sorted())
        }
    }

    /// Whether names need their vhost to be told apart.
    package var hasSeveralVhosts: Bool {
        let vhosts = Set(grades.keys.map(\.vhost) + findings.map(\.subject.id.vhost))
        // The empty name is not a vhost. It is used for objects that have none, such as nodes.
        return vhosts.subtracting([""]).count > 1
    }
}
