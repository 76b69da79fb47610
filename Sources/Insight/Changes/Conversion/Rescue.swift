import Foundation
import WarrenBasics
import WarrenManagementModel
import WarrenMessagesModel

/// Takes the messages of an ``Interception`` to the temporary queue of their conversion.
struct Rescue: Sendable {
    struct Outcome: Sendable {
        var rescued = 0
        /// The messages that the temporary queue did not take.
        var atRisk: [MessagesAtRisk] = []
        var isComplete: Bool
    }

    let interception: any Interception
    /// The order that moves the messages of the intercepted queue to the temporary queue.
    let template: MoveOrder
    let endpoint: Conversion.Endpoint
    let mover: any QueueLocking

    /// Runs to its end even in a cancelled task, because the messages may exist only in this process.
    func run() async -> Outcome { await Task { await rescue() }.value }

    private func rescue() async -> Outcome {
        let (messages, isComplete) = await interception.end()
        var outcome = Outcome(isComplete: isComplete)
        guard !messages.isEmpty else { return outcome }
        outcome.rescued = await copy(messages, to: template.target)
        if outcome.rescued < messages.count {
            let path = await save(messages)
            outcome.atRisk = [MessagesAtRisk(count: messages.count - outcome.rescued, path: path, wereReturned: true)]
        }
        return outcome
    }

    /// Returns the path of a new safety copy of the messages; nil if there is none.
    private func save(_ messages: [ReadMessage]) async -> String? {
        guard let directory = template.safetyCopies else { return nil }
        FileManager.default.createPrivateDirectory(directory)
        let path = "\(directory)/\(template.from.fileName(at: Date()))-safety-late.jsonl"
        let savedCount = await copy(messages, to: .file(path))
        return savedCount == messages.count ? path : nil
    }

    /// Returns the number of messages that the target has confirmed.
    private func copy(_ messages: [ReadMessage], to target: MoveOrder.Target) async -> Int {
        var order = MoveOrder(
            from: template.from, source: .listed(messages), to: target, count: messages.count, keeps: true)
        if order.publishes { order.conversionLeg = .out }
        // The alternative is to lose them.
        order.accepted = Set(AcceptedRisk.Kind.ofChanges)
        let tally = try? await mover.move(order, at: endpoint, report: { _ in })
        return tally?.moved ?? 0
    }
}
