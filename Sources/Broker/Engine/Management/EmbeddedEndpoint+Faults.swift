package import WarrenManagementModel

/// Injects faults into the cluster's nodes, and reads the recorded timeline.
extension EmbeddedEndpoint: FaultInjecting, TimelineRecording {
    /// The faults in force now.
    /// - Throws: `EndpointError.refused` if fault injection is not allowed.
    package func faults() async throws(EndpointError) -> FaultState { try await faultInjector().faults() }

    /// Injects or removes a fault of a node or a link.
    /// - Throws: `EndpointError.refused` if fault injection is not allowed.
    package func inject(_ fault: Fault) async throws(EndpointError) { try await faultInjector().inject(fault) }

    /// Chooses the queues whose confirms are recorded.
    /// - Throws: `refused` on a single node, which records no timeline.
    package func watch(_ queues: [QueueID]) async throws(EndpointError) { try await timelineRecorder().watch(queues) }

    /// The timeline of the last `seconds` seconds.
    /// - Throws: `refused` on a single node, which records no timeline.
    package func timeline(seconds: Int) async throws(EndpointError) -> ClusterTimeline {
        try await timelineRecorder().timeline(seconds: seconds)
    }

    private func faultInjector() throws(EndpointError) -> any ClusterAccess {
        guard let cluster, cluster.injectsFaults else {
            throw .refused("the fault", reason: "nodes are hurt only in a cluster that was started with --faults")
        }
        return cluster
    }

    private func timelineRecorder() throws(EndpointError) -> any ClusterAccess {
        guard let cluster else { throw .refused("the timeline", reason: "one node alone records none") }
        return cluster
    }
}
