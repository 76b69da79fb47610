package import WarrenBasics
import WarrenPattern

/// A consequence of a change that its verb does not name: it loses or duplicates existing messages, takes their route
/// away, closes connections or reaches another broker. It happens only if the user accepts it by its name.
package struct Harm: Hashable, Sendable {
    /// What Warren does instead, unless the harm is accepted.
    package enum Alternative: Sendable {
        /// It refuses the change, or the ``Harm/part`` that causes the harm.
        case refusal
        /// It makes the change, but leaves out the messages that would be harmed.
        case omission
        /// It takes a safe way, and probably does all that was asked.
        case precaution
    }

    /// A step of a group or an item of an import, which can be left out by itself.
    package struct Part: Hashable, Sendable {
        package let vhost: String
        /// Such as "policy cap".
        package let title: String

        package init(vhost: String, title: String) {
            self.vhost = vhost
            self.title = title
        }
    }

    /// What stays the same when the counts of a harm change.
    package struct ID: Hashable, Sendable {
        let risk: AcceptedRisk.Kind
        let names: [String]
        let part: Part?
    }

    package let risk: AcceptedRisk.Kind
    /// The queues that it concerns; for closed connections their user, and for another broker the shovel or upstream.
    package let names: [String]
    package let sentence: String
    /// The ``sentence`` in short.
    package let headline: String
    package let alternative: Alternative
    package var part: Part?
    /// The `--allow-…` option that accepts it, if the command has one.
    package var flag: String?

    package init(
        _ risk: AcceptedRisk.Kind, to names: [String], _ sentence: String, headline: String? = nil,
        else alternative: Alternative = .refusal
    ) {
        self.risk = risk
        self.names = names.sorted()
        self.sentence = sentence
        self.headline = headline ?? sentence
        self.alternative = alternative
    }

    package var id: ID { ID(risk: risk, names: names, part: part) }

    /// The option with which a command accepts it.
    package var option: String { flag ?? risk.option(for: names) }
}

extension AcceptedRisk.Kind {
    /// More names than this would make the options too long to read.
    private static let maxNamesInOptions = 5

    /// The options that accept this risk: one for each name, unless they are many or need quotes.
    package func option(for names: [String]) -> String {
        let arePlain = names.allSatisfy { $0.wholeMatch(of: /[A-Za-z0-9._:@-]+/) != nil }
        guard arePlain, (1...Self.maxNamesInOptions).contains(names.count) else { return "--accept " + rawValue }
        return names.map { "--accept \(rawValue)=\($0)" }.joined(separator: " ")
    }
}

/// The harms that the user has accepted: by options on the command line, or by ticking them in a dialog.
package struct Acceptance: Hashable, Sendable {
    private let risks: [AcceptedRisk]
    private var ticked: Set<Harm.ID> = []

    package init(_ risks: [AcceptedRisk] = []) { self.risks = risks }

    package func covers(_ harm: Harm) -> Bool {
        if ticked.contains(harm.id) { return true }
        return !harm.names.isEmpty && harm.names.allSatisfy { acceptedRisks(for: $0).contains(harm.risk) }
    }

    /// The risks that the options accept for an object of this name.
    package func acceptedRisks(for name: String) -> Set<AcceptedRisk.Kind> {
        Set(risks.filter { Glob($0.pattern).matches(name) }.map(\.kind))
    }

    package mutating func toggle(_ harm: Harm) { ticked.formSymmetricDifference([harm.id]) }
}
