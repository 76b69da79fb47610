import WarrenCluster
import WarrenManagementModel

extension FlowReading {
    /// Reads the samples that the broker has kept of the last `span`. A broker without them gives its current rates.
    static func ask(_ endpoint: any Inspecting, about id: QueueID, span: Milliseconds) async throws(EndpointError)
        -> Self
    {
        let broker = try await endpoint.capabilities()
        guard broker.has(.keptCounters), broker.keepsHistory, let rabbitMQ = endpoint as? any Surveying else {
            let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
            return Self(
                id: id, samples: currentSample(of: queue), timestamp: nil, consumers: consumers(of: queue, on: broker))
        }
        let stepSeconds = Int(QueueFlow.step.inSeconds)
        let (queue, kept, timestamp) = try await rabbitMQ.queueWithSamples(
            id, span: QueueFlow.index(at: span) * stepSeconds, step: stepSeconds)
        return Self(
            id: id, samples: samples(of: queue, kept), timestamp: timestamp.map { Milliseconds($0) },
            consumers: consumers(of: queue, on: broker))
    }
}
