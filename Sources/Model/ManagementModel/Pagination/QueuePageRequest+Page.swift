extension QueuePageRequest {
    /// Cuts this request's page out of a complete list, for endpoints whose broker cannot sort and filter.
    ///
    /// Filters as RabbitMQ does: the name contains the text, or matches the expression anywhere, ignoring case. A page
    /// past the end is empty.
    /// - Throws: ``EndpointError/refused(_:reason:)`` if the expression is invalid, or if matching exceeds its limit on
    ///   the number of steps.
    package func page(of queues: [QueueInfo]) throws(EndpointError) -> Page<QueueInfo> {
        let positionsOnPage = try positions(among: queues.map { QueueSortKey($0, by: sort) })
        return positionsOnPage.replacingItems(by: positionsOnPage.items.map { queues[$0] })
    }

    /// Filters, sorts and pages like ``page(of:)``, but needs only each queue's sort key. The items of the returned
    /// page are indices into `keys`. O(n + pageSize log pageSize) on average.
    package func positions(among keys: [QueueSortKey]) throws(EndpointError) -> Page<Int> {
        let positionsInVhost = keys.indices.filter { vhost == nil || keys[$0].id.vhost.exact == vhost.exact }
        var matchingPositions = try positionsMatchingFilter(positionsInVhost) { keys[$0].id.name }
        if sort != nil {
            let pageRange = Page<Int>.range(of: page, pageSize: pageSize, among: matchingPositions.count)
            matchingPositions.sort(only: pageRange) { keys[$0].isBefore(keys[$1], descending: descending) }
        } else if descending {
            matchingPositions.reverse()
        }
        return Page(slicing: matchingPositions, page: page, pageSize: pageSize, totalCount: positionsInVhost.count)
    }

    /// The positions of the queues that pass the name filter. `name` returns the name of the queue at a position.
    private func positionsMatchingFilter(_ positions: [Int], name: (Int) -> String) throws(EndpointError) -> [Int] {
        if nameFilter.isEmpty { return positions }
        guard usesRegex else {
            let lowercaseFilter = nameFilter.lowercased()
            return positions.filter { name($0).lowercased().contains(lowercaseFilter) }
        }
        return try NameExpression(nameFilter, matchesBytes: matchesBytes).filter(positions, name: name)
    }
}

extension [Int] {
    /// The most rounds of quickselect in `sort(only:by:)`. Without a limit, it would never finish on equal elements,
    /// which partitioning cannot separate.
    private static var maxPartitionRounds: Int { 64 }
    /// Quickselect switches to a plain sort once the remaining part is at most this many times as long as the requested
    /// range.
    private static var plainSortFactor: Int { 4 }

    /// Sorts just enough that the positions in `range` hold the same elements as after a full sort (quickselect).
    fileprivate mutating func sort(only range: Range<Int>, by isBefore: (Int, Int) -> Bool) {
        guard !range.isEmpty else { return }
        // `part` always contains `range`. Each round moves the elements that sort before a random pivot to the front,
        // and narrows `part` to the side that contains `range`. A split inside `range` narrows nothing.
        var part = indices
        for _ in 0..<Self.maxPartitionRounds where part.count > Self.plainSortFactor * range.count {
            let pivot = self[.random(in: part)]
            let splitIndex = self[part].partition { !isBefore($0, pivot) }
            if splitIndex <= range.lowerBound {
                part = splitIndex..<part.upperBound
            } else if splitIndex >= range.upperBound {
                part = part.lowerBound..<splitIndex
            }
        }
        self[part].sort(by: isBefore)
    }
}

extension QueuePageRequest {
    /// All queues that pass this request's filter, in its order.
    package func ordered(_ queues: [QueueInfo]) throws(EndpointError) -> Page<QueueInfo> {
        var request = self
        request.page = 1
        request.pageSize = max(1, queues.count)
        return Page(whole: try request.page(of: queues).items)
    }
}
