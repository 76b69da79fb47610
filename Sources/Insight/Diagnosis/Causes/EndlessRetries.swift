import WarrenBasics
import WarrenManagementModel

/// Messages fail and are retried without end. Between attempts they wait in a retry queue, or in the quorum queue
/// itself if it uses delayed retry.
struct EndlessRetries: ProblemRule {
    static let kind = Problem.Kind.endlessRetries
    static let layer = Layer.cause
    static let explains: Set<Problem.Kind> = [.workRepeats, .workWaits, .slowConsumers, .queueFull]

    let retries: Retries

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let retries = queue.repeatingSymptom?.retries else { return nil }
            return Self(retries: retries).detection(
                .warning, queue.object, with: retries.retryQueue.map { [$0] } ?? [], lasted: retries.seconds,
                chart: (.ready, retries.waiting))
        }
    }

    var size: Double { retries.failuresPerSecond }

    var summary: String {
        let waiting = retries.count.counting("message")
        guard let queue = retries.retryQueue?.name else {
            return "\(waiting) keep failing their delayed retries, which never succeed"
        }
        return retries.isBounded
            ? "nearly every task fails and is retried: \(waiting) wait in \(queue)"
            : "\(waiting) loop through \(queue) endlessly: retries never succeed"
    }

    var figure: String { "\(retries.count.brief) waiting to retry" }

    var evidence: [String] {
        [
            "On average, \(retries.failuresPerSecond.perSecond) fail, and \(retries.successesPerSecond.perSecond) succeed.",
            "After several rounds, the number of waiting messages has not levelled off or fallen.",
        ]
    }

    var outlook: String? {
        retries.isBounded
            ? "Each task is given up once it has used all its retries."
            : "Nothing counts the attempts, so these messages take more and more of the consumers' time."
    }

    var remedies: [Remedy] {
        if retries.isBounded {
            return [
                Remedy(
                    "Check the workers' logs for the error. Once that is fixed, the waiting tasks succeed at their next attempt."
                )
            ]
        }
        return [
            Remedy(
                retries.retryQueue == nil
                    ? "Make the consumer reject a message after a few attempts: a nack does not count towards the delivery limit."
                    : "Make the consumer give up after a few attempts (see the x-death count), and park the message in another queue."
            )
        ]
    }
}
