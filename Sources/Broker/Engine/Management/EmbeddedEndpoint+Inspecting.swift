internal import WarrenAMQP
package import WarrenManagementModel

/// Lists exchanges, bindings, connections, channels, consumers and vhosts.
extension EmbeddedEndpoint {
    /// One page of the exchanges, by vhost and name.
    /// - Throws: `unreachable` if the node has stopped.
    package func exchanges(_ request: ListRequest) async throws(EndpointError) -> Page<ExchangeInfo> {
        let (authoritativeList, listsByNode, _) = try await askAboutObjects {
            (node, reply: @escaping @Sendable ([ExchangeInfo]) -> Void) in
            let visibleHosts = node.topology.sortedVirtualHosts.filter { sees(contentsOf: $0.name) }
            let infos: [ExchangeInfo] = visibleHosts.flatMap { host in
                host.sortedExchanges.map { exchange in node.info(of: exchange, in: host) }
            }
            reply(infos)
        }
        return request.page(of: Self.combined(authoritativeList, listsByNode), name: \.name, vhost: \.vhost)
    }

    /// The bindings of a queue or an exchange, or all bindings of a vhost grouped by exchange. A queue's implicit
    /// binding to the default exchange comes first.
    /// - Throws: `notFound` if there is no such queue or exchange; `unreachable` if the node has stopped.
    package func bindings(_ scope: BindingScope) async throws(EndpointError) -> [BindingInfo] {
        if case .all(let vhost) = scope { return try await allBindings(vhost) }
        // `ask` takes a nil reply to mean that the node has stopped, and throws. The reply is therefore wrapped in
        // `.some`, so only the inner optional of `answer` can be nil, which means that there is no such object.
        let answer: [BindingInfo]?? = try await ask { node, reply in reply(.some(node.bindings(scope))) }
        guard case .some(.some(let bindings)) = answer else {
            switch scope {
            case .toQueue(let id): throw .notFound(Self.title(queue: id.name, id.vhost))
            case .fromExchange(let id), .toExchange(let id): throw .notFound(Self.title(exchange: id.name, id.vhost))
            case .all: return []
            }
        }
        return bindings
    }

    /// All bindings of a vhost, or of all vhosts. This asks for one exchange at a time, so that a long list does not
    /// block the node's loop.
    private func allBindings(_ vhost: String?) async throws(EndpointError) -> [BindingInfo] {
        var bindings: [BindingInfo] = []
        var request = ListRequest(vhost: vhost)
        while true {
            let page = try await exchanges(request)
            for exchange in page.items {
                do throws(EndpointError) {
                    bindings += try await self.bindings(.fromExchange(exchange.id))
                } catch .notFound {
                    // The exchange has been deleted since it was listed.
                }
            }
            guard page.page < page.pageCount else { return bindings }
            request.page += 1
        }
    }

    /// One page of the client connections, oldest first.
    /// - Throws: `unreachable` if the node has stopped.
    package func connections(_ request: ListRequest) async throws(EndpointError) -> Page<ConnectionInfo> {
        let lists: [[ConnectionInfo]] = try await askAll { node, reply in
            var infos: [ConnectionInfo] = []
            node.visitConnections({ infos.append(node.info(of: $0)) }, finished: { reply(infos) })
        }
        return request.page(of: lists.joined().filter { sees(clientsOf: $0.user) }, name: \.name, vhost: \.vhost)
    }

    /// One page of the channels, by connection and number.
    /// - Throws: `unreachable` if the node has stopped.
    package func channels(_ request: ListRequest) async throws(EndpointError) -> Page<ChannelInfo> {
        let lists: [[ChannelInfo]] = try await askAll { node, reply in
            var infos: [ChannelInfo] = []
            node.visitChannels(
                { infos.append(node.info(of: $0, withConsumers: false)) }, finished: { reply(infos) })
        }
        return request.page(of: lists.joined().filter { sees(clientsOf: $0.user) }, name: \.name, vhost: \.vhost)
    }

    /// One channel with its consumers.
    /// - Throws: `notFound` if there is no such channel; `forbidden` if the user may not see the channel.
    package func channel(name: String) async throws(EndpointError) -> ChannelInfo {
        let answers: [ChannelInfo?] = try await askAll { node, reply in
            for connection in node.clientConnections {
                for channel in connection.sortedChannels where channel.name == name {
                    return reply(.some(node.info(of: channel, withConsumers: true)))
                }
            }
            // This node has no such channel. A plain nil would mean that the node has stopped.
            reply(.some(nil))
        }
        guard let channel = answers.compactMap({ $0 }).first else { throw .notFound("channel '\(name)'") }
        guard sees(clientsOf: channel.user) else { throw .forbidden("channel '\(name)'", tagNeeded: "monitoring") }
        return channel
    }

    /// The consumers in `vhost`, or in all vhosts if it is nil.
    /// - Throws: `unreachable` if the node has stopped.
    package func consumers(vhost: String?) async throws(EndpointError) -> [ConsumerInfo] {
        let lists: [[ConsumerInfo]] = try await askAll { node, reply in
            var infos: [ConsumerInfo] = []
            node.visitQueues(
                perSlice: Limits.listedPerSlice,
                { queue in
                    let isInRequestedVhost = vhost == nil || queue.virtualHost.name.exact == vhost.exact
                    guard isInRequestedVhost else { return }
                    // Skip a classic queue of another node, because that node lists all its consumers. For a quorum
                    // queue, each node lists the consumers of its own clients.
                    guard queue.relayed == nil else { return }
                    infos += queue.subscribed.map(node.info(of:))
                }, finished: { reply(infos) })
        }
        return lists.joined().filter { sees(clientsOf: $0.channelDetails?.user) }
    }

    /// The vhosts that the user may see, sorted by name, with their message counts summed over all queues and nodes.
    /// - Throws: `unreachable` if the node has stopped.
    package func vhosts() async throws(EndpointError) -> [VhostInfo] {
        let (authoritativeList, listsByNode, _) = try await askAboutObjects { node, reply in
            var sums = NameTable<QueueSums>()
            node.visitQueues(
                { queue in sums[queue.virtualHost.name, default: QueueSums()].add(queue) },
                finished: {
                    let counters = node.countersByVirtualHost
                    reply(
                        node.topology.sortedVirtualHosts.map { host in
                            Self.info(
                                of: host, sums[host.name] ?? QueueSums(), counters[host.name] ?? MessageCounters())
                        })
                })
        }
        // Without an account, the caller is the program that runs the broker, which sees every vhost.
        return Self.combined(authoritativeList, listsByNode).filter { account?.sees(vhost: $0.name) ?? true }
    }

    private static func info(of host: VirtualHost, _ sum: QueueSums, _ counters: MessageCounters) -> VhostInfo {
        var info = VhostInfo(name: host.name)
        let metadata = host.metadata
        info.description = metadata.description
        info.tags = metadata.tags
        info.defaultQueueType = metadata.defaultQueueType
        info.tracing = host.isTracing
        info.messagesReady = sum.ready
        info.messagesUnacknowledged = sum.unacked
        info.messages = sum.ready + sum.unacked
        info.messageStats = host.samples.stats(counters, withPublisher: true)
        return info
    }
}

extension Node {
    /// The bindings of a queue or an exchange; nil if it does not exist.
    fileprivate func bindings(_ scope: BindingScope) -> [BindingInfo]? {
        switch scope {
        case .toQueue(let id):
            guard let host = topology.virtualHosts[id.vhost], host.queuesByName[id.name] != nil else { return nil }
            let implicit = BindingInfo(vhost: id.vhost, source: "", destination: id.name, routingKey: id.name)
            return [implicit]
                + host.bindings(to: .queue(id.name)).map { info(of: $0.binding, from: $0.source, in: host) }
        case .toExchange(let id):
            guard let host = topology.virtualHosts[id.vhost], host.exchanges[id.name] != nil else { return nil }
            return host.bindings(to: .exchange(id.name)).map { info(of: $0.binding, from: $0.source, in: host) }
        case .fromExchange(let id):
            guard let host = topology.virtualHosts[id.vhost], let exchange = host.exchanges[id.name] else { return nil }
            // The default exchange stores no bindings. Every queue is implicitly bound to it by its name.
            if id.name.isEmpty {
                return host.queuesByName.sortedNames.map {
                    BindingInfo(vhost: id.vhost, source: "", destination: $0, routingKey: $0)
                }
            }
            return exchange.bindings.map { info(of: $0, from: exchange, in: host) }
        // All bindings of a vhost are collected by `EmbeddedEndpoint.allBindings` instead, one exchange at a time.
        case .all: return nil
        }
    }
}
