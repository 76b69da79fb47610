import WarrenBasics
package import WarrenManagementModel
package import WarrenMessagesModel

/// What a change would affect, read from the broker shortly before the user confirms it.
package struct BlastRadius: Sendable {
    /// The maximum number of messages that a change may destroy without the user having to type the queue's name.
    package static let typedNameLimit = 10_000

    /// How many messages the verb itself destroys; nil if the broker does not provide the number.
    package var lostMessages: Int?
    /// Whether the user must type the object's name, however few messages are lost.
    package var needsTypedName: Bool
    /// Whether the broker supports conditions, such as "only if it is empty", for this object.
    package var allowsOptions: Bool
    /// How to undo the change of each object, where that is possible.
    package var undos: [ObjectID: Undo] = [:]
    /// One line for each object of a group.
    package var objects: [String] = []
    /// The harm to the order's own targets; see ``consequences``.
    var ownConsequences: [Consequence: Consequence.Extent] = [:]
    /// What else happens to the order's own targets, besides what ``describe`` says.
    var ownImpacts: [Impact] = []
    /// The harms that ``effects`` does not know of.
    var ownHarms: [Harm] = []
    /// The harms of ``effects``, each with the part of the change that causes it; nil unless the change has parts.
    var harmsOfParts: [Harm]?
    /// The queues whose messages a purge must take one by one, because the broker's purge could delete others too.
    var selectivelyPurged: Set<QueueID> = []
    /// For a move or a conversion: the sentences that a dialog shows only on request. Nil for any other change.
    package internal(set) var details: [String]?
    /// What the change does to other objects and their messages.
    package var effects: SideEffects
    /// What may be lost, delayed or duplicated, in whole sentences.
    package var cautions: [Caution]
    package var warnings: [String] { cautions.sentences }
    /// Whether the change needs permissions that could not be checked, so that the broker may still refuse it.
    package var arePermissionsUnknown = false
    /// The file to which the change saves messages, and the least that it adds there.
    var copy: (file: QueueCopy, bytes: Int)?
    /// When this information was read, on the monitor's clock.
    package var readAt: Duration
    /// How often the broker updates its statistics. The figures may have been this old already when they were read.
    package var statisticsInterval: Duration
    /// Describes what the change will do, in full sentences. `age` says how old the figures are.
    package let describe: @Sendable (_ age: String) -> [String]

    package init(
        lostMessages: Int? = 0, needsTypedName: Bool = false, allowsOptions: Bool = false,
        effects: SideEffects = SideEffects.empty, cautions: [Caution] = [], readAt: Duration = .zero,
        statisticsInterval: Duration = .zero, describe: @escaping @Sendable (_ age: String) -> [String]
    ) {
        self.lostMessages = lostMessages
        self.needsTypedName = needsTypedName
        self.allowsOptions = allowsOptions
        self.effects = effects
        self.cautions = cautions
        self.readAt = readAt
        self.statisticsInterval = statisticsInterval
        self.describe = describe
    }

    /// Describes what the change will do, including how old the figures may be at `now`.
    package func sentences(at now: Duration) -> [String] {
        let (decision, remarks) = description(at: now)
        return [decision].compactMap { $0 } + harms.map(\.sentenceWithPart) + impacts.map(\.sentence) + remarks
            + (details ?? [])
    }

    /// The sentence that says what the user decides, and the remarks that follow the ``impacts``.
    package func description(at now: Duration) -> (decision: String?, remarks: [String]) {
        let sentences = describe(age(at: now))
        return (sentences.first, Array(sentences.dropFirst()))
    }

    /// The consequences that happen only if the user accepts them by their names.
    package var harms: [Harm] { (harmsOfParts ?? effects.harms) + effects.planHarms + ownHarms }

    /// Every other consequence of the decision.
    package var impacts: [Impact] {
        let risks = warnings.map { Impact(.risk, .now, $0) } + effects.planWarnings.map(Impact.init(warning:))
        return risks + effects.impacts.filter { $0.harm == nil } + ownImpacts
    }

    private func age(at now: Duration) -> String {
        let sinceReading = max(.zero, now - readAt)
        guard statisticsInterval > .zero else { return "checked \(Figures.age(sinceReading)) ago" }
        // An object reports its figures once in each interval, and the broker collects the reports just as often.
        return "statistics up to \(Figures.age(sinceReading + statisticsInterval * 2)) old"
    }

    /// The warnings, followed by the side effects.
    package var sideEffectSentences: [String] { warnings + effects.planWarnings + effects.sentences }

    /// Whether the change has no warnings or harmful side effects, and does not require typing the object's name.
    package var isHarmless: Bool { effects.isHarmless && warnings.isEmpty && ownHarms.isEmpty && !needsTypedName }

    /// Whether the verb destroys many messages; nil if the broker does not provide the number.
    package var losesManyMessages: Bool? { lostMessages.map { $0 > Self.typedNameLimit } }
}

extension BlastRadius {
    /// The plan of a move: what the user decides, and where the messages go.
    init(moving summary: String, _ effects: SideEffects) {
        self.init(effects: effects) { _ in [summary] + effects.planDestinations }
        details = effects.planDetails
    }
}

extension Harm {
    /// The sentence, after the part that causes the harm if there is one.
    package var sentenceWithPart: String { part.map { "\($0.title.capitalizedFirst): \(sentence)" } ?? sentence }
    package var headlineWithPart: String { part.map { "\($0.title.capitalizedFirst): \(headline)" } ?? headline }
}
