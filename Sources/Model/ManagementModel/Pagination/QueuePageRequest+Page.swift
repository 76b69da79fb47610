extension QueuePageRequest {
    /// Cuts this request's page out of a complete list, for endpoints whose broker cannot sort and filter.
    ///
    /// Filters as RabbitMQ does: the name contains the text, or matches the expression anywhere, ignoring case. A page
    /// past the end is empty.
    /// - Throws: ``EndpointError/refused(_:reason:)`` if the expression is invalid, or if matching exceeds its limit on
    ///   the number of steps.
    package func page(of queues: [QueueInfo]) throws(EndpointError) -> Page<QueueInfo> {
        let chosen = try positions(among: queues.map { QueueSortKey($0, by: sort) })
        return chosen.replacingItems(by: chosen.items.map { queues[$0] })
    }

    /// Like ``page(of:)``, but returns positions in a list of keys. O(n + pageSize log pageSize) on average.
    package func positions(among keys: [QueueSortKey]) throws(EndpointError) -> Page<Int> {
        let inVhost = keys.indices.filter { vhost == nil || keys[$0].id.vhost.exact == vhost.exact }
        var matching = try filtered(inVhost) { keys[$0].id.name }
        if sort != nil {
            let wanted = Page<Int>.range(of: page, pageSize: pageSize, among: matching.count)
            matching.sort(only: wanted) { keys[$0].isBefore(keys[$1], descending: descending) }
        } else if descending {
            matching.reverse()
        }
        return Page(slicing: matching, page: page, pageSize: pageSize, totalCount: inVhost.count)
    }

    private func filtered(_ positions: [Int], name: (Int) -> String) throws(EndpointError) -> [Int] {
        if nameFilter.isEmpty { return positions }
        guard usesRegex else {
            let wanted = nameFilter.lowercased()
            return positions.filter { name($0).lowercased().contains(wanted) }
        }
        return try NameExpression(nameFilter, matchesBytes: matchesBytes).filter(positions, name: name)
    }
}

extension [Int] {
    /// Partitioning makes no progress among equal elements, so the number of rounds is limited.
    private static var maxPartitionRounds: Int { 64 }
    /// Partitioning stops when the part that is left to sort is at most this many times the wanted range.
    private static var sortedPartFactor: Int { 4 }

    /// Sorts just enough that the positions in `wanted` hold the same elements as after a full sort (quickselect).
    fileprivate mutating func sort(only wanted: Range<Int>, by isBefore: (Int, Int) -> Bool) {
        guard !wanted.isEmpty else { return }
        var part = indices
        for _ in 0..<Self.maxPartitionRounds where part.count > Self.sortedPartFactor * wanted.count {
            let pivot = self[.random(in: part)]
            let split = self[part].partition { !isBefore($0, pivot) }
            if split <= wanted.lowerBound {
                part = split..<part.upperBound
            } else if split >= wanted.upperBound {
                part = part.lowerBound..<split
            }
        }
        self[part].sort(by: isBefore)
    }
}
