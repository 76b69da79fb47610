import WarrenDiagnosis
import WarrenManagementModel

extension Resource {
    /// Requested first. The poller keeps the answer itself.
    static let capabilities: Resource = Resource("capabilities") { _ in
        Query(fetch: { call throws(EndpointError) in try await call.endpoint.capabilities() }, keep: { _, _, _ in })
    }

    /// Totals and rates of the broker.
    package static let overview: Resource = Resource("overview", sample: \.overview.outline) { poller in
        let recounts = poller.precautions.recounts
        return Query { call throws(EndpointError) in
            let overview = try await call.endpoint.overview()
            return recounts ? try await overview.recounted(at: call.endpoint) : overview
        } keep: { core, overview, now in
            core.identify(overview.node, at: core.poller.endpoint)
            core.tell(.overview(overview), at: now)
            core.state.overview.value = core.state.history.record(overview, at: now)
            // Counts from the management API come seldom, so the rows are read as often as the overview.
            if !core.counting.list.isFromPrometheus { core.counting.list.beginRound(at: now) }
        }
    }

    /// The nodes of the cluster, by name.
    package static let nodes: Resource = Resource("nodes", sample: \.nodes.outline) { _ in
        Query { call throws(EndpointError) in
            try await call.endpoint.nodes()
        } keep: { core, nodes, now in
            core.keep(nodes, at: now)
        }
    }

    /// One page of the queues, or the counts of all queues, from which the monitor makes the page.
    package static let queues: Resource = Resource(
        "queues", sample: \.queues.outline, isPerVhost: true,
        pace: { poller in
            var pace = Pace.list(poller)
            pace.backOff = poller.countsInterval
            return pace
        },
        query: { poller in
            let request = poller.page
            if poller.isCounting { return .counts(vhost: request.vhost) }
            let recounts = poller.precautions.recounts
            return Query(request) { call throws(EndpointError) in
                let page = try await call.endpoint.queues(request)
                return recounts ? try await page.recounted(request, at: call.endpoint) : page
            } keep: { core, page, now in
                core.keep(page, for: request, at: now)
            }
        })

    /// The selected queue with its consumers.
    static let queue: Resource = Resource("queue", sample: \.queue.outline, demand: .whileSelected) { poller in
        guard let id = poller.selected else { return nil }
        let recounts = poller.precautions.recounts
        return Query(id) { call throws(EndpointError) -> QueueInfo in
            var queue = try await call.endpoint.queue(vhost: id.vhost, name: id.name)
            if recounts { queue.recount(by: try await call.endpoint.listedQueue(id, withStatistics: false)) }
            return queue
        } keep: { core, answer, now in
            var queue: QueueInfo = answer
            // RabbitMQ 4.3 still reports a classic queue as running after its node went down.
            let home = queue.node.flatMap { core.state.cluster[$0] }
            if home?.isAway == true, home?.state != .minority, !queue.isReplicated { queue.state = "down" }
            let isListed = core.state.queues.value?.items.contains { $0.id == queue.id } == true
            core.state.queue.value = core.state.history.record(detail: queue, at: now, asPoint: !isListed)
        }
    }

    /// Some of the counted queues, each in full. Requested only by ``Poller/askOnce(_:_:at:)``.
    static let rows: Resource = Resource("rows") { _ in nil }

    /// The samples that the broker keeps of an object. Requested only by ``Poller/askOnce(_:_:at:)``.
    static let keptSamples: Resource = Resource("kept samples") { _ in nil }

    static let vhosts: Resource = Resource("vhosts", sample: \.vhosts.outline) { _ in
        Query { call throws(EndpointError) in
            try await call.endpoint.vhosts().sorted { $0.name < $1.name }
        } keep: { core, vhosts, now in
            core.tell(.vhosts(vhosts), at: now)
            core.state.vhosts.value = vhosts
        }
    }

    /// The details of the open object.
    static let detail: Resource = Resource(
        "detail", sample: \.detail.outline, demand: .whileSelected,
        pace: { $0.opened?.needsList == true ? .list($0) : .statistics($0) },
        query: { poller in
            guard let target = poller.opened else { return nil }
            return Query(target) { call throws(EndpointError) in
                try await Detail.ask(call.endpoint, for: target)
            } keep: { core, detail, _ in
                core.state.detail.value = detail
            }
        })
}

extension Overview {
    /// The overview with the sums of the counts that the queues give themselves, if these fit one page.
    fileprivate func recounted(at endpoint: any Inspecting) async throws(EndpointError) -> Self {
        let size = EndpointCapabilities.largestPage
        guard objectTotals.queues ?? .max <= size else { return self }
        let queues = try await endpoint.queues(QueuePageRequest(pageSize: size, withStatistics: false)).items
        func sum(_ count: (QueueInfo) -> Int?) -> Int { queues.compactMap(count).reduce(0, &+) }
        var overview = self
        overview.queueTotals.messages?.value = sum(\.messages)
        overview.queueTotals.messagesReady?.value = sum(\.messagesReady)
        overview.queueTotals.messagesUnacknowledged?.value = sum(\.messagesUnacknowledged)
        return overview
    }
}

extension Page<QueueInfo> {
    /// The page with the counts that its quorum queues give themselves, in place of those from the statistics.
    fileprivate func recounted(_ request: QueuePageRequest, at endpoint: any Inspecting) async throws(EndpointError)
        -> Self
    {
        var (plain, page) = (request, self)
        plain.withStatistics = false
        let totals = Dictionary(try await endpoint.queues(plain).items.map { ($0.id, $0) }) { $1 }
        for (place, queue) in items.enumerated() { page.items[place].recount(by: totals[queue.id]) }
        return page
    }
}

extension QueueInfo {
    /// A quorum queue takes the counts of its row in the list without statistics.
    fileprivate mutating func recount(by own: QueueInfo?) {
        guard self.type == .quorum, let own, own.messages != nil else { return }
        (self.messages, self.messagesReady, self.messagesUnacknowledged) = (
            own.messages, own.messagesReady, own.messagesUnacknowledged
        )
    }
}
