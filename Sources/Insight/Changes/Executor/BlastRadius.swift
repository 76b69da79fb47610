import WarrenBasics
package import WarrenManagementModel

/// What a change would affect, read from the broker shortly before the user confirms it.
package struct BlastRadius: Sendable {
    /// The maximum number of messages that a change may destroy without the user having to type the queue's name.
    package static let typedNameLimit = 10_000

    /// How many messages the change destroys; nil if the broker does not provide the number.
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
    /// What the change does to other objects and their messages.
    package var effects: SideEffects
    /// What may be lost, delayed or duplicated, in whole sentences.
    package var warnings: [String]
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
        effects: SideEffects = SideEffects.empty, warnings: [String] = [], readAt: Duration = .zero,
        statisticsInterval: Duration = .zero, describe: @escaping @Sendable (_ age: String) -> [String]
    ) {
        self.lostMessages = lostMessages
        self.needsTypedName = needsTypedName
        self.allowsOptions = allowsOptions
        self.effects = effects
        self.warnings = warnings
        self.readAt = readAt
        self.statisticsInterval = statisticsInterval
        self.describe = describe
    }

    /// Describes what the change will do, including how old the figures may be at `now`.
    package func sentences(at now: Duration) -> [String] {
        let (decision, remarks) = description(at: now)
        return [decision].compactMap { $0 } + impacts.map(\.sentence) + remarks
    }

    /// The sentence that says what the user decides, and the remarks that follow the ``impacts``.
    package func description(at now: Duration) -> (decision: String?, remarks: [String]) {
        let sentences = describe(age(at: now))
        return (sentences.first, Array(sentences.dropFirst()))
    }

    /// Every consequence of the decision.
    package var impacts: [Impact] {
        let risks = (warnings + effects.planWarnings).map { Impact(.risk, .now, $0) }
        return risks + effects.impacts + ownImpacts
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
    package var isHarmless: Bool { effects.isHarmless && warnings.isEmpty && !needsTypedName }

    /// Whether the change and its side effects destroy many messages; nil if the broker does not provide the number.
    package var losesManyMessages: Bool? {
        guard let lostMessages else { return nil }
        let totalLost = [lostMessages, effects.lostMessages].saturatedSum
        return totalLost > Self.typedNameLimit
    }
}
