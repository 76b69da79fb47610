import Synchronization
package import WarrenManagementModel

/// Lists of queues. Unlike the other lists, these are sorted by the broker.
extension RemoteEndpoint {
    /// One page of the queues, sorted and filtered by the broker. If the page does not exist any more, because queues
    /// were deleted meanwhile, this returns the first page.
    ///
    /// RabbitMQ answers 500 to a sorted list while two nodes have statistics of the same queue, as after a change of
    /// its leader (seen on 3.10.8, 4.0.5 and 4.3.6). The page is then unsorted (``Page/isUnsorted``).
    package func queues(_ request: QueuePageRequest) async throws(EndpointError) -> Page<QueueInfo> {
        let capabilities = try await capabilities()
        let canFallBackToCounts = request.withStatistics && capabilities.listsWithoutStatistics
        guard canFallBackToCounts else { return try await queues(request, capabilities) }
        return try await readWithFallback(.queues) { withStatistics throws(EndpointError) in
            if withStatistics, !areStatisticsOff { return try await queues(request, capabilities) }
            // The statistics are off or failing. Request only the message counts, and add the settings that such a page
            // lacks.
            var totalsRequest = request
            totalsRequest.withStatistics = false
            var page = try await queues(totalsRequest, capabilities)
            try await addSettings(to: &page, of: request)
            if let figures = await figures() {
                for index in page.items.indices { figures.complete(&page.items[index]) }
            }
            return page
        }
    }

    /// RabbitMQ formats every queue for each page, so the pages of 3,000 queues cost it twice as much as one list. One list
    /// also shows them at one moment.
    package func allQueues(in vhost: String?, with figures: QueueFigures) async throws(EndpointError) -> Page<
        QueueInfo
    >? {
        let query =
            switch figures {
            case .settings: "?disable_stats=true"
            case .counts: try await capabilities().listsWithoutStatistics ? Self.countsQuery : ""
            case .statistics: ""
            case .contents: "?columns=vhost,name,messages,message_bytes,message_bytes_persistent"
            }
        // Only the pages can make up for missing statistics.
        if figures == .statistics, areStatisticsOff || areStatisticsFailing { return nil }
        let request = QueuePageRequest(vhost: vhost)
        var list: Page<QueueInfo>
        do throws(EndpointError) {
            list = try await getUnpaged(request.unpagedPath + query, Self.listTitle(request), tag: "management").page
        } catch let error where figures == .counts || figures == .statistics {
            switch error {
            // The list may be too long or too slow for one reply, or its statistics may fail.
            case .malformed, .timedOut, .server(500, _), .server(504, _), .notFound, .refused: return nil
            default: throw error
            }
        }
        guard list.isWhole else { return nil }
        for index in list.items.indices where list.items[index].node == nil { addNode(to: &list.items[index]) }
        return list
    }

    /// Asks for the queue's own counts in place of the statistics.
    static let countsQuery = "?disable_stats=true&enable_queue_totals=true"

    package func singleQueue(_ id: QueueID, with figures: QueueFigures) async throws(EndpointError) -> QueueInfo? {
        guard id.name.urlProblem == nil else { return nil }
        let broker = try await capabilities()
        guard figures == .settings || figures == .counts, broker.listsWithoutStatistics else {
            return try await queue(vhost: id.vhost, name: id.name)
        }
        guard broker.has(.countsSingleQueues) else { return nil }
        var queue: QueueInfo
        do throws(EndpointError) {
            queue = try await getObject(Self.path("queues", id) + Self.countsQuery, Self.title("queue", id))
        } catch .malformed, .server(500, _) {
            return nil
        }
        // Only the list describes a queue that is down.
        guard queue.messages != nil || queue.type == .stream else { return nil }
        if mayBeLedElsewhere(queue) {
            queue.setCounts(from: figures == .counts ? try await countsOfLeader(of: id) : nil)
        }
        return queue
    }

    package func allQueueOutlines() async throws(EndpointError) -> Page<QueueOutline>? {
        try await getUnpaged(
            "/api/queues?disable_stats=true&columns=" + QueueOutline.columns, "the list of queues", tag: "management",
            lifetime: ReplyCache.longLifetime
        ).page
    }

    package func allQueueCounts() async throws(EndpointError) -> Page<QueueCounts.Entry>? {
        guard try await capabilities().has(.cheapColumns) else { return nil }
        let counters = ["deliver_get", "ack", "deliver_no_ack", "get_no_ack"].map { ",message_stats.\($0)" }
        let columns = "vhost,name,type,messages,messages_ready,messages_unacknowledged,consumers" + counters.joined()
        return try await getList(
            "/api/queues?columns=" + columns, "the list of queues", tag: "management",
            lifetime: ReplyCache.longLifetime,
            convert: { (row: CountedQueue) in row.entry }
        ).page
    }

    /// Requests a page in the way that this broker supports. If sorting fails with status 500, or did so within
    /// ``sortRetry``, the page is returned unsorted.
    private func queues(
        _ request: QueuePageRequest, _ capabilities: EndpointCapabilities
    ) async throws(EndpointError) -> Page<QueueInfo> {
        var request = request
        if !capabilities.listsWithoutStatistics { request.withStatistics = true }
        // By default, RabbitMQ's name filter ignores the case of ASCII letters only.
        if capabilities.has(.asciiOnlyFilter) { request = request.withUnicodeFilter }
        if capabilities.has(.filtersBytes), request.usesRegex {
            // Warren's API matches regular expressions against bytes, not characters, so fetch the whole list and
            // filter it here.
            return try request.page(of: try await get(request.unpagedPath, Self.listTitle(request), tag: "management"))
        }
        guard let sort = request.sort else { return try await existingPage(request) }
        if let failedAt = failedSorts.withLock({ $0[sort] }), .now - failedAt < Self.sortRetry {
            return try await unsortedPage(request)
        }
        do throws(EndpointError) {
            return try await existingPage(request)
        } catch .server(status: 500, _) {
            let page = try await unsortedPage(request)
            failedSorts.withLock { $0[sort] = .now }
            return page
        }
    }

    /// After the broker has failed to sort the queues by a field, it is not asked to do so again for this long, because
    /// it logs a crash report at each failure.
    private static let sortRetry: Duration = .seconds(60)

    /// The start of RabbitMQ's error text for a page number beyond the last page (`page_out_of_range`).
    static let pageOutOfRange = "Page out of range"

    static func listTitle(_ request: QueuePageRequest) -> String {
        title(ofVhost: request.vhost) ?? "the list of queues"
    }

    private func unsortedPage(_ request: QueuePageRequest) async throws(EndpointError) -> Page<QueueInfo> {
        var unsortedRequest = request
        unsortedRequest.sort = nil
        unsortedRequest.descending = false
        var page = try await existingPage(unsortedRequest)
        page.isUnsorted = true
        return page
    }

    /// The requested page, or the first page if the list has shrunk and that page no longer exists.
    private func existingPage(_ request: QueuePageRequest) async throws(EndpointError) -> Page<QueueInfo> {
        do throws(EndpointError) {
            return try await page(request)
        } catch .refused(_, let reason) where request.page > 1 && reason.hasPrefix(Self.pageOutOfRange) {
            var firstPageRequest = request
            firstPageRequest.page = 1
            return try await page(firstPageRequest)
        }
    }

    /// Requests one page, and fills in the node of queues that lack one. If the broker sends the whole list instead, it
    /// is sorted and paged here.
    private func page(_ request: QueuePageRequest) async throws(EndpointError) -> Page<QueueInfo> {
        let list: RemoteList<QueueInfo> = try await getList(request.path, Self.listTitle(request), tag: "management")
        var page = list.isPaged ? list.page : try request.page(of: list.items)
        page.unreadableCount = list.page.unreadableCount
        for index in page.items.indices where page.items[index].node == nil { addNode(to: &page.items[index]) }
        return page
    }
}

/// Keeps only the counts of each queue while a long list is decoded.
private struct CountedQueue: Decodable {
    let entry: QueueCounts.Entry

    init(from decoder: any Decoder) throws { entry = QueueCounts.Entry(try QueueInfo(from: decoder)) }
}
