import WarrenConfig
import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit

/// A side effect that ``ConsoleState/update(_:at:)`` requests and the runner performs. The runner reports any result as
/// an event.
indirect enum Effect: Hashable, Sendable {
    case monitor(MonitorCommand)
    /// Fetch the current state of the object to be changed, for the confirmation dialog; answer with
    /// ``ConsoleEvent/reread(_:_:)``.
    case reread(Ticket, ConsoleOrder)
    /// Check the change, make it, and log it; answer with ``ConsoleEvent/performed(_:_:)`` or
    /// ``ConsoleEvent/surprised(_:_:)``.
    case perform(ConsoleOrder)
    /// Check whether a change that got no response took effect; answer with ``ConsoleEvent/verified(_:isDone:)``.
    case verify(ConsoleOrder)
    /// Cancel a long-running change cleanly. The change then reports ``ConsoleEvent/performed(_:_:)`` as usual.
    case stop(ConsoleOrder.Job)
    /// Begin the work that a panel asks for; answer with ``ConsoleEvent/news(_:)``.
    case request(AnyRequest)
    /// Copy this text to the terminal's clipboard; answer with ``ConsoleEvent/done(_:)`` or
    /// ``ConsoleEvent/trouble(_:)``.
    case copy(String)
    /// Give the terminal to the user's editor with this text; answer with ``ConsoleEvent/edited(_:)``.
    case edit([UInt8], isJSON: Bool)
    /// Write this table to a new file in the working directory; answer with ``ConsoleEvent/done(_:)`` or
    /// ``ConsoleEvent/trouble(_:)``.
    case export(TableExport)
    /// Write the console's recent history to a new file; answer with ``ConsoleEvent/done(_:)`` or
    /// ``ConsoleEvent/trouble(_:)``.
    case save(SavePast)
    /// Search the broker's history for a moment; answer with ``ConsoleEvent/found(_:_:)``.
    case search(HistorySearch)
    /// Open this context and wait until it answers; answer with ``ConsoleEvent/contextOpened(_:_:)``.
    case openContext(Ticket, String, Login?)
    /// Switch the screen to the context with this name, which must already be open.
    case showContext(String)
    /// Notify the user of problems, with the bell or the user's command.
    case notify(Notice)
    /// Draw every cell again.
    case redraw
    /// Restore the terminal and stop until the shell continues the process.
    case suspend
    case quit
}

/// A type-erased `PanelRequest`. It keeps ``Effect`` hashable, so that tests can compare effects.
struct AnyRequest: Hashable, Sendable {
    let base: any PanelRequest

    static func == (left: Self, right: Self) -> Bool { AnyHashable(left.base) == AnyHashable(right.base) }
    func hash(into hasher: inout Hasher) { hasher.combine(base) }
}
