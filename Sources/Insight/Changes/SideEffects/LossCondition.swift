import WarrenManagementModel

/// A condition under which a queue gives up messages. A change is judged by comparing these before and after it,
/// so arguments and policies are treated alike.
package struct LossCondition: Hashable, Comparable, Sendable {
    /// Each case names the unit of the ``threshold``.
    enum Kind: Comparable, Sendable {
        case dropsBeyondMessages, dropsBeyondBytes
        case refusesBeyondMessages, refusesBeyondBytes
        case dropsAfterMilliseconds, deadLettersAfterMilliseconds
        case dropsAfterFailures
        /// This one has no threshold.
        case dropsRejected
        case deletedAfterMilliseconds
        case retainsBytes, retainsMilliseconds
    }

    let kind: Kind
    /// The lower it is, the sooner messages are lost.
    let threshold: Int

    package static func < (left: Self, right: Self) -> Bool {
        (left.kind, left.threshold) < (right.kind, right.threshold)
    }

    /// The conditions of a queue. `keepsDeadLetters` is whether its dead letters reach another queue or wait for one.
    static func all(of rules: QueueRules, keepsDeadLetters: Bool) -> [LossCondition] {
        var thresholds: [Kind: Int] = [:]
        thresholds[.deletedAfterMilliseconds] = rules.expires
        thresholds[keepsDeadLetters ? .deadLettersAfterMilliseconds : .dropsAfterMilliseconds] = rules.messageTTL
        if rules.type == .stream {
            thresholds[.retainsBytes] = rules["max-length-bytes"]?.integerValue
            thresholds[.retainsMilliseconds] = rules["max-age"]?.stringValue.map(milliseconds(inAge:))
        } else if !keepsDeadLetters {
            thresholds[.dropsRejected] = 0
            thresholds[.dropsAfterFailures] = rules.deliveryLimit
        }
        let deadLettersOverflow = !rules.refusesWhenFull || rules.overflow == "reject-publish-dlx"
        if !(deadLettersOverflow && keepsDeadLetters) {
            thresholds[rules.refusesWhenFull ? .refusesBeyondMessages : .dropsBeyondMessages] = rules.maxLength
            thresholds[rules.refusesWhenFull ? .refusesBeyondBytes : .dropsBeyondBytes] = rules.maxBytes
        }
        return thresholds.map(LossCondition.init)
    }

    /// Whether it loses messages even if no client touches them.
    var losesUnreadMessages: Bool {
        ![.dropsRejected, .dropsAfterFailures, .deadLettersAfterMilliseconds].contains(kind)
    }

    /// Whether it can cost the messages that a queue has already, and not only later ones. A length limit is left out,
    /// because its effect on them is counted.
    func concernsBacklog(on broker: BrokerTraits) -> Bool {
        if kind == .dropsAfterMilliseconds { return !broker.has(.expiryIsSetOnArrival) }
        return isRetention || kind == .dropsRejected || kind == .deletedAfterMilliseconds
    }

    /// Whether it is the size or age limit of a stream.
    var isRetention: Bool { [.retainsBytes, .retainsMilliseconds].contains(kind) }

    /// Whether a queue with this condition already gives up every message that `other` would cost.
    func covers(_ other: LossCondition) -> Bool {
        let isWorseFate = kind == .dropsAfterMilliseconds && other.kind == .deadLettersAfterMilliseconds
        guard kind == other.kind || isWorseFate else { return false }
        return threshold <= other.threshold
    }

    /// Parses an age such as "7D" (RabbitMQ, "Streams": data retention). An invalid one counts as the shortest.
    private static func milliseconds(inAge text: String) -> Int {
        let day = 86_400
        let secondsByUnit: [Character: Int] = ["s": 1, "m": 60, "h": 3_600, "D": day, "M": 30 * day, "Y": 365 * day]
        guard let seconds = text.last.flatMap({ secondsByUnit[$0] }), let count = Int(text.dropLast()) else { return 0 }
        let (milliseconds, isTooLarge) = count.multipliedReportingOverflow(by: seconds * 1_000)
        return isTooLarge ? .max : milliseconds
    }

    /// Whether the messages are gone, rather than refused or dead-lettered.
    var destroysMessages: Bool {
        ![.refusesBeyondMessages, .refusesBeyondBytes, .deadLettersAfterMilliseconds].contains(kind)
    }

    /// The threshold of a limit on the length or the size, with its unit.
    private var amount: String {
        threshold.counting([.dropsBeyondMessages, .refusesBeyondMessages].contains(kind) ? "message" : "byte")
    }

    func headline(about names: [String]) -> String {
        let queues = names.namedOrCounted(as: isRetention ? "stream" : "queue")
        return switch kind {
        case .dropsBeyondMessages, .dropsBeyondBytes: "Beyond \(amount), old messages are dropped from \(queues)."
        case .refusesBeyondMessages, .refusesBeyondBytes:
            "Beyond \(amount), \(queues) will refuse publishes, which may be lost."
        case .dropsRejected: "Rejected messages are dropped from \(queues)."
        case .deletedAfterMilliseconds:
            "After \(threshold.asDuration) without use, \(queues) will be deleted with all messages."
        case .dropsAfterMilliseconds, .deadLettersAfterMilliseconds, .dropsAfterFailures, .retainsBytes,
            .retainsMilliseconds:
            sentence(about: queues)
        }
    }

    func sentence(about names: String) -> String {
        switch kind {
        case .dropsBeyondMessages, .dropsBeyondBytes:
            "Messages will be dropped from the head of \(names) beyond a limit of \(amount)."
        case .refusesBeyondMessages, .refusesBeyondBytes:
            "Beyond \(amount), new messages are refused by \(names), and lost unless their publisher handles the nack."
        case .dropsAfterMilliseconds: "Messages expire after \(threshold.asDuration) in \(names)."
        case .deadLettersAfterMilliseconds: "Messages are dead-lettered after \(threshold.asDuration) in \(names)."
        case .dropsAfterFailures:
            "A message whose delivery fails more than \(threshold.counting("time")) is dropped from \(names)."
        case .dropsRejected: "Rejected messages are dropped from \(names), because no queue takes the dead letters."
        case .deletedAfterMilliseconds:
            "Queues are deleted with their messages after \(threshold.asDuration) without use: \(names)."
        case .retainsBytes: "Streams larger than \(amount) discard their oldest segments at once: \(names)."
        case .retainsMilliseconds:
            "Streams discard their oldest segments at once, if these are older than \(threshold.asDuration): \(names)."
        }
    }
}
