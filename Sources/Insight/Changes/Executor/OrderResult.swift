package import WarrenMessagesModel

package enum OrderResult: Hashable, Sendable {
    /// The broker accepted it.
    case accepted
    /// This number of messages was removed.
    case removed(Int)
    /// A queue was purged through an API that returns no count. The value is the count from just before, if known.
    case purgedAbout(Int?)
    /// The broker was already as the change asks, so nothing was sent.
    case unchanged
    /// A queue was declared with these arguments, which every application that declares it must repeat.
    case declared(arguments: String)
    /// A message was published. `routed` is whether it reached any queue.
    case published(routed: Bool)
    /// Messages were published with confirms.
    case confirmed(PublishTally)
    /// Definitions were compared, perhaps after an import.
    case compared(DefinitionsComparison)
    /// This many messages were read and then requeued.
    case returned(Int, atRisk: MessagesAtRisk? = nil, ReturnOutcome = ReturnOutcome())
    /// Messages were moved or copied.
    case moved(MoveTally, by: MoveOrder)
    /// A conversion to a quorum queue has finished, was rolled back, or has stopped halfway.
    case converted(ConversionResult)

    /// The messages that the broker could have dropped during the change, and that are not known to have survived.
    package var atRisk: [MessagesAtRisk] {
        switch self {
        case .returned(_, let atRisk, _): atRisk.map { [$0] } ?? []
        case .moved(let tally, _): tally.atRisk
        case .converted(let conversion): conversion.atRisk
        case .accepted, .removed, .purgedAbout, .unchanged, .declared, .published, .confirmed, .compared: []
        }
    }
}
