import WarrenManagementModel

/// A management API that cannot be reached, except for the answers that it is given.
struct SilentEndpoint: Inspecting {
    var broker: EndpointCapabilities?
    var listing: (@Sendable (QueuePageRequest) -> QueueInfo)?
    var exchangeListing: (@Sendable (ListRequest) -> Page<ExchangeInfo>)?

    let address = "http://mq.example:15672"
    private var silence: EndpointError { .unreachable(address, reason: "connection refused") }

    func capabilities() throws(EndpointError) -> EndpointCapabilities {
        guard let broker else { throw silence }
        return broker
    }
    func overview() throws(EndpointError) -> Overview { throw silence }
    func nodes() throws(EndpointError) -> [NodeInfo] { throw silence }
    func queues(_ request: QueuePageRequest) throws(EndpointError) -> Page<QueueInfo> {
        guard let listing else { throw silence }
        return Page(whole: [listing(request)])
    }
    func queue(vhost: String, name: String) throws(EndpointError) -> QueueInfo { throw silence }
    func exchanges(_ request: ListRequest) throws(EndpointError) -> Page<ExchangeInfo> {
        guard let exchangeListing else { throw silence }
        return exchangeListing(request)
    }
    func bindings(_ scope: BindingScope) throws(EndpointError) -> [BindingInfo] { throw silence }
    func connections(_ request: ListRequest) throws(EndpointError) -> Page<ConnectionInfo> { throw silence }
    func channels(_ request: ListRequest) throws(EndpointError) -> Page<ChannelInfo> { throw silence }
    func channel(name: String) throws(EndpointError) -> ChannelInfo { throw silence }
    func consumers(vhost: String?) throws(EndpointError) -> [ConsumerInfo] { throw silence }
    func vhosts() throws(EndpointError) -> [VhostInfo] { throw silence }
    func policies(vhost: String?) throws(EndpointError) -> [PolicyInfo] { throw silence }
}
