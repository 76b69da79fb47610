package import WarrenConfig
package import WarrenConsoleKit
package import WarrenDiagnosis
package import WarrenMonitor

/// What a panel asks of the console. The console carries out effects in their order.
package enum PanelEffect: Sendable {
    /// Replaces the state that a panel keeps for itself. Use ``Panel/update(_:)`` to create this effect.
    case update(@Sendable (any PanelContext) -> (any Panel, [PanelEffect]))

    // MARK: Messages and dialogs

    /// Shows a status message, or removes it.
    case status(StatusMessage?)
    case appendToStatus(String)
    /// Opens a dialog or replaces it; nil closes it.
    case dialog((any PanelDialog)?)
    case form(Form)

    // MARK: Changes of the broker

    /// Asks for confirmation, and then sends the change.
    case confirm(ConsoleOrder)
    /// Sends a change without asking for confirmation.
    case send(ConsoleOrder)
    /// Stops a long-running change, such as a drill, and lets it clean up.
    case stop(ConsoleOrder.Job)

    // MARK: Going elsewhere

    case show(PanelID)
    /// Opens the detail of an object in its own panel. Going back returns to the current panel.
    case open(ObjectRef)
    /// Opens a list and selects an object's row, or opens the object's detail if it has no row. Going back returns
    /// here.
    case enter(PanelID, at: ObjectRef?)
    /// Opens the list of an object without its filter, and selects the object.
    case reveal(ObjectRef)
    /// Shows a panel as it was at a time, in seconds since 1970, or shortly after.
    case travel(to: Double, in: PanelID)
    case perform(Action)
    case pickVhost(String?)
    case sort(byKey: Int)
    case switchContext(String, Login? = nil)

    // MARK: Lists

    /// Rebuilds the rows of one panel, or of all panels for nil, after a panel's own data has changed.
    case reload(PanelID?)
    /// Lists the open panel's rows that are ``Row/isFoldable``, or leaves them out again.
    case toggleFoldedRows
    /// Resets a list's selection, filter and marks, and shows its rows unsorted.
    case reset(PanelID)
    /// Selects an object once it is listed; nil stops waiting for one.
    case await(ObjectRef?, in: PanelID)
    /// Reports that the panel has moved its own selection. Details are requested once the selection stops moving.
    case selectionMoved

    // MARK: Other work

    case monitor(MonitorCommand)
    case request(any PanelRequest)
    /// Copies a text to the terminal's clipboard.
    case copy(String)
    /// Lets the user edit a message body in their editor. The Messages panel gets the result.
    case edit([UInt8], isJSON: Bool)
    /// Changes the muted problems of this broker.
    case mute(@Sendable (inout Mutes) -> Void)
    /// Adds a context that was just saved in the configuration to the console's list of contexts.
    case addContext(ContextLabel)

    package static func note(_ text: String) -> Self { .status(.note(text)) }

    /// An effect that shows `text` as an error, to tell the user why something was not done.
    package static func refuse(_ text: String) -> Self { .status(StatusMessage(outcome: .failed, text: text)) }
}

extension Panel {
    /// An effect that runs `change` on the panel's own state. The console then carries out the effects that it returns.
    package static func update(_ change: @escaping @Sendable (inout Self, any PanelContext) -> [PanelEffect])
        -> PanelEffect
    {
        .update { state in
            var panel = state[Self.self]
            let effects = change(&panel, state)
            return (panel, effects)
        }
    }

    /// The effect that only changes the panel's own state.
    package static func change(_ change: @escaping @Sendable (inout Self) -> Void) -> PanelEffect {
        update { own, _ in
            change(&own)
            return []
        }
    }
}
