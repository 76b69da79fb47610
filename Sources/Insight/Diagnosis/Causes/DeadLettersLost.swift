import WarrenBasics
import WarrenManagementModel

/// Messages that consumers reject, or that reach the delivery limit, end up in no queue.
struct DeadLettersLost: ProblemRule {
    static let kind = Problem.Kind.deadLettersLost
    static let layer = Layer.cause
    static let needs: [Source] = [.queues, .bindings]
    static let explains: Set<Problem.Kind> = [.messagesDisappear]

    let rejected: RejectedMessages

    static func find(in facts: Facts) -> [Detection] {
        facts.queues.compactMap { queue in
            guard let rejected = queue.disappearingSymptom?.rejected else { return nil }
            // A few rejections in an otherwise healthy queue without a dead-letter exchange are probably deliberate,
            // so they are reported only for information.
            return Self(rejected: rejected).detection(
                rejected.isDeliberate ? .info : .critical, queue.object,
                with: rejected.fate.objects(in: queue.id.vhost),
                lasted: rejected.seconds, chart: (.losses, queue.history.map(\.discarded)))
        }
    }

    var size: Double { rejected.perSecond }

    var summary: String {
        let rate = rejected.perSecond.messagesPerSecond
        if let framework = rejected.framework {
            return "\(rate) are lost after their last retry: \(framework) keeps no copy"
        }
        let cause =
            rejected.deliveryLimit.map { "reach the delivery limit of \($0) and are dropped" }
            ?? "are rejected and lost"
        return "\(rate) \(cause): \(rejected.fate.clause)"
    }

    var evidence: [String] {
        [
            "Deliveries average \(rejected.deliveriesPerSecond.perSecond); of these, \(rejected.perSecond.perSecond) leave the queue without being acknowledged."
        ]
    }

    var remedies: [Remedy] {
        // With a task framework, do not suggest a dead-letter exchange. It would also receive the original of each
        // message that the framework retries, so that task would run twice.
        let frameworkRemedy = rejected.framework.map {
            Remedy("Give \($0) a queue for failed messages (a failure transport).")
        }
        let keepMessages = frameworkRemedy ?? rejected.fate.remedy
        return [keepMessages, Remedy("Check the consumer's log for the cause.")].compactMap { $0 }
    }
}
