import WarrenChanges

/// What a change would affect, read from the broker shortly before the user confirms it.
struct BlastRadius: Sendable {
    /// Above this number of messages, the user must type the queue's name.
    static let typedNameLimit = 10_000
    /// Older figures cannot be confirmed: a queue may have filled since.
    static let maxAge: Duration = .seconds(60)

    /// How many messages the change destroys; nil if the broker does not provide the number.
    var lostMessages: Int? = 0
    /// Whether the user must type the object's name, however few messages are lost.
    var needsTypedName = false
    /// Whether the broker accepts the conditions among the ``Mutation/options`` for this object.
    var allowsOptions = false
    /// How to undo the change; nil if that is not possible.
    var undo: Undo?
    /// What the change does to other objects and their messages.
    var effects = SideEffects.empty
    /// What may be lost, delayed or duplicated, in whole sentences.
    var warnings: [String] = []
    /// When it was read, in the monitor's time.
    var readAt: Duration = .zero
    /// How much older the broker's own statistics may be.
    var statisticsInterval: Duration = .zero
    /// What the change will do, in whole sentences. `age` tells how old the figures are.
    let describe: @Sendable (_ age: String) -> [String]

    /// What the change will do, with the age of the figures at a time.
    func phrases(at now: Duration) -> [Phrase] {
        let age = "\(Figures.age(max(.zero, now - readAt))) old"
        let lag = statisticsInterval > .zero ? ", statistics update every \(Figures.age(statisticsInterval))" : ""
        let own = describe(age + lag).map { (text: $0, role: ThemeRole.text) }
        // A low screen cuts the last sentences, and the side effects are what the user does not expect.
        return own.prefix(1) + unexpected + own.dropFirst()
    }

    func sentences(at now: Duration) -> [String] { phrases(at: now).map(\.text) }

    /// The warnings and the side effects.
    var unexpected: [Phrase] { warnings.map { ($0, .warning) } + effects.sentences.map { ($0, .text) } }

    /// Whether the change and its side effects destroy many messages; nil if the broker does not provide the number.
    var losesManyMessages: Bool? {
        lostMessages.map { [$0, effects.lostMessages].saturatedSum > Self.typedNameLimit }
    }
}
