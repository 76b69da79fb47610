import WarrenDrillModel
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor

/// One change of the broker: its words, its target, what it affects, what it performs and how it is undone.
///
/// The panel of the changed object declares it, such as ``purgeQueue(_:)``. Every change passes the same steps: the
/// read-only check, a form or a confirmation, the action log, ``perform``, and a status message.
struct Mutation: Sendable {
    /// What the screen and the action log call it.
    let words: Words
    /// The object that is changed. Its vhost is empty if it belongs to none, such as a connection.
    let target: ObjectID
    var kind = Kind.other
    /// Its settings for the action log. Never a message body: it may be confidential.
    var logged: [String: JSONValue] = [:]
    /// What is sent, if ``logged`` leaves out a part of it. Only used to compare two changes.
    var request: (any Hashable & Sendable)?
    /// Reads from the broker what the change would affect, for the confirmation.
    var readBlastRadius: @Sendable (any Inspecting) async throws(EndpointError) -> BlastRadius = { _ in
        BlastRadius { _ in [] }
    }
    /// Whether its form leads to a confirmation if ``readBlastRadius`` finds side effects or warnings, or asks for the name.
    var asksOnSideEffects = false
    /// Whether its form shows the result of ``readBlastRadius`` itself, which then replaces that confirmation.
    var hasPreview = false
    /// Switches in the confirmation.
    var options: [Option] = []
    /// What the monitor must poll while the user confirms.
    var resources: Set<Resource> = []
    /// The last check before sending, because the broker may have changed under an open dialog. Returns the text of the
    /// status message if the change is refused.
    var refusal: @Sendable (ConsoleState) -> String? = { _ in nil }
    /// Updates the console when the change is sent.
    var willStart: @Sendable (inout ConsoleState) -> [Effect] = { _ in [] }
    /// Makes the change.
    let perform: Work
    /// How to find out later whether the change was made, if the broker does not answer; nil if no state shows that.
    var evidence: Evidence?
    /// Whether ``perform`` only reads from the broker, so that a read-only or locked console allows it.
    var onlyReads = false
    /// Whether ``perform`` connects over AMQP, so that the confirmation names that address.
    var usesAMQP = false
    /// What kind of long work it is; nil if it cannot be stopped. ``Effect/stop(_:)`` and quitting cancel ``perform``.
    var job: Job?
    /// Updates the console after the status message was written.
    var didEnd: @Sendable (inout ConsoleState, Result<MutationResult, EndpointError>) -> Void = { _, _ in }
    /// The object that the change creates. After a form its row is selected.
    var creates: ObjectRef?
    /// The object that no longer exists after the change. Its detail is closed.
    var removes: ObjectRef?
    /// How to undo it. The confirmation sets this from ``BlastRadius/undo``, because it depends on what was read.
    var undo: Undo?

    typealias Work = @Sendable (BrokerServices) async throws(EndpointError) -> MutationResult

    /// The changes that other parts of the console must recognise, however they are carried out.
    enum Kind: Sendable { case purge, other }

    /// Work that takes long, and that ends cleanly when it is cancelled. One of each kind runs at a time.
    struct Job: Hashable, Sendable { let name: String }

    /// The words for a change.
    struct Words: Hashable, Sendable {
        /// "purge", "publish to".
        let verb: String
        /// "Purging", "Publishing to".
        let inProgress: String
        /// The kind of its target: "queue".
        let noun: String
        /// The name of its target for a person.
        let title: String
        /// The label of the button that confirms it; nil for the verb.
        var button: String?
    }

    /// A switch in the confirmation, such as "only if it is empty".
    struct Option: Sendable {
        let label: String
        let isOn: Bool
        /// A condition is offered only if the broker accepts it (``BlastRadius/allowsOptions``). Any other switch changes
        /// what happens, so the object is read again.
        var isCondition = true
        /// The same change with this switch toggled.
        let toggled: @Sendable () -> Mutation
    }

    /// Runs ``readBlastRadius``.
    func readAnew(_ endpoint: any Inspecting) async -> Result<BlastRadius, EndpointError> {
        do throws(EndpointError) { return .success(try await readBlastRadius(endpoint)) } catch {
            return .failure(error)
        }
    }

    /// Runs ``perform``.
    func run(_ context: BrokerServices) async -> Result<MutationResult, EndpointError> {
        do throws(EndpointError) { return .success(try await perform(context)) } catch { return .failure(error) }
    }
}

extension Mutation: Hashable {
    /// Whether both ask the broker for the same thing.
    static func == (left: Mutation, right: Mutation) -> Bool {
        left.words == right.words && left.target == right.target && left.logged == right.logged
            && left.request.map { AnyHashable($0) } == right.request.map { AnyHashable($0) }
    }

    /// Feeds its words and its target to a hasher.
    func hash(into hasher: inout Hasher) {
        hasher.combine(words)
        hasher.combine(target)
    }
}

/// The changes that undo another change.
struct Undo: Sendable {
    /// The object that comes back.
    let target: ObjectID
    /// What the undo key does, for the status message: "declares it again".
    let hint: String
    /// The title, the button and the text of the confirmation.
    let question: String
    let button: String
    let sentences: [String]
    /// The first change restores the object. The others are sent only if the first one succeeds.
    var steps: [Mutation]
    /// Why it cannot be done; nil if it can.
    var refusal: String?

    /// Whether another undo is needless once this one is done. One with a copy of its own has other messages to restore.
    func settles(_ other: Undo) -> Bool {
        other.target == target && other.steps.allSatisfy { $0.job == nil || steps.contains($0) }
    }
}
