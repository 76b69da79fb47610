import WarrenManagementModel

extension RemoteEndpoint {
    /// The entries of `/api/vhosts`. While a vhost is being deleted, RabbitMQ 4.3 may list an entry without a name.
    /// Such an entry is left out.
    func listedVhosts<Vhost: Decodable & Sendable>() async throws(EndpointError) -> [Vhost] {
        let entries: [Entry<Vhost>] = try await get(
            Self.path(of: .vhosts, in: nil), "the list of vhosts", tag: "management")
        return entries.compactMap(\.vhost)
    }
}

private struct Entry<Vhost: Decodable & Sendable>: Decodable, Sendable {
    private enum CodingKeys: CodingKey { case name }

    let vhost: Vhost?

    init(from decoder: any Decoder) throws {
        vhost = try decoder.container(keyedBy: CodingKeys.self).contains(.name) ? Vhost(from: decoder) : nil
    }
}
