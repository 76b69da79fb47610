internal import AMQP
public import Management

/// Users, permissions, limits, parameters and operator policies.
extension EmbeddedEndpoint: Configuring {
    /// The settings of some kinds; see `Configuring`.
    public func settings(
        _ kinds: [Setting.Kind], vhost: String?, name: String?
    ) async throws(EndpointError) -> [Setting] {
        let copy = try await settingsCopy()
        if let vhost, !copy.has(vhost: vhost) { throw .notFound("vhost '\(vhost)'") }
        return copy.list(kinds, vhost: vhost, name: name).filter { setting in
            let id = setting.id
            guard let account, id.kind.isOfVhost else { return true }
            return id.kind == .vhostLimit ? account.sees(vhost: id.vhost) : account.sees(contentsOf: id.vhost)
        }
    }

    /// The operator policies of a vhost, or of all, by vhost and name.
    public func operatorPolicies(vhost: String?) async throws(EndpointError) -> [PolicyInfo] {
        try await settings([.operatorPolicy], vhost: vhost, name: nil).operatorPolicies
    }

    /// Stores settings; see `Configuring`. Refuses to change a user of the configuration.
    public func set(_ settings: [Setting]) async throws(EndpointError) {
        let copy = try await settingsCopy()
        for id in settings.map(\.id) where id.kind == .user { try Self.checkNotFixed(id, copy) }
        try await change(try Self.checked(settings, copy).map(TopologyChange.setSetting), about: "the settings")
    }

    /// Removes settings; see `Configuring`. Refuses to remove a user of the configuration or its permission, because
    /// both would be there as before.
    public func clear(_ ids: [Setting.ID]) async throws(EndpointError) {
        let copy = try await settingsCopy()
        for id in ids where id.kind == .user || id.kind == .permission { try Self.checkNotFixed(id, copy) }
        try await change(ids.filter(\.isStorable).map(TopologyChange.clearSetting), about: "the settings")
    }

    func settingsCopy() async throws(EndpointError) -> SettingsCopy {
        try await ask { node, reply in reply(SettingsCopy(of: node)) }
    }

    /// The settings as they are stored. Throws if one is invalid, or needs a vhost or a user that neither exists nor
    /// comes before it.
    static func checked(_ settings: [Setting], _ copy: SettingsCopy) throws(EndpointError) -> [Setting] {
        var newVhosts: Set<ExactName> = []
        var newUsers: Set<ExactName> = []
        return try settings.map { setting throws(EndpointError) in
            let id = setting.id
            if id.kind == .vhost { newVhosts.insert(id.vhost.exact) }
            if id.kind == .user { newUsers.insert(id.name.exact) }
            if id.kind.isOfVhost, !copy.has(vhost: id.vhost), !newVhosts.contains(id.vhost.exact) {
                throw .notFound("vhost '\(id.vhost)'")
            }
            if id.kind.belongsToUser, !copy.has(user: id.name), !newUsers.contains(id.name.exact) {
                throw .notFound("user '\(id.name)'")
            }
            return try setting.checked()
        }
    }

    private static func checkNotFixed(_ id: Setting.ID, _ copy: SettingsCopy) throws(EndpointError) {
        guard copy.users.user(named: id.name) != nil else { return }
        throw .refused(
            id.description, reason: "the broker was started with user '\(id.name)' (--user): change its options instead"
        )
    }

    /// Applies changes in their order, a slice at a time.
    func change(_ changes: [TopologyChange], about resource: String) async throws(EndpointError) {
        try await inSlices(changes, about: resource, cost: \.cost) { node, change, completed in
            node.change(change) { answer in
                if case .done = answer, let event = change.event(by: account?.user.name) { node.report(event) }
                completed(answer)
            }
        }
    }

    /// Begins the work for a slice of the items in one tick, so that they share a write to the disk, and waits for their
    /// answers before the next slice. Throws the first failure.
    func inSlices<Item: Sendable>(
        _ items: [Item], about resource: String, cost: (Item) -> Int = { _ in 1 },
        _ work: @escaping @Sendable (Node, Item, _ completed: @escaping (Answer) -> Void) -> Void
    ) async throws(EndpointError) {
        var rest = items[...]
        while !rest.isEmpty {
            var budget = Limits.changesPerSlice
            let slice = rest.prefix { item in
                defer { budget -= cost(item) }
                return budget > 0
            }
            rest = rest.dropFirst(slice.count)
            _ = try await outcome(about: resource) { node, completed in
                var waiting = slice.count
                var result = Answer.done
                for item in slice {
                    work(node, item) { answer in
                        if case (.done, .failed) = (result, answer) { result = answer }
                        waiting -= 1
                        if waiting == 0 { completed(result) }
                    }
                }
            }
        }
    }
}

extension TopologyChange {
    /// The line for the log if it changes who may do what.
    fileprivate func event(by user: String?) -> BrokerEvent? {
        let (id, isRemoved): (Setting.ID, Bool)
        switch self {
        case .setSetting(let setting): (id, isRemoved) = (setting.id, false)
        case .clearSetting(let cleared): (id, isRemoved) = (cleared, true)
        default: return nil
        }
        guard [.user, .permission, .topicPermission].contains(id.kind) else { return nil }
        return .accessChanged(id.description, isRemoved: isRemoved, by: user)
    }

    /// Its share of a slice. A policy fills one: it is matched with all queues of its vhost.
    fileprivate var cost: Int {
        switch self {
        case .setPolicy, .setSetting(.operatorPolicy): Limits.changesPerSlice
        default: 1
        }
    }
}
