/// One link from an upstream to a federated exchange or queue: an item of `/api/federation-links`. It never holds a
/// password.
package struct FederationLink: Hashable, Sendable, Codable {
    /// The vhost of the federated exchange or queue.
    package var vhost: String
    /// The name of the upstream.
    package var upstream: String
    /// "exchange" or "queue".
    package var type: String
    /// The name of the federated exchange or queue.
    package var resource: String
    /// The name of the exchange or queue at the upstream; LavinMQ does not report it.
    package var upstreamResource: String?
    /// The URI of the upstream broker, with its password hidden.
    package var uri: String?
    /// "starting", "running", "error" or "shutdown"; on LavinMQ also "stopped", "terminating" and "terminated".
    package var status: String?
    /// Why the link is not running.
    package var error: String?
    /// When its status changed, in the broker's own time format.
    package var since: String?
    /// The node that runs it.
    package var node: String?
    /// The broker's identifier for the link. Restarting the link requires this and ``node``.
    package var id: String?
    /// The channel on which it publishes the upstream's messages.
    package var channel: ChannelInfo?

    enum CodingKeys: String, CodingKey {
        case vhost, upstream, type, resource, uri, status, error, node, id
        case upstreamResource = "upstream_resource"
        case since = "timestamp"
        case channel = "local_channel"
    }

    /// Reads a link in either broker's format. LavinMQ puts the name of the federated object in the field `resource`.
    /// RabbitMQ names the fields after the link's type, such as `queue` and `upstream_queue`.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        let otherFields = try decoder.container(keyedBy: FieldName.self)
        vhost = try container.decode(String.self, forKey: .vhost)
        upstream = try container.decode(String.self, forKey: .upstream)
        type = try container.decode(String.self, forKey: .type)
        resource = try container.text(.resource) ?? otherFields.decode(String.self, forKey: FieldName(type))
        upstreamResource = container.text(.upstreamResource) ?? otherFields.text(FieldName("upstream_" + type))
        uri = container.text(.uri)?.hidingPasswords
        status = container.text(.status)
        error = container.text(.error)?.hidingPasswords
        since = container.text(.since)
        node = container.text(.node)
        id = container.text(.id)
        channel = container.lenient(.channel)
    }
}

extension FederationLink {
    /// A link that a policy calls for, and that the broker does not list. `type` is "exchange" or "queue".
    package init(missingFrom upstream: String, type: String, resource: ObjectID) {
        vhost = resource.vhost
        self.upstream = upstream
        self.type = type
        self.resource = resource.name
        error = "a policy calls for it, but the broker has not started it"
    }
}
