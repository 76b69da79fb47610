import ManagementModel
import MessagesModel
import Terminal

/// The confirmation of several changes at once: what they hit together, with the numbers from the list.
struct BulkDialog: Sendable {
    enum Focus: Hashable, Sendable { case cancel, field, confirm }

    let title: String
    /// What the changes do, for the age of the figures as text.
    private let words: @Sendable (_ age: String) -> [String]
    /// When the figures in the words were listed; nil if there are none.
    private let listedAt: Duration?
    let button: String
    let mutations: [Mutation]
    /// The undo that these changes carry out; nil if they are no undo.
    let undo: Undo?
    /// Why the number of queues must be typed; nil if a key is enough.
    let typingReason: String?
    let openedAt: Duration
    /// The request that reads the side effects; nil once they are known, or if the changes have none.
    var ticket: Ticket?
    /// The side effects of all changes together.
    var effects = Result<SideEffects, EndpointError>.success(SideEffects())
    private(set) var focus = Focus.cancel
    private(set) var field = TextField()

    init(
        _ title: String, button: String, mutations: [Mutation], undo: Undo? = nil, typingReason: String? = nil,
        listedAt: Duration? = nil,
        at now: Duration, words: @escaping @Sendable (_ age: String) -> [String]
    ) {
        self.title = title
        self.words = words
        self.listedAt = listedAt
        self.button = button
        self.mutations = mutations
        self.undo = undo
        self.typingReason = typingReason
        openedAt = now
    }

    var takesYes: Bool { typingReason == nil }

    var canConfirm: Bool {
        guard ticket == nil, case .success = effects else { return false }
        return typingReason == nil || field.text == "\(mutations.count)"
    }

    /// What the changes do, in whole sentences.
    func sentences(at now: Duration) -> [String] {
        let own = words(Figures.age(age(at: now)))
        switch effects {
        case .success where ticket != nil: return own + ["Reading what goes with them …"]
        case .success(let effects): return own + effects.sentences
        case .failure(let error): return own + ["What goes with them is not known: \(error.message)"]
        }
    }

    /// The age of the figures; nil if there are none.
    private func age(at now: Duration) -> Duration? { listedAt.map { max(.zero, now - $0) } }

    /// Whether the figures are too old to decide by.
    func isOutdated(at now: Duration) -> Bool { age(at: now).map { $0 > BlastRadius.maxAge } ?? false }

    private var stops: [Focus] { typingReason == nil ? [.cancel, .confirm] : [.cancel, .field, .confirm] }

    /// Handles a key.
    mutating func press(_ key: Key, at now: Duration) -> ConfirmDialog.Outcome {
        switch (key, focus) {
        case (.escape, _), (.control("c"), _): return .cancelled
        case (.enter, _) where now - openedAt < .confirmDelay: return .stays
        case (.enter, .cancel): return .cancelled
        case (.tab, _), (.down, _), (.right, .cancel): move(1)
        case (.backTab, _), (.up, _), (.left, .confirm): move(-1)
        case (.enter, _): return canConfirm ? .confirmed : .stays
        case ("y", _) where takesYes: return now - openedAt >= .confirmDelay && canConfirm ? .confirmed : .stays
        case ("n", _) where takesYes: return .cancelled
        case (_, .field): field.handle(key)
        default: break
        }
        return .stays
    }

    private mutating func move(_ step: Int) {
        let place = stops.firstIndex(of: focus) ?? 0
        focus = stops[(place + step + stops.count) % stops.count]
    }
}

/// Several changes that are sent one after the other.
struct BulkRun: Sendable {
    let verb: String
    let total: Int
    /// The undo that the run carries out; nil if it is no undo.
    let undo: Undo?
    /// The changes not sent yet.
    var waiting: ArraySlice<Mutation>
    /// The change that was sent last. Results of other changes do not belong to this run.
    var sent: Mutation?
    var done = 0
    var removed = 0
    var failed = 0
    var firstError: String?
    /// What became of the messages of a restore.
    private var restored = ""
    /// The number of changes that are not sent because the run was stopped.
    private var dropped = 0
    /// Why it was stopped; nil if the user did it.
    private var stopReason: String?
    /// False if the first step of an undo has failed.
    private var isRestored = true

    init(_ mutations: [Mutation], verb: String, undo: Undo?) {
        self.verb = verb
        self.undo = undo
        total = mutations.count
        waiting = mutations[...]
    }

    /// Records the result of one change.
    mutating func record(_ result: Result<MutationResult, EndpointError>) {
        done += 1
        switch result {
        case .success(.removed(let count)): removed = removed.addingReportingOverflow(count).partialValue
        case .success(.moved(let tally, let order)) where tally.isComplete: restored = ", " + tally.words(order)
        case .success(.moved(let tally, let order)):
            (failed, firstError) = (failed + 1, tally.words(order))
            // The undo is offered again, and goes on where it has stopped.
            isRestored = tally.nextLine == nil
        case .success: break
        case .failure(let error):
            failed += 1
            firstError = firstError ?? error.message
            // Each further change would wait as long, and might be carried out at any later time.
            if error.leavesResultUnknown { stop(because: "the last result is unknown") }
            // The object was not restored. If another object has its name now, the next steps must not change that one.
            if undo != nil, done == 1 || sent?.job != nil {
                isRestored = false
                stop()
            }
        }
    }

    /// The undo, once it has restored its object and all its steps were sent.
    var completedUndo: Undo? { done == total && isRestored ? undo : nil }

    /// Drops the changes that were not sent. The one in flight still ends.
    mutating func stop(because reason: String? = nil) {
        dropped += waiting.count
        waiting = []
        stopReason = reason ?? stopReason
    }

    /// The progress, or at the end the result.
    var status: StatusMessage {
        let gone = removed > 0 ? ", \(Figures.exact(removed)) messages deleted" : restored
        if dropped > 0 {
            let errors = failed > 0 ? "\(failed) failed: \(firstError ?? "")" : nil
            let reasons = [stopReason, errors].compactMap { $0 }
            let end = "\(verb): stopped after \(total - dropped) of \(total)\(gone)"
            return StatusMessage(
                outcome: reasons.isEmpty ? .note : .failed, text: ([end] + reasons).joined(separator: "; "))
        }
        if !waiting.isEmpty || done < total {
            let stop = waiting.isEmpty ? "" : "; esc stops it"
            return StatusMessage(outcome: .pending, text: "\(verb): \(done) of \(total)\(gone)\(stop)")
        }
        guard failed > 0 else {
            return StatusMessage(outcome: .accepted, text: "\(verb): \(total) of \(total) accepted\(gone)")
        }
        return StatusMessage(
            outcome: .failed, text: "\(verb): \(failed) of \(total) failed\(gone): \(firstError ?? "")")
    }
}
