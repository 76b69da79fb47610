import WarrenBasics
import WarrenDrillModel
package import WarrenManagementModel

/// The report for programs.
extension AuditReport {
    package var json: JSONValue {
        let queueGrades = grades.sorted { $0.key < $1.key }.map { queue, grade -> JSONValue in
            ["vhost": .string(queue.vhost), "name": .string(queue.name), "grade": .string(grade.rawValue)]
        }
        return [
            "source": .string(source), "product": .string(product), "grade": gradeJSON,
            "findings": .array(findings.map(\.json)), "ignored": .integer(ignored),
            "remarks": .array(remarks.map(JSONValue.string)),
            "queues": .array(queueGrades),
        ]
    }

    /// The findings in SARIF 2.1.0, for the code scanning of CI systems. `version` is Warren's version, and `uri`
    /// identifies the audited file or broker.
    package func sarif(version: String, uri: String) -> JSONValue {
        let rules = Rule.allCases.map { rule -> JSONValue in
            [
                "id": .string(rule.rawValue), "shortDescription": ["text": .string(rule.summary)],
                "help": ["text": .string("See it happen: warren drill run \(rule.drill.rawValue)")],
            ]
        }
        let notifications = remarks.map { remark -> JSONValue in ["level": "note", "message": Self.message(remark)] }
        let run: JSONValue = [
            "tool": ["driver": ["name": "warren audit", "version": .string(version), "rules": .array(rules)]],
            "invocations": [["executionSuccessful": true, "toolExecutionNotifications": .array(notifications)]],
            "results": .array(findings.map { Self.sarifResult($0, uri: uri) }),
            "properties": ["grade": gradeJSON],
        ]
        return ["$schema": "https://json.schemastore.org/sarif-2.1.0.json", "version": "2.1.0", "runs": [run]]
    }

    private var gradeJSON: JSONValue { grade.map { .string($0.rawValue) } ?? .null }

    private static func sarifResult(_ finding: Finding, uri: String) -> JSONValue {
        let subject = finding.subject
        let name = subject.title + (subject.id.vhost.isEmpty ? "" : " in vhost \(subject.id.vhost)")
        let location: [String: JSONValue] = [
            "logicalLocations": [
                ["name": .string(subject.id.name), "fullyQualifiedName": .string(name), "kind": "resource"]
            ], "physicalLocation": ["artifactLocation": ["uri": .string(uri)]],
        ]
        return [
            "ruleId": .string(finding.rule.rawValue),
            "level": .string(finding.severity == .critical ? "error" : finding.severity.rawValue),
            "message": message("\(name): \(finding.loss) \(finding.remedy) Path: \(finding.path.drawing)"),
            "locations": [.object(location)],
            "partialFingerprints": ["subject/v1": .string("\(finding.rule.rawValue) \(name)")],
        ]
    }

    /// A SARIF message with this text. Braces and square brackets are escaped, because they would denote placeholders
    /// and links (SARIF 2.1.0 §3.11.5, §3.11.6).
    private static func message(_ text: String) -> JSONValue {
        let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "[": "\\[", "]": "\\]", "{": "{{", "}": "}}"]
        return ["text": .string(text.replacingScalars { escapes[$0] })]
    }
}

extension Finding {
    package var json: JSONValue {
        let steps = path.steps.map { step -> JSONValue in
            [
                "kind": .string(step.kind.rawValue), "name": .string(step.name), "via": .string(step.via),
                "weak": .bool(step.isWeak),
            ]
        }
        return [
            "rule": .string(rule.rawValue), "severity": .string(severity.rawValue),
            "kind": .string(subject.kind.rawValue), "vhost": .string(subject.id.vhost),
            "name": .string(subject.id.name),
            "path": .array(steps), "drawing": .string(path.drawing), "loss": .string(loss), "change": .string(remedy),
            "drill": .string(rule.drill.rawValue),
        ]
    }
}
