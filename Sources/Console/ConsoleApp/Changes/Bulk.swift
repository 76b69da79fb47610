import WarrenManagementModel
import WarrenMessagesModel
import WarrenTerminal

/// The confirmation of several changes at once: what they hit together, with the numbers from the list.
struct BulkDialog: Sendable {
    enum Focus: Hashable, Sendable { case cancel, field, confirm, option }

    /// The changes with their words.
    struct Variant: Sendable {
        let mutations: [Mutation]
        /// Why the number of queues must be typed; nil if a key is enough.
        var typingReason: String?
        /// Reads the side effects and warnings of all changes together; nil if they have none.
        var read: (@Sendable (any Inspecting) async throws(EndpointError) -> BlastRadius)?
        /// What the changes do, for the age of the figures as text.
        let words: @Sendable (_ age: String) -> [String]
    }

    let title: String
    let button: String
    private(set) var variant: Variant
    /// What the switch "keep a copy" changes to; nil if there is no such switch.
    private(set) var alternative: Variant?
    private(set) var keepsCopies = false
    /// One line for each object. They come last, because there may be many.
    var objects: [String] = []
    /// When the figures in the words were listed; nil if there are none.
    private let listedAt: Duration?
    /// The undo that these changes carry out; nil if they are no undo.
    let undo: Undo?
    let openedAt: Duration
    /// The request for ``Variant/read``; nil until it is sent.
    var ticket: Ticket?
    var lookup: ConfirmDialog.Lookup
    private(set) var focus = Focus.cancel
    private(set) var field = TextField()

    init(
        _ title: String, button: String, _ variant: Variant, keepingCopies alternative: Variant? = nil,
        undo: Undo? = nil,
        listedAt: Duration? = nil, at now: Duration
    ) {
        (self.title, self.button, self.variant, self.alternative) = (title, button, variant, alternative)
        (self.undo, self.listedAt, openedAt) = (undo, listedAt, now)
        lookup = variant.firstLookup
    }

    var mutations: [Mutation] { variant.mutations }
    var typingReason: String? { variant.typingReason }
    var takesYes: Bool { typingReason == nil }

    var canConfirm: Bool {
        guard case .known = lookup else { return false }
        return typingReason == nil || field.text == "\(mutations.count)"
    }

    /// What the changes do, in whole sentences.
    func phrases(at now: Duration) -> [Phrase] {
        let read: [Phrase] =
            switch lookup {
            case .pending: [("Reading what goes with them …", .text)]
            case .known(let radius): radius.unexpected + radius.describe("").map { ($0, .text) }
            case .failed(let error): [("What goes with them is not known: \(error.message)", .text)]
            }
        return variant.words(Figures.age(age(at: now))).map { ($0, .text) } + read
    }

    func sentences(at now: Duration) -> [String] { phrases(at: now).map(\.text) }

    /// The age of the figures; nil if there are none.
    private func age(at now: Duration) -> Duration? { listedAt.map { max(.zero, now - $0) } }

    /// Whether the figures are too old to decide by.
    func isOutdated(at now: Duration) -> Bool { age(at: now).map { $0 > BlastRadius.maxAge } ?? false }

    private var stops: [Focus] {
        (typingReason == nil ? [.cancel, .confirm] : [.cancel, .field, .confirm])
            + (alternative == nil ? [] : [.option])
    }

    /// Handles a key.
    mutating func press(_ key: Key, at now: Duration) -> ConfirmDialog.Outcome {
        switch (key, focus) {
        case (.escape, _), (.control("c"), _): return .cancelled
        case (.enter, _) where now - openedAt < .confirmDelay: return .stays
        case (.enter, .cancel): return .cancelled
        case (.tab, _), (.down, _), (.right, .cancel): move(1)
        case (.backTab, _), (.up, _), (.left, .confirm): move(-1)
        case (" ", .option), (.enter, .option):
            guard let other = alternative else { break }
            (variant, alternative, keepsCopies) = (other, variant, !keepsCopies)
            (ticket, lookup, field) = (nil, other.firstLookup, TextField())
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

extension BulkDialog.Variant {
    fileprivate var firstLookup: ConfirmDialog.Lookup { read == nil ? .known(BlastRadius { _ in [] }) : .pending }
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
    /// What became of the messages that were saved or restored.
    private var moved: (tally: MoveTally, order: MoveOrder)?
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
        case .success(.moved(let tally, let order)) where tally.isComplete:
            moved = (moved?.tally.followed(by: tally) ?? tally, order)
        case .success(.moved(let tally, let order)):
            (failed, firstError) = (
                failed + 1, firstError ?? (undo == nil ? "\(order.from.name): " : "") + tally.words(order)
            )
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
        let gone =
            removed > 0
            ? ", \(Figures.exact(removed)) messages deleted" : moved.map { ", " + $0.tally.words($0.order) } ?? ""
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
