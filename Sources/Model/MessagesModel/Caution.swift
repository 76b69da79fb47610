package import WarrenManagementModel
package import WarrenTopology

/// A warning of a plan: something that may be delayed, changed or duplicated. Two plans are compared by its ``kind``,
/// so a count that has changed in its sentence is no new warning.
package struct Caution: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        // A move.
        case hazardWhileHeld(Hazard, isLoss: Bool), hazardAtTarget(Hazard, queues: Set<ExactName>)
        case otherProtocol(OtherProtocol)
        case delayedReturn, consumerTimeout
        case otherPublishers(Set<ExactName>), noRoom, missingFields
        case messagesStay(StayReason)
        case deadLettersDropped, deadLettersRedirected

        // A file.
        case linesSkipped, restoredBefore, safetyCopy, onlyCopy

        // A conversion.
        case clientsConnected, duplicates, declarationsDiffer, priorities, headersCounted, overflowNotDeadLettered
        case deliveryLimit(Int, isDeadLettered: Bool), expiry(Int)
        case momentWithoutQueue(deadLetterSources: [String])

        /// An edit gives a shared policy a key that these types of queue lack.
        case policyStopsApplying(to: [QueueType])

        /// Another client has changed these settings of a form's object, or has deleted it (nil).
        case changedByOthers([String: JSONValue]?)
    }

    package let kind: Kind
    package let sentence: String

    package init(_ kind: Kind, _ sentence: String) {
        self.kind = kind
        self.sentence = sentence
    }
}

extension [Caution] {
    package var sentences: [String] { map(\.sentence) }

    mutating func add(_ kind: Caution.Kind, _ sentence: String) { append(Caution(kind, sentence)) }
}
