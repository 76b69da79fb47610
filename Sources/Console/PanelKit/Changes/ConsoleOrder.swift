package import WarrenChanges
import WarrenDrillModel
package import WarrenManagementModel
import WarrenMessagesModel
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
    /// How to undo it. The confirmation sets this from ``BlastRadius/undo``, because it depends on what was read.
    package var undo: Undo?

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

    /// The change to send once the user has confirmed `radius`, with the undo that was read.
    package func confirmed(after radius: BlastRadius) -> ConsoleOrder {
        var consoleOrder = self
        consoleOrder.order = order.confirmed(after: radius)
        consoleOrder.undo = radius.undo
        return consoleOrder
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
