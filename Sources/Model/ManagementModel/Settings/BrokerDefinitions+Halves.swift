extension BrokerDefinitions {
    /// The definitions in two parts that can be imported one after the other; nil if there is only one item.
    package var halves: (first: BrokerDefinitions, second: BrokerDefinitions)? {
        let counts = [
            users?.count, vhosts?.count, permissions?.count, topicPermissions?.count, globalParameters?.count,
            policies?.count, queues?.count, exchanges?.count, bindings?.count, parameters?.count,
        ]
        var room = counts.compactMap { $0 }.reduce(0, +) / 2
        guard room > 0 else { return nil }
        var first = self
        var second = self
        func divide<Item>(_ list: WritableKeyPath<BrokerDefinitions, [Item]?>) {
            guard let items = self[keyPath: list] else { return }
            first[keyPath: list] = Array(items.prefix(room))
            second[keyPath: list] = Array(items.dropFirst(room))
            room = max(0, room - items.count)
        }
        // An item refers only to those before it.
        divide(\.users)
        divide(\.vhosts)
        divide(\.permissions)
        divide(\.topicPermissions)
        divide(\.globalParameters)
        divide(\.policies)
        divide(\.queues)
        divide(\.exchanges)
        divide(\.bindings)
        divide(\.parameters)
        return (first, second)
    }
}
