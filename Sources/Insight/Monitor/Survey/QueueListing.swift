import Foundation
import WarrenDiagnosis
package import WarrenManagementModel

/// Reads the queues of one vhost, or of all, once. A diagnosis of just those gives their ages and the traffic that the
/// broker does not count.
package struct QueueListing: Sendable {
    /// No further samples are requested after this time, so on a large broker some ages stay unknown.
    private static let patience = Duration.seconds(5)
    /// The lists that decide what a queue is for, and whether its traffic is counted.
    private static let supportingLists: [Source] = [.nodes, .exchanges, .bindings, .connections]

    private let reader: BrokerReader
    private var endpoint: any Inspecting { reader.endpoint }
    private let vhost: String?

    /// A state with every queue in the order of `request`, the overview, the vhosts and the diagnosis of the queues.
    /// - Throws: If one of the first three cannot be read.
    package static func read(
        _ request: QueuePageRequest, at endpoint: any Inspecting, options: DiagnosisOptions, noting gaps: ListGaps
    )
        async throws(EndpointError) -> MonitorState
    {
        let listing = Self(reader: endpoint.reader.noting(gaps), vhost: request.vhost)
        let broker = try await endpoint.capabilities()
        let overview = try await endpoint.overview()
        let ((queues, pasts), lists, vhosts) = try await concurrently { () throws(EndpointError) in
            let queues = try await listing.reader.queues(in: request.vhost, with: .statistics)
            return (queues, await listing.pasts(of: queues))
        } and: { () throws(EndpointError) in
            await supportingLists.mapAtOnce { await listing.readings(of: $0, on: broker) }.flatMap {
                (try? $0.get()) ?? []
            }
        } and: { () throws(EndpointError) in
            try await endpoint.reader.vhosts()
        }

        var state = MonitorState(endpoints: [endpoint.address], queues: request)
        state.status = .live
        state.wallClock = Date.now.timeIntervalSince1970
        // The nodes have shown how often the statistics change.
        let profile = BrokerProfile(try await endpoint.capabilities())
        state.capabilities = broker
        state.overview.store(overview, at: .zero)
        state.vhosts.store(vhosts, at: .zero)
        state.queues.store(try request.ordered(queues), at: .zero)

        var diagnosis = Diagnosis(patience: options.patience, maxWaits: options.maxWaits, wallClock: state.wallClock)
        let unneeded: [Reading] = [.policies([]), .channels([])]
        for reading in [.broker(profile), .overview(overview), .queues(queues)] + lists + unneeded + pasts {
            diagnosis.record(reading, at: 0)
        }
        diagnosis.evaluate(at: 0)
        state.problems = diagnosis.log
        return state
    }

    /// One of the ``supportingLists``. The connections come with the consumers and the links that use them.
    private func readings(of source: Source, on broker: EndpointCapabilities) async -> [Reading] {
        let list = await reading(of: source, on: broker)
        guard source == .connections else { return [list] }
        // Read after the connections, the consumers need no request for the names of their clients.
        async let consumers = reading(of: .consumers, on: broker)
        guard case .connections(let connections) = list, broker.has(.sessions) else { return [list, await consumers] }
        let linked = connections.filter(\.hasSessions).prefix(QueueLinks.maxConnections)
        let links = await answers(to: linked.map { .links(connection: $0.name) })
        return [list, await consumers] + links
    }

    private func reading(of source: Source, on broker: EndpointCapabilities) async -> Reading {
        do throws(EndpointError) {
            return switch source {
            case .nodes where broker.user?.has(.monitoring) == false: .resources([])
            case .nodes: .resources(try await endpoint.nodes().filter { $0.running != false }.map(NodeResources.init))
            case .exchanges: .exchanges(try await reader.exchanges(in: vhost))
            case .bindings: .bindings(try await reader.bindings(.all(vhost: vhost)))
            case .consumers: .consumers(try await reader.consumers(in: vhost))
            default: .connections(try await reader.connections(in: vhost))
            }
        } catch {
            return .failed(source, reason: error.message)
        }
    }

    /// The samples of the queues that hold messages, the fullest first. A queue whose samples do not come has no age.
    private func pasts(of queues: [QueueInfo]) async -> [Reading] {
        let holding = queues.filter { $0.messages ?? 0 > 0 && $0.type != .stream }
        let ids = holding.sorted { $0.messages ?? 0 > $1.messages ?? 0 }.map(\.id)
        let samples = (try? await reader.samples(of: ids, until: .now + Self.patience)) ?? [:]
        return ids.compactMap { samples[$0] }.map { .queue($0.queue, past: $0.past) }
    }

    private func answers(to requests: [DetailRequest]) async -> [Reading] {
        let results = await requests.mapAtOnce { request throws(EndpointError) in try await request.read(at: endpoint) }
        return zip(requests, results).map { (try? $1.get()) ?? .unanswered($0) }
    }
}
