import WarrenBasics
import WarrenDrillModel
import WarrenManagementModel

/// The report for people. Names appear as the broker has them, so the caller must replace control characters in each
/// line.
extension AuditReport {
    /// What was audited, such as "definitions.json, read as RabbitMQ 4.3: 12 queues".
    private var headline: String {
        "\(source), \(isLive ? "" : "read as ")\(product): \(queueCount.counting("queue"))"
    }

    private var verdict: String {
        grade.map { "Grade \($0.rawValue): \(counts)." } ?? "No grade, because the audit is incomplete: \(counts)."
    }

    /// A function that formats an object's name, and adds its vhost if the report covers several vhosts.
    private var nameFormatter: (ObjectID) -> String {
        let showsVhosts = hasSeveralVhosts
        return { id in
            guard showsVhosts, !id.vhost.isEmpty else { return id.name }
            return "\(id.name) in \(id.vhost)"
        }
    }

    package var text: [String] {
        let displayName = nameFormatter
        var lines = ["Audit of \(headline)"]
        for finding in findings {
            lines += [
                "",
                "\(finding.severity.rawValue.uppercased())  \(finding.rule.rawValue)  \(displayName(finding.subject.id))",
                "    \(finding.path.drawing)", "    \(finding.loss)", "    Change: \(finding.remedy)",
                "    See it: warren drill run \(finding.rule.drill.rawValue)",
            ]
        }
        if !grades.isEmpty { lines += ["", "Queues"] }
        for (grade, queues) in queuesByGrade {
            lines.append("    \(grade.rawValue)  \(queues.map(displayName).joined(separator: ", "))")
        }
        if !remarks.isEmpty { lines += [""] + remarks }
        return lines + ["", verdict]
    }

    package var markdown: [String] {
        var lines = ["# Audit of \(headline.markdownEscaped)", "", "**\(verdict)**"]
        if !remarks.isEmpty { lines += [""] + remarks.map { "- \($0.markdownEscaped)" } }
        return lines + markdownFindings + markdownGrades
    }

    private var markdownFindings: [String] {
        guard !findings.isEmpty else { return [] }
        let displayName = nameFormatter
        let heads = ["Severity", "Rule", "Object", "Path", "At risk", "Change", "Drill"]
        let rows = findings.map {
            [
                $0.severity.rawValue, $0.rule.rawValue, displayName($0.subject.id), $0.path.drawing, $0.loss, $0.remedy,
                $0.rule.drill.rawValue,
            ].map(\.markdownEscaped)
        }
        return ["", "## Findings", ""] + PlainTable.markdown(heads, rows)
    }

    private var markdownGrades: [String] {
        guard !grades.isEmpty else { return [] }
        let displayName = nameFormatter
        let rows = queuesByGrade.map { grade, queues in
            [grade.rawValue, grade.meaning, queues.map(displayName).joined(separator: ", ")].map(\.markdownEscaped)
        }
        return ["", "## Queues", ""] + PlainTable.markdown(["Grade", "Meaning", "Queues"], rows)
    }

}
