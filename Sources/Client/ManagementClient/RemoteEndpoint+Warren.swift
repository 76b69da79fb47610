import NIOHTTP1
package import WarrenManagementModel

/// Requests that only a Warren broker supports: injecting faults, and reading the timeline of its cluster.
extension RemoteEndpoint: FaultInjecting, TimelineRecording {
    private static let faultsPath = "/api/warren/faults"
    private static let timelinePath = "/api/warren/timeline"

    /// - Throws: `forbidden` without the tag administrator.
    package func faults() async throws(EndpointError) -> FaultState {
        try await get(Self.faultsPath, "the faults", tag: "administrator")
    }

    /// - Throws: `forbidden` without the tag administrator.
    package func inject(_ fault: Fault) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .POST, path: Self.faultsPath, resource: fault.description, doing: "carrying out",
                tagNeeded: "administrator", body: try HTTPTransport.encode(fault)))
    }

    /// Chooses the queues whose confirms are recorded.
    package func watch(_ queues: [QueueID]) async throws(EndpointError) {
        try await send(
            HTTPTransport.Request(
                method: .PUT, path: "/api/warren/watch", resource: "the watch", doing: "changing",
                body: try HTTPTransport.encode(queues)))
    }

    /// - Throws: `forbidden` without the tag monitoring.
    package func timeline(seconds: Int) async throws(EndpointError) -> ClusterTimeline {
        try await get("\(Self.timelinePath)?seconds=\(seconds)", "the timeline", tag: "monitoring")
    }

    /// Sends a GET request to a Warren broker, and returns the error with which it refuses; nil if it succeeds. Errors
    /// of the connection or the login are thrown instead.
    private func refusal(of path: String) async throws(EndpointError) -> EndpointError? {
        do throws(EndpointError) {
            _ = try await perform(HTTPTransport.Request(method: .GET, path: path, resource: "its capabilities"))
            return nil
        } catch {
            switch error {
            case .unreachable, .noManagement, .timedOut, .unauthorized, .cancelled, .throttled, .tunnelFailed,
                .passwordMissing:
                throw error
            case .notFound, .refused, .noUsableListener, .notBegun, .forbidden, .server, .malformed, .notRecorded,
                .notPermitted, .diskFailed:
                return error
            }
        }
    }

    /// Finds out whether a Warren broker has fault injection and a timeline, by requesting the path of each.
    /// The capabilities of any other product are returned unchanged.
    func probe(_ capabilities: EndpointCapabilities) async throws(EndpointError) -> EndpointCapabilities {
        guard capabilities.has(.warrenAPI) else { return capabilities }
        var capabilities = capabilities
        capabilities.injectsFaults = try await refusal(of: Self.faultsPath) == nil
        capabilities.recordsTimeline = try await refusal(of: Self.timelinePath + "?seconds=1") == nil
        return capabilities
    }
}
