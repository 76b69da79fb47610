import WarrenConfig
import WarrenConsoleKit
import WarrenMonitor
import WarrenPanelKit

/// Something that the pure part of the console requests and the runner does.
indirect enum Effect: Hashable, Sendable {
    /// Send this command to the monitor.
    case monitor(MonitorCommand)
    /// Read the object of a change again, for the confirmation; answer with ``ConsoleEvent/reread(_:_:)``.
    case reread(Ticket, Mutation)
    /// Log the change, make it, and log its result; answer with ``ConsoleEvent/performed(_:_:)``.
    case perform(Mutation)
    /// Ask the broker whether a change without a result was made; answer with ``ConsoleEvent/verified(_:isDone:)``.
    case verify(Mutation)
    /// End a long change cleanly; it answers with ``ConsoleEvent/performed(_:_:)``.
    case stop(Mutation.Job)
    /// Begin the work that a panel asks for; answer with ``ConsoleEvent/news(_:)``.
    case request(AnyRequest)
    /// Copy this text to the terminal's clipboard; answer with ``ConsoleEvent/done(_:)`` or
    /// ``ConsoleEvent/trouble(_:)``.
    case copy(String)
    /// Give the terminal to the user's editor with this text; answer with ``ConsoleEvent/edited(_:)``.
    case edit([UInt8], isJSON: Bool)
    /// Write this table to a new file in the working directory; answer in the same way.
    case export(TableExport)
    /// Write the console's recent history to a new file; answer in the same way.
    case save(SavePast)
    /// Open this context and wait until it answers; answer with ``ConsoleEvent/contextOpened(_:_:)``.
    case openContext(Ticket, String, Login?)
    /// Put the state of this open context on the screen.
    case showContext(String)
    /// Notify the user of problems, with the bell or the user's command.
    case notify(Notice)
    /// Draw every cell again.
    case redraw
    /// Restore the terminal and stop until the shell continues the process.
    case suspend
    /// End the console.
    case quit
}

/// A request of any type, as a part of an effect that tests can compare.
struct AnyRequest: Hashable, Sendable {
    let base: any PanelRequest

    static func == (left: Self, right: Self) -> Bool { AnyHashable(left.base) == AnyHashable(right.base) }
    func hash(into hasher: inout Hasher) { hasher.combine(base) }
}
