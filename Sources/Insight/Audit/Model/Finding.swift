package import WarrenManagementModel

/// One path on which messages can be lost.
package struct Finding: Hashable, Sendable {
    package let rule: Rule
    /// How likely the loss is.
    package let severity: Severity
    /// The path that the messages take. They are lost at the finding's ``subject``, or at a later step.
    package let path: Path
    /// The object that has the weakness. With the rule it identifies the finding.
    package let subject: Subject
    /// What is lost and when, in one sentence.
    package let loss: String
    /// How to prevent the loss, in words.
    package let remedy: String
    /// The remedy as requests to the broker. Empty if the remedy is a change in a client, or if the broker has no
    /// request for it.
    package var changes: [FixStep] = []
    /// Another fix, which the user may choose instead of ``changes``.
    package var alternative: Alternative?
    /// The queues whose grade in the audit report is lowered by this finding.
    package var queues: [QueueID] = []

    package struct Alternative: Hashable, Sendable {
        /// The text of the switch that chooses it.
        package let label: String
        package let changes: [FixStep]
    }

    /// Identifies a finding from one audit to the next.
    struct Key: Hashable {
        let rule: Rule
        let subject: Subject
    }

    var key: Key { Key(rule: rule, subject: subject) }

    /// An object of the broker.
    package struct Subject: Hashable, Sendable {
        package let kind: Path.Kind
        /// Its vhost and name. A node has no vhost.
        package let id: ObjectID

        /// The kind and the name of the object, such as "queue orders".
        package var title: String { kind.title(id.name) }
    }
}

/// The path of messages through the broker, from a publisher or an exchange to a consumer or to their loss.
package struct Path: Hashable, Sendable {
    package enum Kind: String, Sendable {
        case publisher, exchange, queue, consumer, node, shovel, upstream
        /// A step that is free text instead of a named object, such as "2 consumers" or "no queue".
        case end

        func title(_ name: String) -> String {
            switch self {
            case .end: name
            case .exchange where name.isEmpty: "the default exchange"
            default: "\(rawValue) \(name)"
            }
        }
    }

    /// One object on the path.
    package struct Step: Hashable, Sendable {
        package let kind: Kind
        package let name: String
        /// How messages get here from the previous step, such as by a routing key; may be empty.
        package var via = ""
        /// Whether the messages are lost here.
        package var isWeak = false

        /// The kind and the name of the step, such as "queue orders".
        package var title: String { kind.title(name) }

        init(_ kind: Kind, _ name: String, via: String = "", isWeak: Bool = false) {
            self.kind = kind
            self.name = name
            self.via = via
            self.isWeak = isWeak
        }
    }

    /// The symbol that ``drawing`` puts before the step at which messages are lost.
    package static let mark = "×"

    /// The steps, in the order in which messages pass through them.
    package let steps: [Step]

    init(_ steps: [Step]) { self.steps = steps }

    /// The path in one line: `exchange orders ─(*.eu)→ × queue orders.eu ─→ 2 consumers`.
    package var drawing: String {
        var line = ""
        for step in steps {
            if !line.isEmpty { line += step.via.isEmpty ? " ─→ " : " ─(\(step.via))→ " }
            line += step.isWeak ? "\(Self.mark) \(step.title)" : step.title
        }
        return line
    }
}
