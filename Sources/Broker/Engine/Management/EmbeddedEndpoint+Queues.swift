package import WarrenManagementModel

/// Lists queues.
extension EmbeddedEndpoint {
    /// One page of the queues. The nodes are asked twice: first for the sort keys of all queues, and then for the full
    /// descriptions of the queues on the page.
    /// - Throws: If the page request is invalid; `unreachable` if the node has stopped.
    package func queues(_ request: QueuePageRequest) async throws(EndpointError) -> Page<QueueInfo> {
        let allKeys = try await rows(
            perSlice: Limits.countedPerSlice, of: { node in node.topology.queues.slots },
            describe: { node, queue, upNodes in node.sortKey(of: queue, by: request.sort, up: upNodes) })
        let visibleKeys = allKeys.filter { sees(contentsOf: $0.value.id.vhost) }
        let page = try request.positions(among: visibleKeys.map(\.value))
        let pageIDs = page.items.map { position in visibleKeys[position].id }
        let pageRows = try await rows(
            perSlice: Limits.listedPerSlice, of: { node in pageIDs.lazy.map(node.queue(id:)) },
            describe: { node, queue, upNodes in
                node.adaptedForList(node.info(of: queue, maxConsumers: Limits.consumersListed), queue, upNodes)
            })
        let infos = pageRows.map(\.value)
        guard let sortField = request.sort else { return page.replacingItems(by: infos) }
        // Sort the page again, because the figures may have changed since the sort keys were fetched.
        return page.replacingItems(by: infos.sorted(by: sortField, descending: request.descending))
    }

    package func allQueues(in vhost: String?, with figures: QueueFigures) async throws(EndpointError) -> Page<
        QueueInfo
    >? {
        var request = QueuePageRequest(vhost: vhost)
        request.pageSize = .max
        return try await queues(request)
    }

    package func singleQueue(_ id: QueueID, with figures: QueueFigures) async throws(EndpointError) -> QueueInfo? {
        try await queue(vhost: id.vhost, name: id.name)
    }

    /// Runs `describe` for some queues on all nodes. For each queue, keeps the result from the node that knows most
    /// about it.
    /// - Parameters:
    ///   - perSlice: How many queues a node describes in one step.
    ///   - up: The names of the nodes to treat as up; by default, all that have caught up.
    ///   - queues: Selects the queues on a node. Nil elements are skipped.
    ///   - describe: Makes the value of a queue's row. It also gets the names of the nodes that are up.
    private func rows<Value: Sendable, Queues: Collection<Queue?> & SendableMetatype>(
        perSlice: Int, up: [String]? = nil, of queues: @escaping @Sendable (Node) -> Queues,
        describe: @escaping @Sendable (Node, Queue, _ up: [String]) -> Value
    ) async throws(EndpointError) -> [QueueRow<Value>] {
        let up = up ?? cluster?.members.filter(\.knowsObjects).map(\.name) ?? []
        let (authoritativeRows, rowsOfEachNode, nodesThatAnswered) = try await askAboutObjects {
            (node, reply: @escaping @Sendable ([QueueRow<Value>]) -> Void) in
            let queues = queues(node)
            var rows: [QueueRow<Value>] = []
            rows.reserveCapacity(queues.count)
            node.visit(
                queues, perSlice: perSlice,
                { queue in
                    let knowledge = node.knowledge(of: queue)
                    rows.append(QueueRow(id: queue.id, knowledge: knowledge, value: describe(node, queue, up)))
                },
                finished: { reply(rows) })
        }
        let stillUp = up.filter(nodesThatAnswered.contains)
        guard stillUp == up else {
            // A node has stopped meanwhile. Ask again, so that its queues are described as down.
            return try await rows(perSlice: perSlice, up: stillUp, of: queues, describe: describe)
        }
        return Self.bestInformedRows(for: authoritativeRows, among: rowsOfEachNode)
    }

    /// Replaces each of `baseRows` with the row of the node that knows most about that queue.
    private static func bestInformedRows<Value>(for baseRows: [QueueRow<Value>], among lists: [[QueueRow<Value>]])
        -> [QueueRow<Value>]
    {
        guard lists.count > 1 else { return baseRows }
        var bestRows = baseRows
        let positions = Dictionary(zip(bestRows.lazy.map(\.id), bestRows.indices)) { first, _ in first }
        // If several nodes know equally much, the first node must win, as in `quorumQueue`. It is visited last.
        for list in lists.reversed() {
            for row in list where row.knowledge > .nothing {
                if let position = positions[row.id], bestRows[position].knowledge <= row.knowledge {
                    bestRows[position] = row
                }
            }
        }
        return bestRows
    }
}

/// What one node says about one queue.
private struct QueueRow<Value: Sendable>: Sendable {
    let id: UInt64
    let knowledge: QueueKnowledge
    let value: Value
}

extension Node {
    /// A queue's sort key. For a classic queue, most keys are read straight from the queue, because building its
    /// description takes several times as long. `SortKeyTests` checks that both ways agree. `up` has the names of the
    /// nodes that are up.
    func sortKey(of queue: Queue, by field: QueueSortField?, up: [String]) -> QueueSortKey {
        let id = QueueID(vhost: queue.virtualHost.name, name: queue.name)
        // Only a classic queue's home node knows its figures.
        func key(_ number: Double?) -> QueueSortKey { QueueSortKey(id, number: queue.isLocal ? number : nil) }
        func key(rateOf counter: (MessageCounters) -> UInt64) -> QueueSortKey {
            // The rate comes from the samples alone, so 0 stands in for the counter's present value.
            key(queue.samples.measured(0, counter).rate)
        }
        // The second value is `isQuorum`, so a case with `false` matches only classic queues.
        switch (field, queue.settings.isQuorum) {
        case (nil, _): return QueueSortKey(id)
        case (.name, _): return QueueSortKey(id, text: id.name)
        case (.vhost, _): return QueueSortKey(id, text: id.vhost)
        case (.messages, false): return key(Double(queue.readyCount + queue.unackedCount))
        case (.messagesReady, false): return key(Double(queue.readyCount))
        case (.messagesUnacknowledged, false): return key(Double(queue.unackedCount))
        case (.consumers, false): return key(Double(queue.consumers.count))
        case (.memory, false): return key(Double(queue.classic?.residentBytes ?? 0))
        case (.publishRate, false): return key(rateOf: \.publish)
        case (.deliverRate, false): return key(rateOf: \.deliverGet)
        case (.ackRate, false): return key(rateOf: \.ack)
        case (.type, _), (.state, _), (.node, _), (_, true):
            return QueueSortKey(adaptedForList(figures(of: queue), queue, up), by: field)
        }
    }

    /// Returns `info` unchanged if this node knows the queue's contents. Otherwise sets its state to "down" if the
    /// queue's node is not among the names in `up`, and to unknown if it is.
    fileprivate func adaptedForList(_ info: QueueInfo, _ queue: Queue, _ up: [String]) -> QueueInfo {
        guard knowledge(of: queue) == .nothing else { return info }
        let isHostUp = if let host = info.node { up.contains(host) } else { false }
        return EmbeddedEndpoint.withUnknownContents(info, isUp: isHostUp)
    }
}
