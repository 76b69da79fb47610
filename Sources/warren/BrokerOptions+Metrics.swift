import ManagementServer

extension BrokerOptions {
    /// Opens a metrics port for each node, if `--metrics-port` asks for them. If one cannot be opened, the broker stops.
    ///
    /// The port of a node that is down stays open and answers 503, which Prometheus counts as down.
    func openMetrics(of running: RunningServices, _ settings: ManagementSettings, isEncrypted: Bool) async throws
        -> RunningServices
    {
        guard let first = metricsPort else { return running }
        var (running, settings) = (running, settings)
        settings.servesOnlyMetrics = true
        do {
            for (place, endpoint) in running.nodeEndpoints.enumerated() {
                running.metrics.append(
                    try await ManagementListener.start(
                        endpoint, host: bind, port: first == 0 ? 0 : first + place, isEncrypted: isEncrypted,
                        settings: settings))
            }
            return running
        } catch let error as ManagementListenError {
            try await running.stop()
            throw Failure(
                "the metrics port \(error.host):\(error.port) cannot be opened: \(error.reason). "
                    + "Choose another with --metrics-port; 0 means any free one", .unavailable)
        }
    }
}
