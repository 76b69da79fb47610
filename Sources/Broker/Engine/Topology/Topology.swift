internal import WarrenAuth
internal import WarrenManagementModel

/// What is declared on a node: virtual hosts, queues and settings. Caches of routes and rights compare versions to
/// detect that they are stale.
struct Topology {
    /// The index of the last change. A queue's id is the index of its declaration.
    private(set) var index: UInt64 = 0
    /// Raised whenever a route may have changed: a cached route is valid for one version.
    private(set) var version: UInt64 = 1
    /// Raised whenever any setting changes: `Rights` are valid for one version.
    private(set) var settingsVersion: UInt64 = 0
    private(set) var virtualHosts = NameTable<VirtualHost>()
    /// Users, their limits, and global parameters. Each vhost has its own settings.
    private(set) var settings = SettingTable()
    /// Whether any virtual host traces its messages.
    private(set) var isTracing = false

    /// The queues in the order of their declarations, with gaps where queues were deleted.
    private(set) var queues = SlotList<Queue>(\.listPosition)
    private var queuesByID: [UInt64: Queue] = [:]
    /// Deleted queues that deliveries or consumers still refer to.
    private(set) var retired: [UInt64: Queue] = [:]
    private(set) var exclusiveQueues: [ConnectionID: [UInt64]] = [:]

    /// Creates a topology with the virtual host "/". The salt of guest's password is fixed so that all nodes agree. The
    /// password is public anyway.
    init(hasGuest: Bool) {
        if hasGuest {
            settings.set(.user(UserInfo(administrator: Users.guest, PasswordHash(password: Users.guest, salt: 0))))
        }
        addVirtualHost(named: "/", permittingGuest: true)
    }

    /// Sets the index of the last change. It goes backwards only during recovery, because a rewrite of the topology
    /// journals each queue under its original index.
    mutating func move(to index: UInt64) { self.index = index }

    mutating func invalidateRoutes() { version += 1 }

    // MARK: Virtual hosts

    /// The vhosts, sorted by name.
    var sortedVirtualHosts: [VirtualHost] { virtualHosts.sortedValues }

    /// The vhost that a connection has until `connection.open` chooses one. If "/" has been deleted, this is a new,
    /// empty vhost that no client can open.
    var defaultVirtualHost: VirtualHost { virtualHosts["/"] ?? VirtualHost(name: "/") }

    /// Adds a vhost, unless it exists. With `permittingGuest`, the user guest gets full access to it, if that user
    /// exists. Old journals rely on this, because they have no records of permissions.
    mutating func addVirtualHost(named name: String, permittingGuest: Bool) {
        guard virtualHosts[name] == nil else { return }
        let host = VirtualHost(name: name)
        virtualHosts[name] = host
        guard permittingGuest, settings.has(.user, Users.guest) else { return }
        host.settings.set(.permission(PermissionInfo(user: Users.guest, vhost: name)))
    }

    mutating func remove(_ host: VirtualHost) {
        virtualHosts[host.name] = nil
        updateTracing()
        invalidateRoutes()
    }

    private mutating func updateTracing() {
        // order-free: this only checks whether any element matches.
        isTracing = virtualHosts.values.contains(where: \.isTracing)
    }

    // MARK: Settings

    /// Changes the settings of a vhost, or with nil those of the whole broker.
    mutating func changeSettings(of host: VirtualHost?, _ change: (inout SettingTable) -> Void) {
        if let host {
            change(&host.settings)
            let shouldTrace = host.settings[.tracing] != nil
            if host.isTracing != shouldTrace {
                host.isTracing = shouldTrace
                updateTracing()
            }
        } else {
            change(&settings)
        }
        settingsVersion += 1
        // Cached routes are stale too, because each remembers which connection passed the permission check.
        invalidateRoutes()
    }

    /// Clears the limits and permissions of a user who is being added or deleted.
    mutating func clearLimitsAndPermissions(of user: String) {
        settings.clear(Setting.ID(.userLimit, name: user))
        // order-free: each element is handled independently of the others.
        for host in virtualHosts.values {
            for kind in [Setting.Kind.permission, .topicPermission] {
                host.settings.clear(Setting.ID(kind, vhost: host.name, name: user))
            }
        }
    }

    // MARK: Queues

    func queue(id: UInt64) -> Queue? { queuesByID[id] }

    mutating func add(_ queue: Queue) {
        addUnlisted(queue)
        queues.append(queue)
    }

    /// Adds an internal queue, which no list shows.
    mutating func addUnlisted(_ queue: Queue) { queuesByID[queue.id] = queue }

    mutating func addExclusive(_ queue: Queue, of owner: ConnectionID) {
        exclusiveQueues[owner, default: []].append(queue.id)
    }

    /// Forgets a connection's exclusive queues and returns their ids.
    mutating func removeOwner(_ owner: ConnectionID) -> [UInt64] { exclusiveQueues.removeValue(forKey: owner) ?? [] }

    /// Marks a queue as deleted. It is kept alive while deliveries or consumers refer to it.
    mutating func remove(_ queue: Queue) {
        queue.isDeleted = true
        queuesByID[queue.id] = nil
        if let owner = queue.settings.exclusiveOwner { exclusiveQueues[owner]?.removeAll { $0 == queue.id } }
        queues.remove(queue)
        if queue.isReferenced { keepUntilSettled(queue) }
    }

    /// Keeps a deleted queue alive for a delivery that still refers to it.
    mutating func keepUntilSettled(_ queue: Queue) { retired[queue.id] = queue }

    /// Forgets a deleted queue once nothing refers to it any more.
    @inline(__always)
    mutating func releaseIfUnreferenced(_ queue: Queue) {
        if queue.isDeleted, !queue.isReferenced { retired[queue.id] = nil }
    }
}
