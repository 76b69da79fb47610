package import WarrenChanges
import WarrenDrillModel
package import WarrenManagementModel
import WarrenMessagesModel
package import WarrenMonitor

/// One change to the broker: its description, its target, what it affects, how it is performed and how it is undone.
///
/// The panel of the changed object declares it, such as ``purgeQueue(_:)``. Every change passes the same steps: the
/// read-only check, a form or a confirmation, the action log, ``perform``, and a status message.
package struct Mutation: Sendable {
    /// The verb and the names that describe the change on the screen and in the action log.
    package let words: Words
    /// The object that is changed. Its vhost is empty if it belongs to none, such as a connection.
    package let target: ObjectID
    /// The individual changes that it makes, from which its ``SideEffects`` are computed. Empty only if it does not
    /// change the broker.
    package var changes: [Change]
    package var kind: Kind
    /// The parameters of the change that are written to the action log. They never include a message body, which may be
    /// confidential.
    package var logged: [String: JSONValue]
    /// The complete request, for changes whose ``logged`` settings omit a part of it. It is used only to compare two
    /// changes.
    package var request: (any Hashable & Sendable)?
    /// Reads the target object and describes what will happen to it. ``readConsequences(_:)`` adds the side effects on
    /// other objects.
    package var readBlastRadius: Describe
    /// Whether the change's form previews the result of ``readBlastRadius``, so that no separate confirmation is
    /// needed.
    package var hasPreview: Bool
    /// The options that the user can toggle in the confirmation dialog.
    package var options: [Option]
    /// The broker data that the monitor must poll while the confirmation is open.
    package var resources: Set<Resource>
    /// The last check before sending, because the broker may have changed under an open dialog. Returns the text of the
    /// status message if the change is refused.
    package var refusal: @Sendable (any PanelContext) -> String?
    /// What the console does when the change is sent.
    package var willStart: @Sendable (any PanelContext) -> [PanelEffect]
    /// Sends the change to the broker, and waits for the result.
    package var perform: Work
    /// Runs instead of ``perform`` if the user has agreed to give up a safeguard against losing messages (see
    /// ``SideEffects/needsOwnConfirmation``).
    package var performAtOwnRisk: Work?
    /// What to look for on the broker, if the change gets no response, to find out whether it was made. Nil if the
    /// broker's state cannot show that.
    package var evidence: Evidence?
    /// Whether ``perform`` only reads from the broker, so that a read-only or locked console allows it.
    package var onlyReads: Bool
    /// Whether ``perform`` connects over AMQP, so that the confirmation names that address.
    package var usesAMQP: Bool
    /// The kind of job, if the change is long-running and can be stopped; otherwise nil. ``PanelEffect/stop(_:)`` and
    /// quitting cancel a job's ``perform``.
    package var job: Job?
    /// What the console does when the change has ended, after it has set the status message.
    package var didEnd: @Sendable (any PanelContext, Result<MutationResult, EndpointError>) -> [PanelEffect]
    /// The object that the change creates. If the change came from a form, the new object's row is then selected.
    package var creates: ObjectRef?
    /// The object that no longer exists after the change. Its detail is closed.
    package var removes: ObjectRef?
    /// How to undo it. The confirmation sets this from ``BlastRadius/undo``, because it depends on what was read.
    package var undo: Undo?

    package init(
        words: Words, target: ObjectID, changes: [Change], kind: Kind = .other, logged: [String: JSONValue] = [:],
        request: (any Hashable & Sendable)? = nil,
        readBlastRadius: @escaping Describe = { _, _ in
            BlastRadius { _ in [] }
        }, hasPreview: Bool = false, options: [Option] = [],
        resources: Set<Resource> = [], refusal: @escaping @Sendable (any PanelContext) -> String? = { _ in nil },
        willStart: @escaping @Sendable (any PanelContext) -> [PanelEffect] = { _ in [] }, perform: @escaping Work,
        evidence: Evidence? = nil, onlyReads: Bool = false, usesAMQP: Bool = false, job: Job? = nil,
        didEnd: @escaping @Sendable (any PanelContext, Result<MutationResult, EndpointError>) -> [PanelEffect] = {
            _, _ in []
        }, creates: ObjectRef? = nil, removes: ObjectRef? = nil, undo: Undo? = nil
    ) {
        self.words = words
        self.target = target
        self.kind = kind
        self.logged = logged
        self.changes = changes
        self.request = request
        self.readBlastRadius = readBlastRadius
        self.hasPreview = hasPreview
        self.options = options
        self.resources = resources
        self.refusal = refusal
        self.willStart = willStart
        self.perform = perform
        self.evidence = evidence
        self.onlyReads = onlyReads
        self.usesAMQP = usesAMQP
        self.job = job
        self.didEnd = didEnd
        self.creates = creates
        self.removes = removes
        self.undo = undo
    }

    package typealias Describe = @Sendable (any Inspecting, SideEffects) async throws(EndpointError) -> BlastRadius
    package typealias Work = @Sendable (BrokerServices) async throws(EndpointError) -> MutationResult

    /// Marks purges and queue conversions, because the console has to recognise them however they are carried out. For
    /// example, a purge that keeps a copy is carried out as a move.
    package enum Kind: Sendable { case purge, conversion, other }

    /// Identifies a kind of long-running change that stops cleanly when it is cancelled. Only one job of each kind runs
    /// at a time.
    package struct Job: Hashable, Sendable {
        let name: String

        package init(name: String) { self.name = name }
    }

    /// How a change is described to the user.
    package struct Words: Hashable, Sendable {
        /// The action as a verb, such as "purge" or "publish to".
        package let verb: String
        /// The verb while the change is in progress, such as "Purging" or "Publishing to".
        package let inProgress: String
        /// The kind of its target: "queue".
        package let noun: String
        /// The display name of its target.
        package let title: String
        /// The label of the button that confirms it; nil for the verb.
        package var button: String?
        /// Whether the target is a queue.
        package private(set) var isAboutQueue = false

        package init(verb: String, inProgress: String, noun: String, title: String, button: String? = nil) {
            self.verb = verb
            self.inProgress = inProgress
            self.noun = noun
            self.title = title
            self.button = button
        }

        /// The words for a change to a queue. `queue` becomes the ``title``.
        package init(verb: String, inProgress: String, queue: String, button: String? = nil) {
            self.init(verb: verb, inProgress: inProgress, noun: "queue", title: queue, button: button)
            isAboutQueue = true
        }
    }

    /// A switch in the confirmation, such as "only if it is empty".
    package struct Option: Sendable {
        package let label: String
        package let isOn: Bool
        /// Whether the switch only makes the change conditional. Such a switch is offered only if the broker supports
        /// it (``BlastRadius/allowsOptions``). Any other switch alters what the change does, so toggling it reads the
        /// object again.
        package var isCondition: Bool
        /// The same change with this switch toggled.
        package let toggled: @Sendable () -> Mutation

        package init(label: String, isOn: Bool, isCondition: Bool = true, toggled: @escaping @Sendable () -> Mutation) {
            self.label = label
            self.isOn = isOn
            self.isCondition = isCondition
            self.toggled = toggled
        }
    }

    /// The change to send once the user has confirmed `radius`. It includes the undo from `radius`. If the user has
    /// also agreed to give up a safeguard, it runs ``performAtOwnRisk`` instead of ``perform``.
    package func confirmed(after radius: BlastRadius) -> Mutation {
        var mutation = self
        mutation.undo = radius.undo
        if radius.effects.needsOwnConfirmation { mutation.perform = performAtOwnRisk ?? perform }
        return mutation
    }

    /// Reads everything that a confirmation shows: the blast radius, with the side effects on other objects. The user
    /// must type the name if the change gives up a safeguard or destroys an unknown number of messages.
    package func readConsequences(_ endpoint: any Inspecting) async -> Result<BlastRadius, EndpointError> {
        do throws(EndpointError) {
            let effects = try await SideEffects.read(changes, at: endpoint)
            var radius = try await readBlastRadius(endpoint, effects)
            radius.effects = effects
            if effects.needsOwnConfirmation || effects.losesUncountedMessages { radius.needsTypedName = true }
            return .success(radius)
        } catch {
            return .failure(error)
        }
    }

    /// Runs ``perform``, and returns its value or its error as a `Result`.
    package func run(_ context: BrokerServices) async -> Result<MutationResult, EndpointError> {
        do throws(EndpointError) { return .success(try await perform(context)) } catch { return .failure(error) }
    }
}

extension Mutation: Hashable {
    /// Whether both ask the broker for the same thing.
    package static func == (left: Mutation, right: Mutation) -> Bool {
        left.words == right.words && left.target == right.target && left.logged == right.logged
            && left.request.map { AnyHashable($0) } == right.request.map { AnyHashable($0) }
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(words)
        hasher.combine(target)
    }
}

/// The changes that undo another change.
package struct Undo: Sendable {
    /// The object that the undo restores.
    package let target: ObjectID
    /// What the undo key does, for the status message: "declares it again".
    package let hint: String
    /// The title, the button and the text of the confirmation.
    package let question: String
    package let button: String
    package let sentences: [String]
    /// The first change restores the object. The others are sent only if the first one succeeds.
    package var steps: [Mutation]
    /// Why it cannot be done; nil if it can.
    package var refusal: String?

    package init(
        target: ObjectID, hint: String, question: String, button: String, sentences: [String], steps: [Mutation],
        refusal: String? = nil
    ) {
        self.target = target
        self.hint = hint
        self.question = question
        self.button = button
        self.sentences = sentences
        self.steps = steps
        self.refusal = refusal
    }

    /// Whether completing this undo makes `other` unnecessary. If `other` restores a different safety copy, it is still
    /// needed, because that copy holds different messages.
    package func supersedes(_ other: Undo) -> Bool {
        guard other.target == target else { return false }
        let restoreSteps = other.steps.filter(Self.restoresCopy)
        return restoreSteps.allSatisfy { steps.contains($0) }
    }

    /// Whether a step of an undo restores messages from a safety copy. No other step runs as a job.
    package static func restoresCopy(_ step: Mutation) -> Bool { step.job != nil }
}

extension Mutation {
    /// The same change with ``hasPreview`` set, so that its form shows the effects. If the user submits the form before
    /// there was time to read the preview, a confirmation dialog shows any warnings instead.
    package var withPreview: Mutation {
        var mutation = self
        mutation.hasPreview = true
        return mutation
    }
}
