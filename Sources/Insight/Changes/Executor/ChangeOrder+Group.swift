import WarrenBasics
import WarrenManagementModel

extension ChangeOrder {
    /// Several orders that are planned and confirmed as one, and then carried out one after another.
    struct Group: Sendable {
        var steps: [ChangeOrder]
        /// What the steps do. Purges and deletions describe themselves.
        let summary: [String]
        /// One line for each step, if its title is not enough.
        let lines: [String]
    }

    /// The orders of a group; empty for any other order.
    package var steps: [ChangeOrder] { group?.steps ?? [] }
    package var isGroup: Bool { group != nil }

    /// Joins orders of one kind into a group. Pass each of its ``steps`` to the executor once it is confirmed.
    package static func all(_ steps: [ChangeOrder], summary: [String] = [], lines: [String] = []) -> ChangeOrder {
        let first = steps.first?.words ?? Words(verb: "change", inProgress: "Changing", queue: "")
        let words = Words(
            verb: first.verb, inProgress: first.inProgress, noun: steps.count.counting(first.noun),
            title: Figures.some(steps.map(\.words.title), limit: 3), button: first.button)
        let vhosts = steps.map(\.target.vhost).distinctNames
        let kind = steps.first?.kind ?? .other

        // The group needs no permissions of its own. The broker checks each step, and a refusal does not stop the others.
        var order = ChangeOrder(
            words: words, target: ObjectID(vhost: vhosts.count == 1 ? vhosts[0] : "", name: words.title),
            operations: steps.flatMap(\.operations), kind: kind, request: steps,
            readBlastRadius: { source, effects throws(EndpointError) in
                if let removal = QueueRemoval(steps) { return try await removal.readGroup(source, effects) }
                var radius = BlastRadius { _ in summary + (kind == .conversion ? [] : effects.planDetails) }
                if kind == .conversion { radius.details = effects.planDetails }
                radius.objects = lines
                return radius
            },
            perform: { _ throws(EndpointError) in
                throw .notBegun("the change", reason: "a group is carried out step by step")
            },
            usesAMQP: steps.contains(where: \.usesAMQP))
        order.parts = steps.map(\.asPart)
        order.group = Group(steps: steps, summary: summary, lines: lines)
        return order
    }

    /// What is left of a group after its first steps.
    func droppingFirst(_ count: Int) -> ChangeOrder {
        guard let group, count > 0 else { return self }
        var rest = Self.all(
            Array(group.steps.dropFirst(count)), summary: group.summary, lines: Array(group.lines.dropFirst(count)))
        rest.mayAskAboutGrowth = mayAskAboutGrowth
        return rest
    }
}
