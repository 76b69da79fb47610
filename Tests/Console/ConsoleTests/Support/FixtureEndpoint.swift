import WarrenManagementModel

/// A RabbitMQ with the cluster of ``Fixture``, for what is read before a confirmation.
struct FixtureEndpoint: Inspecting {
    let address = "http://mq.example:15672"
    var version = "4.3.6"
    var policyList: [PolicyInfo] = []
    /// The queues that can be read one by one.
    var readable: [QueueInfo] = []
    var queueList = Fixture.queues(step: 0)
    var nodeList = Fixture.nodes
    var channelList = Fixture.channels
    var totals = Fixture.overview(step: 0)
    var user: EndpointUser?
    var hasPolicies: Bool?

    func capabilities() -> EndpointCapabilities {
        var broker = EndpointCapabilities(
            product: .rabbitMQ, version: version, hasPolicies: hasPolicies ?? !policyList.isEmpty)
        broker.user = user
        return broker
    }

    func overview() -> Overview { totals }

    func nodes() -> [NodeInfo] { nodeList }

    func queues(_ request: QueuePageRequest) -> Page<QueueInfo> { Page(whole: queueList) }

    func queue(vhost: String, name: String) throws(EndpointError) -> QueueInfo {
        if let queue = readable.first(where: { $0.id == QueueID(vhost: vhost, name: name) }) { return queue }
        throw .notFound("queue '\(name)' in vhost '\(vhost)'")
    }

    func exchanges(_ request: ListRequest) -> Page<ExchangeInfo> { Page(whole: Fixture.exchanges) }

    func bindings(_ scope: BindingScope) -> [BindingInfo] { [] }

    func connections(_ request: ListRequest) -> Page<ConnectionInfo> { Page(whole: Fixture.connections) }

    func channels(_ request: ListRequest) -> Page<ChannelInfo> {
        request.page(of: channelList, name: \.name, vhost: \.vhost)
    }

    func channel(name: String) throws(EndpointError) -> ChannelInfo { throw .notFound(name) }

    func consumers(vhost: String?) -> [ConsumerInfo] { Fixture.consumers }

    func vhosts() -> [VhostInfo] { [VhostInfo(name: "/")] }

    func policies(vhost: String?) -> [PolicyInfo] { policyList }
}
