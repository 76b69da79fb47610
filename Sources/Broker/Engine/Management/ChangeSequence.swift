internal import WarrenManagementModel

/// Carries out a list of management changes and requests in order, in batches called slices. All steps of a slice begin
/// in the same tick, so that they share one write to the disk. The next slice waits for their answers, and the first
/// failure ends the sequence.
final class ChangeSequence {
    enum Step {
        case change(TopologyChange)
        case request(NodeRequest, vhost: String)
    }

    /// The remaining steps, grouped into stages. A step may depend only on earlier stages, and each stage is finished
    /// before the next begins. This matters in a cluster, which validates all requests of a batch before it has applied
    /// any of them.
    private var stages: ArraySlice<ArraySlice<Step>>
    /// The user who requested the changes, for the log.
    private let user: String?
    /// The id of the control plane's request, which is answered when the sequence ends.
    private let request: UInt64
    /// Identifies the import of definitions. It is nil if this sequence is not an import, and once the nodes have been
    /// told that the import has ended.
    private var importID: ImportID?
    /// When to remind the nodes next that the import is still running.
    private var remindAt = Instant(nanoseconds: 0)
    private var result = NodeAnswer.done

    /// Begins the sequence, and calls `completed` on the loop with `.done` or the first failure. An import is
    /// announced to all nodes, which do not enforce their queues' limits until it ends; see `Node.areLimitsFinal`.
    static func run(
        _ stages: [[Step]], isImport: Bool = false, by user: String? = nil, in node: Node,
        completed: @escaping (NodeAnswer) -> Void
    ) {
        let sequence = ChangeSequence(stages, by: user, request: node.expectAnswer(completed))
        if isImport { sequence.importID = ImportID(node: node.number, request: sequence.request) }
        sequence.proceed(in: node)
    }

    private init(_ stages: [[Step]], by user: String?, request: UInt64) {
        let nonEmptyStages: [ArraySlice<Step>] = stages.filter { !$0.isEmpty }.map { ArraySlice($0) }
        self.stages = ArraySlice(nonEmptyStages)
        self.user = user
        self.request = request
    }

    /// Begins all steps of the next slice, and runs again once they have all been answered. Answers the sequence's own
    /// request when no step is left.
    private func proceed(in node: Node) {
        // A node that is shutting down has already answered the request.
        guard !node.isShuttingDown else { return }
        guard let slice = nextSlice(in: node) else { return node.answerControl(request, result) }
        var pendingAnswerCount = slice.count
        func recordAnswer(_ answer: NodeAnswer) {
            // Keep the first failure, and skip the remaining steps.
            if case (.done, .failed) = (result, answer) {
                result = answer
                stages = []
            }
            pendingAnswerCount -= 1
            guard pendingAnswerCount == 0 else { return }
            // That was the slice's last answer. Proceed in a task, which returns true because one run finishes it.
            node.scheduleTask(
                .control { [self] node in
                    proceed(in: node)
                    return true
                })
            node.wakeUnlessTicking()
        }
        for step in slice {
            begin(step, in: node, completed: recordAnswer)
        }
    }

    /// Submits a step to the node. A successful change of a user or a permission is also logged.
    private func begin(_ step: Step, in node: Node, completed: @escaping (NodeAnswer) -> Void) {
        switch step {
        case .request(let request, let vhost): node.request(request, in: vhost, completed: completed)
        case .change(let change):
            node.change(change) { [user] answer in
                if case .done = answer, let event = change.event(by: user) { node.report(event) }
                completed(answer)
            }
        }
    }

    /// Removes and returns the steps to begin next; nil when the sequence is over. During an import, this inserts steps
    /// that tell all nodes that the import is still running, or has ended.
    private func nextSlice(in node: Node) -> ArraySlice<Step>? {
        guard let stage = stages.first else {
            // The last step of an import tells the nodes that it is over.
            guard let finishedImport = importID.take() else { return nil }
            return [.change(.importing(finishedImport, isOver: true))]
        }
        if let importID, remindAt <= node.now {
            remindAt = node.now.advanced(milliseconds: Limits.importReminderMilliseconds)
            return [.change(.importing(importID, isOver: false))]
        }
        let slice = stage.prefix(node.sliceLimit(Limits.changesPerSlice))
        if slice.count == stage.count {
            stages.removeFirst()
        } else {
            stages[stages.startIndex] = stage.dropFirst(slice.count)
        }
        return slice
    }
}

extension TopologyChange {
    /// The event to log, if this changes a user or a permission.
    fileprivate func event(by user: String?) -> BrokerEvent? {
        let id: Setting.ID
        let isRemoved: Bool
        switch self {
        case .setSetting(let setting):
            id = setting.id
            isRemoved = false
        case .clearSetting(let cleared):
            id = cleared
            isRemoved = true
        default: return nil
        }
        guard [.user, .permission, .topicPermission].contains(id.kind) else { return nil }
        return .accessChanged(id.description, isRemoved: isRemoved, by: user)
    }
}
