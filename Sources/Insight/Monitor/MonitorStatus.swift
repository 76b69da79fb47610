package import WarrenManagementModel

/// The state of the connection to the endpoint in use.
package enum MonitorStatus: Hashable, Sendable {
    /// No answer yet, or trying the next endpoint.
    case connecting
    /// Answering; everything visible is fresh.
    case live
    /// Answering, but something visible has missed two refreshes.
    case stale
    /// No endpoint can be reached; the error is that of the last one.
    case unreachable(EndpointError)
    /// The endpoint answers but does not accept the user.
    case refused(EndpointError)

    /// Why the endpoint does not answer; nil if it answers, or if the monitor is still connecting.
    package var error: EndpointError? {
        switch self {
        case .unreachable(let error), .refused(let error): error
        case .connecting, .live, .stale: nil
        }
    }
}
