import WarrenChanges
import WarrenDrillModel
import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenTerminal

/// An input to ``ConsoleState/update(_:at:)``: something the user did, new data from the broker, the result of an
/// ``Effect``, or a tick of the clock.
indirect enum ConsoleEvent: Sendable {
    case key(Key)
    case paste(String)
    case mouse(MouseEvent)
    /// The user's text editor has exited. The result is the edited text, or the reason why editing failed.
    case edited(Result<[UInt8], Editor.Failure>)
    /// Another process asked this one to suspend (SIGTSTP).
    case suspendAsked
    case resize(Size)
    case monitor(MonitorState)
    /// The object that a change affects was read again, so that the confirmation dialog can show current figures.
    case reread(Ticket, Result<BlastRadius, EndpointError>)
    /// The broker that the user wants to switch to has answered, or could not be opened.
    case contextOpened(Ticket, Result<ConsoleBroker, EndpointError>)
    /// A change that was sent to the broker has succeeded or failed.
    case performed(ConsoleOrder, Result<OrderResult, EndpointError>)
    /// A confirmed change was not sent, because the broker no longer fits its plan.
    case surprised(ConsoleOrder, Surprise)
    /// The console has checked whether the broker applied a change that got no reply. `isDone` is nil if the check was
    /// inconclusive.
    case verified(ConsoleOrder, isDone: Bool?)
    /// A panel's request or a running change has reported progress or a result, as effects for the console to apply.
    case news([PanelEffect])
    /// The action log has moves that did not finish because an earlier console process was killed.
    case interrupted([ActionRecord])
    /// The events of earlier runs have been read from the history.
    case earlierEvents([LoggedEvent])
    /// The history has been searched for a moment; nil if it has none.
    case found(HistorySearch, BrokerHistory.Find?)
    /// An action that does not change the broker has succeeded.
    case done(String)
    /// An error that does not belong to a change, but that the user should know.
    case trouble(String)
    /// A periodic event that lets the state act on elapsed time.
    case tick

    /// Whether the event is input from the user, which ends an idle period.
    var isUserInput: Bool {
        switch self {
        case .key, .paste, .mouse, .edited: true
        default: false
        }
    }
}

extension ConsoleEvent {
    /// The end of a change that the executor was given.
    init(_ outcome: Executor.Outcome, of consoleOrder: ConsoleOrder) {
        var ended = consoleOrder
        ended.undo = outcome.undo ?? consoleOrder.undo
        self = outcome.surprise.map { .surprised(ended, $0) } ?? .performed(ended, outcome.result)
    }
}
