import Logging
import NIOHTTP1
import WarrenManagementModel

/// Everything that this module logs. No line has a header, a body or the broker's reason for a refusal, because those
/// may hold secrets.
extension Logger {
    static let client = Logger(label: "warren.client")

    /// Logs one request. A server's error and a missing reply are warnings. Refusals are not, because Warren provokes
    /// them to learn what a broker offers.
    func request(
        _ request: HTTPTransport.Request, to address: String, _ outcome: Result<HTTPTransport.Reply, EndpointError>,
        after time: Duration
    ) {
        func write(_ result: @autoclosure () -> String, isFailure: Bool) {
            log(
                level: isFailure ? .warning : .debug,
                "\(request.method.rawValue) \(address)\(request.path): \(result()), \(Int(time / .milliseconds(1))) ms")
        }
        switch outcome {
        case .success(let reply):
            let isServerError = reply.status >= 500 && reply.status != request.answeringStatus
            write("\(reply.status), \(reply.size) bytes", isFailure: isServerError)
        case .failure(.unreachable(_, let reason, _)): write("no reply (\(reason))", isFailure: true)
        case .failure(let error): write("no reply (\(error))", isFailure: error != .cancelled)
        }
    }

    /// Logs what Warren has concluded about a broker and about its user.
    func conclusions(_ capabilities: EndpointCapabilities, from overview: Overview, at address: String) {
        info("\(address): the broker is \(capabilities.productTitle)")
        info("\(address): statistics are \(overview.statisticsDisabled == true ? "off" : "on")")
        guard let user = capabilities.user else { return info("\(address): the user's rights are unknown") }
        let rights = EndpointUser.Tag.allCases.filter(user.has).map(\.rawValue).joined(separator: ", ")
        info("\(address): user '\(user.name)' has the rights of these tags: \(rights.isEmpty ? "none" : rights)")
    }
}
