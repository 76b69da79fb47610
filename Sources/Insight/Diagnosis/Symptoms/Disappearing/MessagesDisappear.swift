import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The balance shows that messages are lost, and nothing proves why. This is only a warning, because a client that the
/// broker does not count may be taking them.
struct MessagesDisappear: ProblemRule {
    static let kind = Problem.Kind.messagesDisappear
    static let layer = Layer.symptom(.disappearing)

    let loss: QueueLoss
    /// The settings of the group's queues that can drop messages, such as "the length limit of orders".
    let suspects: [String]

    static func find(in facts: Facts) -> [Detection] {
        let ofQueues = facts.balances.losses.filter { isLeftToThisRule($0, facts) }.map { loss in
            let suspects = loss.members.compactMap(facts.queue).flatMap(\.droppingSettings)
            return loss.detection(Self(loss: loss, suspects: suspects), loss.isDeliberate ? .info : .warning)
        }
        return ofQueues + [UnplacedDrops.detection(facts)].compactMap { $0 }
    }

    private static func isLeftToThisRule(_ loss: QueueLoss, _ facts: Facts) -> Bool {
        switch loss.reason {
        case .unknown: true
        case .refused, .overflowed: false
        case .expired, .rejected, .givenUp, .notDeadLettered: !facts.findsCauses
        }
    }

    var size: Double { loss.perSecond }

    var summary: String {
        loss.pastSummary ?? "\(loss.perSecond.messagesPerSecond) disappear without an ack; the cause is unknown"
    }

    var figure: String { loss.pastFigure ?? "\(loss.perSecond.briefRate) without an ack" }

    var evidence: [String] {
        guard !suspects.isEmpty else {
            return loss.evidence + ["They may have an expiration of their own, or be purged again and again."]
        }
        return loss.evidence + [
            "They may have been dropped by \(suspects.joined(separator: " or ")).",
            "They may also have an expiration of their own, or be purged again and again.",
        ]
    }

    var remedies: [Remedy] {
        let checkClients = Remedy(
            "Check whether its publishers set an expiration, and which other clients use the queue.")
        return [loss.fate.remedy, checkClients].compactMap { $0 }
    }
}

extension QueueFacts {
    fileprivate var droppingSettings: [String] {
        let isLimitFatal = rules.refusesWhenFull || (rules.limitsLength && deadLetterFate.isLost)
        let isTTLFatal = rules.messageTTL != nil && deadLetterFate.isLost
        return [isLimitFatal ? "the length limit of \(id.name)" : nil, isTTLFatal ? "the TTL of \(id.name)" : nil]
            .compactMap { $0 }
    }
}
