package import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel

/// What an order may do beyond its verb, given the harms of its plan and what the user has accepted of them.
package struct Permit: Sendable {
    /// The accepted harms that the order would otherwise avoid.
    package private(set) var risks: Set<AcceptedRisk.Kind> = []
    /// The parts that it must leave out.
    private(set) var omittedParts: Set<Harm.Part> = []
    /// A harm that keeps it from being carried out at all.
    private(set) var obstacle: Harm?

    /// Permits nothing but the verb.
    package init() {}

    /// `step` is the order if it is one of a group, whose plan also has the harms of the others.
    init(_ harms: [Harm], _ acceptance: Acceptance, step: ChangeOrder?, among steps: [ChangeOrder]) {
        for harm in harms {
            if let step, !harm.concerns(step, among: steps) { continue }
            if acceptance.covers(harm) {
                risks.insert(harm.risk)
            } else if let part = harm.part, step == nil {
                omittedParts.insert(part)
            } else if harm.alternative == .refusal {
                obstacle = obstacle ?? harm
            }
        }
    }
}

extension Harm {
    /// A harm that cannot be traced to one step of a group concerns them all.
    fileprivate func concerns(_ step: ChangeOrder, among steps: [ChangeOrder]) -> Bool {
        if let part { return part == step.asPart.id }
        func isNamed(_ order: ChangeOrder) -> Bool { names.contains(name: order.target.name) }
        return isNamed(step) || !steps.contains(where: isNamed)
    }
}

extension ChangeOrder {
    /// Something that a change can do without, such as one item of an import.
    struct Part: Sendable {
        let id: Harm.Part
        let operations: [BrokerOperation]
    }

    /// The order as a step of a group. The plans of its moves name their own harms.
    var asPart: Part {
        let declarations = operations.filter { operation in
            switch operation {
            case .move, .convertQueue: false
            default: true
            }
        }
        return Part(id: Harm.Part(vhost: target.vhost, title: title), operations: declarations)
    }

    /// The harm that keeps all of this order from being carried out; nil if there is none.
    package func obstacle(in radius: BlastRadius, accepting acceptance: Acceptance) -> Harm? {
        isGroup ? nil : Permit(radius.harms, acceptance, step: nil, among: []).obstacle
    }
}
