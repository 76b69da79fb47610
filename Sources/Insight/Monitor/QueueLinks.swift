package import WarrenManagementModel

/// The AMQP 1.0 links that consume a queue. The broker's answer for a queue does not name the clients of these links,
/// so they are found by searching the connections.
package struct QueueLinks: Hashable, Sendable {
    /// At most this many connections are asked for their sessions, because each one takes a separate request.
    package static let maxConnections = 20

    package struct Found: Hashable, Sendable {
        package var connection: ConnectionInfo
        package var link: SessionInfo.Link
    }

    package var found: [Found] = []
    /// Whether connections were left out of the search.
    package var isPartial = false
    /// Why the search has ended early.
    package var error: EndpointError?

    /// Searches the AMQP 1.0 connections of the queue's vhost for links that consume the queue. If a request fails, the
    /// result has the error and the links that were found until then.
    static func search(_ endpoint: any Inspecting, for queue: QueueID) async -> QueueLinks {
        var links = QueueLinks()
        do throws(EndpointError) {
            let page = try await endpoint.connections(ListRequest(vhost: queue.vhost))
            let connections = page.items.filter(\.hasSessions)
            links.isPartial = !page.isWhole || connections.count > maxConnections
            for connection in connections.prefix(maxConnections) {
                do throws(EndpointError) {
                    let outgoingLinks = try await endpoint.sessions(of: connection.name).flatMap(\.outgoing)
                    for link in outgoingLinks where link.queue.exact == queue.name.exact {
                        links.found.append(Found(connection: connection, link: link))
                    }
                } catch .notFound {
                    // The connection has closed since it was listed.
                }
            }
        } catch {
            links.error = error
        }
        return links
    }
}

extension Inspecting {
    /// The sessions of an AMQP 1.0 connection.
    ///
    /// - Throws: If the endpoint does not report sessions, or the request fails.
    func sessions(of connection: String) async throws(EndpointError) -> [SessionInfo] {
        guard let endpoint = self as? any SessionInspecting else {
            throw .refused("the sessions", reason: "\(address) does not report them")
        }
        return try await endpoint.sessions(connection: connection)
    }
}
