package import WarrenChanges
import WarrenDrillModel
package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenMonitor

/// A ``ChangeOrder`` with what the console shows and does around it. The order's properties can be read directly.
@dynamicMemberLookup
package struct ConsoleOrder: Sendable {
    package var order: ChangeOrder
    /// Whether the change's form previews its blast radius, so that no separate confirmation is
    /// needed.
    package var hasPreview = false
    /// The options that the user can toggle in the confirmation dialog.
    package var options: [Option] = []
    /// The broker data that the monitor must poll while the confirmation is open.
    package var resources: Set<Resource> = []
    /// The last check before sending, because the broker may have changed under an open dialog. Returns the text of the
    /// status message if the change is refused.
    package var refusal: @Sendable (any PanelContext) -> String? = { _ in nil }
    /// What the console does when the change is sent.
    package var willStart: @Sendable (any PanelContext) -> [PanelEffect] = { _ in [] }
    /// The kind of job, if the change is long-running and can be stopped; otherwise nil. ``PanelEffect/stop(_:)`` and
    /// quitting cancel a job.
    package var job: Job?
    /// What the console does when the change has ended, after it has set the status message.
    package var didEnd: @Sendable (any PanelContext, Result<OrderResult, EndpointError>) -> [PanelEffect] = { _, _ in
        []
    }
    /// The object that the change creates. If the change came from a form, the new object's row is then selected.
    package var creates: ObjectRef?
    /// The object that no longer exists after the change. Its detail is closed.
    package var removes: ObjectRef?
    /// How to undo it. It is set from the plan, because it depends on what was read.
    package var undo: Undo?
    /// The orders of a group, which the console sends one after another; empty for any other order.
    package private(set) var steps: [ConsoleOrder] = []
    /// The undo that this group carries out, if it is one.
    package private(set) var undoing: Undo?
    /// Whether the order is for the marked rows, whose marks are cleared when it is sent.
    package private(set) var isOfMarkedRows = false
    /// A sentence for the confirmation about the marked rows that the order leaves out.
    package var omission: String?

    package init(
        _ order: ChangeOrder, options: [Option] = [], resources: Set<Resource> = [],
        refusal: @escaping @Sendable (any PanelContext) -> String? = { _ in nil },
        willStart: @escaping @Sendable (any PanelContext) -> [PanelEffect] = { _ in [] }, job: Job? = nil,
        didEnd: @escaping @Sendable (any PanelContext, Result<OrderResult, EndpointError>) -> [PanelEffect] = { _, _ in
            []
        },
        creates: ObjectRef? = nil, removes: ObjectRef? = nil
    ) {
        self.order = order
        self.options = options
        self.resources = resources
        self.refusal = refusal
        self.willStart = willStart
        self.job = job
        self.didEnd = didEnd
        self.creates = creates
        self.removes = removes
    }

    package subscript<Value>(dynamicMember property: KeyPath<ChangeOrder, Value>) -> Value { order[keyPath: property] }

    /// Identifies a kind of long-running change that stops cleanly when it is cancelled. Only one job of each kind runs
    /// at a time.
    package struct Job: Hashable, Sendable {
        let name: String

        package init(name: String) { self.name = name }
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
        package let toggled: @Sendable () -> ConsoleOrder

        package init(
            label: String, isOn: Bool, isCondition: Bool = true, toggled: @escaping @Sendable () -> ConsoleOrder
        ) {
            self.label = label
            self.isOn = isOn
            self.isCondition = isCondition
            self.toggled = toggled
        }
    }

    /// The change to send once the user has confirmed `radius`, with the undo that was read. `isCurrent` says that the plan
    /// was read just now, so that the executor need not check it.
    package func confirmed(
        after radius: BlastRadius, accepting acceptance: Acceptance = Acceptance(), isCurrent: Bool = false
    ) -> ConsoleOrder {
        var confirmed = self
        confirmed.order = order.confirmed(after: radius, accepting: acceptance, isCurrent: isCurrent)
        confirmed.undo = radius.undos[order.target]
        confirmed.steps = zip(steps, confirmed.order.steps).map { step, order in
            var step = step
            step.order = order
            step.undo = radius.undos[order.target]
            return step
        }
        return confirmed
    }

    /// The order to ask about again. Of a group, it has the steps that are left.
    package func remainder(after surprise: Surprise) -> ConsoleOrder {
        var rest = self
        rest.order = surprise.order
        rest.steps = steps.suffix(surprise.order.steps.count)
        // Toggling an option would bring back the steps that are done.
        if rest.steps.count < steps.count { rest.options = [] }
        return rest
    }

    /// One order for all marked rows. `summary` and `lines` describe several; a single order describes itself.
    package static func all(_ steps: [ConsoleOrder], summary: [String] = [], lines: [String] = []) -> ConsoleOrder {
        var order =
            steps.count == 1
            ? steps[0] : ConsoleOrder(.all(steps.map(\.order), summary: summary, lines: lines), steps: steps)
        order.isOfMarkedRows = true
        return order
    }

    /// The group that carries out an undo. `steps` are its steps as the console sends them.
    package init(_ undo: Undo, steps: [ConsoleOrder]) {
        self.init(undo.order, steps: steps)
        undoing = undo
    }

    private init(_ group: ChangeOrder, steps: [ConsoleOrder]) {
        self.init(group, refusal: { state in steps.lazy.compactMap { $0.refusal(state) }.first })
        self.steps = steps
    }
}

extension ConsoleOrder: Hashable {
    /// Whether both ask the broker for the same thing.
    package static func == (left: ConsoleOrder, right: ConsoleOrder) -> Bool { left.order == right.order }

    package func hash(into hasher: inout Hasher) { hasher.combine(order) }
}

extension ConsoleOrder {
    /// The same change with ``hasPreview`` set, so that its form shows the effects. If the user submits the form before
    /// there was time to read the preview, a confirmation dialog shows any warnings instead.
    package var withPreview: ConsoleOrder {
        var consoleOrder = self
        consoleOrder.hasPreview = true
        return consoleOrder
    }
}

extension ConsoleOrder {
    /// The same change, made by a form that began with `baseline`.
    package func replacing(_ baseline: Baseline) -> ConsoleOrder {
        var change = self
        change.order.baseline = baseline
        return change
    }
}
