import WarrenBasics
package import WarrenChanges
package import WarrenConsoleKit

/// What a change would affect, read from the broker shortly before the user confirms it.
package struct BlastRadius: Sendable {
    /// The maximum number of messages that a change may destroy without the user having to type the queue's name.
    package static let typedNameLimit = 10_000
    /// A change cannot be confirmed with figures older than this, because a queue may have filled up since.
    package static let maxAge: Duration = .seconds(60)

    /// How many messages the change destroys; nil if the broker does not provide the number.
    package var lostMessages: Int?
    /// Whether the user must type the object's name, however few messages are lost.
    package var needsTypedName: Bool
    /// Whether the broker supports conditional ``Mutation/options``, such as "only if it is empty", for this object.
    package var allowsOptions: Bool
    /// How to undo the change; nil if that is not possible.
    package var undo: Undo?
    /// What the change does to other objects and their messages.
    package var effects: SideEffects
    /// What may be lost, delayed or duplicated, in whole sentences.
    package var warnings: [String]
    /// When this information was read, on the monitor's clock.
    package var readAt: Duration
    /// How often the broker updates its statistics. The figures may have been this old already when they were read.
    package var statisticsInterval: Duration
    /// Describes what the change will do, in full sentences. `age` says how old the figures are.
    package let describe: @Sendable (_ age: String) -> [String]

    package init(
        lostMessages: Int? = 0, needsTypedName: Bool = false, allowsOptions: Bool = false, undo: Undo? = nil,
        effects: SideEffects = SideEffects.empty, warnings: [String] = [], readAt: Duration = .zero,
        statisticsInterval: Duration = .zero, describe: @escaping @Sendable (_ age: String) -> [String]
    ) {
        self.lostMessages = lostMessages
        self.needsTypedName = needsTypedName
        self.allowsOptions = allowsOptions
        self.undo = undo
        self.effects = effects
        self.warnings = warnings
        self.readAt = readAt
        self.statisticsInterval = statisticsInterval
        self.describe = describe
    }

    /// Describes what the change will do, including how old the figures are at `now`.
    package func phrases(at now: Duration) -> [Phrase] {
        let age = "\(Figures.age(max(.zero, now - readAt))) old"
        let lag = statisticsInterval > .zero ? ", statistics update every \(Figures.age(statisticsInterval))" : ""
        let mainPhrases = describe(age + lag).map { (text: $0, role: ThemeRole.text) }
        // A short screen drops the last sentences, so the side effects, which the user does not expect, come early.
        return mainPhrases.prefix(1) + warningPhrases + mainPhrases.dropFirst()
    }

    package func sentences(at now: Duration) -> [String] { phrases(at: now).map(\.text) }

    /// The warnings, followed by the side effects. The side effects are coloured as warnings only if they endanger
    /// messages.
    var warningPhrases: [Phrase] {
        let effectRole: ThemeRole = effects.endangersMessages ? .warning : .text
        let allWarnings = warnings + effects.planWarnings
        return allWarnings.map { ($0, .warning) } + effects.sentences.map { ($0, effectRole) }
    }

    /// Whether the change has no warnings or harmful side effects, and does not require typing the object's name.
    package var isHarmless: Bool { effects.isHarmless && warnings.isEmpty && !needsTypedName }

    /// Whether the change and its side effects destroy many messages; nil if the broker does not provide the number.
    package var losesManyMessages: Bool? {
        guard let lostMessages else { return nil }
        let totalLost = [lostMessages, effects.lostMessages].saturatedSum
        return totalLost > Self.typedNameLimit
    }
}
