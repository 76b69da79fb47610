package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenMonitor

/// One change to a broker: its description, its target, what it affects and how it is made. The ``Executor`` carries it
/// out, whether it comes from a key or from a command.
package struct ChangeOrder: Sendable {
    /// The verb and the names that describe the change on the screen and in the action log.
    package internal(set) var words: Words
    /// The object that is changed. Its vhost is empty if it belongs to none, such as a connection.
    package let target: ObjectID
    /// The operations that it consists of, from which its ``SideEffects`` are computed. Empty only if it does not
    /// change the broker.
    package var operations: [BrokerOperation]
    /// Reads the further operations that depend on the broker's state, such as the policies of a new queue.
    var readOperations: (@Sendable (PlanSource) async throws(EndpointError) -> [BrokerOperation])?
    /// The ``operations`` in the order in which they are sent, if some can be left out.
    var parts: [Part] = []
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
    /// Sends the change to the broker, and waits for the result.
    package var perform: Work
    /// Returns the work to do in place of ``perform`` after a plan was confirmed, such as a deletion that is bound to
    /// what the plan said.
    var performAsConfirmed: (@Sendable (BlastRadius) -> Work)?
    /// What to look for on the broker, if the change gets no response, to find out whether it was made. Nil if the
    /// broker's state cannot show that.
    package var evidence: Evidence?
    /// Whether ``perform`` only reads from the broker, so that a read-only or locked console allows it.
    package var onlyReads: Bool
    /// Whether ``perform`` reads only before it acts and waits for nothing, so that a fresh plan's replies will do.
    var actsAtOnce = false
    /// Whether ``perform`` connects over AMQP, so that the confirmation names that address.
    package var usesAMQP: Bool
    /// What the user's permissions must allow, by the name of each queue or exchange in the target's vhost.
    package var permissions: [(name: String, operation: ObjectRights.Operation)] = []
    /// What the order replaces, if it comes from a form.
    package var baseline: Baseline?
    /// The file that keeps the messages of a purge or a deletion.
    var copy: QueueCopy?
    var group: Group?

    /// What was confirmed, and this order's place among its steps; nil if the executor has nothing to compare with.
    private(set) var approval: (plan: Approval, position: Int)?
    /// What the user has accepted beyond the verb.
    private(set) var permit = Permit()
    /// False once the user has been asked again because a count had grown.
    var mayAskAboutGrowth = true
    /// False for a group whose later steps are planned differently once the first is done.
    var checksEveryStep = true

    init(
        words: Words, target: ObjectID, operations: [BrokerOperation], kind: Kind = .other,
        logged: [String: JSONValue] = [:],
        request: (any Hashable & Sendable)? = nil,
        readBlastRadius: @escaping Describe = { _, _ in BlastRadius { _ in [] } }, perform: @escaping Work,
        evidence: Evidence? = nil, onlyReads: Bool = false, usesAMQP: Bool = false
    ) {
        self.words = words
        self.target = target
        self.operations = operations
        self.kind = kind
        self.logged = logged
        self.request = request
        self.readBlastRadius = readBlastRadius
        self.perform = perform
        self.evidence = evidence
        self.onlyReads = onlyReads
        self.usesAMQP = usesAMQP
    }

    package typealias Describe = @Sendable (PlanSource, SideEffects) async throws(EndpointError) -> BlastRadius
    package typealias Work = @Sendable (any BrokerClients) async throws(EndpointError) -> OrderResult

    /// Marks the orders that must be recognised however they are carried out. For example, a purge that keeps a copy is
    /// carried out as a move.
    package enum Kind: Sendable { case purge, deletion, conversion, rebuild, other }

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
        /// The title of the confirmation; nil for the verb and the noun.
        package var question: String?
        /// What the user asks for, if it is not the verb and the noun; see ``request``.
        var customRequest: String?
        /// What the user asks for, such as "purge the queue".
        package var request: String { customRequest ?? "\(verb) the \(noun)" }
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

    /// The verb and its object, such as "purge orders".
    package var title: String { "\(words.verb) \(words.title)" }

    /// The order to carry out once the user has confirmed `radius`. The executor first compares the broker with that plan,
    /// unless `isCurrent` says that it was read just now. The order avoids each harm of the plan that `acceptance` does not
    /// cover, or is refused.
    package func confirmed(
        after radius: BlastRadius, accepting acceptance: Acceptance = Acceptance(), isCurrent: Bool = false
    ) -> ChangeOrder {
        let harms = radius.harms
        let approval = isCurrent ? nil : Approval(of: self, after: radius)
        func approved(_ step: ChangeOrder, at position: Int) -> ChangeOrder {
            var step = step
            step.perform = step.performAsConfirmed?(radius) ?? step.perform
            step.approval = approval.map { ($0, position) }
            step.permit = Permit(harms, acceptance, step: isGroup ? step : nil, among: steps)
            return step
        }
        guard isGroup else { return approved(self, at: 0) }
        var order = self
        order.group?.steps = steps.enumerated().map { approved($1, at: $0) }
        return order
    }

    /// Reads everything that a confirmation shows: the blast radius, with the side effects on other objects.
    package func readConsequences(_ source: PlanSource) async -> Result<BlastRadius, EndpointError> {
        do throws(EndpointError) {
            var reader = SideEffectReader(source)
            let effects = try await reader.effects(of: operations + (try await readOperations?(source) ?? []))
            var radius = try await readBlastRadius(source, effects)
            radius.effects = effects
            if let caution = try await baseline?.caution(at: source.endpoint, about: words.noun) {
                radius.cautions.insert(caution, at: 0)
            }
            if !parts.isEmpty, !effects.harms.isEmpty { radius.harmsOfParts = try await reader.harms(of: parts) }
            return .success(radius)
        } catch {
            return .failure(error)
        }
    }

    /// The side effects of the parts that are left without those with these harms; nil if no part is left.
    package func effects(omitting harms: [Harm], at endpoint: any Inspecting) async throws(EndpointError)
        -> SideEffects?
    {
        let keptParts = parts.filter { part in !harms.contains { $0.part == nil || $0.part == part.id } }
        if keptParts.isEmpty { return nil }
        var reader = SideEffectReader(endpoint: endpoint)
        return try await reader.effects(of: keptParts.flatMap(\.operations))
    }

    func run(_ clients: any BrokerClients) async -> Result<OrderResult, EndpointError> {
        var clients = clients
        clients.permit = permit
        do throws(EndpointError) { return .success(try await perform(clients)) } catch { return .failure(error) }
    }
}

extension ChangeOrder: Hashable {
    /// Whether both ask the broker for the same thing.
    package static func == (left: ChangeOrder, right: ChangeOrder) -> Bool {
        left.words == right.words && left.target == right.target && left.logged == right.logged
            && left.request.map { AnyHashable($0) } == right.request.map { AnyHashable($0) }
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(words)
        hasher.combine(target)
    }
}
