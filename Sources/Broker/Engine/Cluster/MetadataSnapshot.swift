internal import WarrenAMQP
internal import WarrenManagementModel

/// The whole metadata at one index of the log. It consists of each node's applied proposals, and of the changes that
/// recreate the topology. Each change has its log index, and the changes are in an order in which they can be applied.
///
/// Sizes are in bytes; numbers are big-endian. A list is a 4-byte count followed by its elements.
///
///     snapshot         index 8 | list of nodes | list of changes | list of mirrored queues
///     node             number 4 | incarnation 8 | floor 8 | list of applied proposals, each 8
///     change           size 4 | `MetadataCommand`
///     mirrored queue   id 8 | `QueueMirroring`
struct MetadataSnapshot {
    var index: UInt64
    var applied: AppliedProposals
    var changes: [IndexedChange]
    /// The leader and mirrors of mirrored queues, by queue id.
    var mirrorings: [(queue: UInt64, mirroring: QueueMirroring)] = []

    func encoded() -> [UInt8] {
        var writer = WireWriter()
        writer.write(index)
        writeAppliedProposals(to: &writer)
        writer.write(UInt32(changes.count))
        for (index, change) in changes {
            let bytes = MetadataCommand.change(change).encoded(index: index)
            bytes.withUnsafeBytes { writer.writeLongBytes($0) }
        }
        writer.write(UInt32(mirrorings.count))
        // order-free: `mirrorings` is an array.
        for (queue, mirroring) in mirrorings {
            writer.write(queue)
            mirroring.encode(into: &writer)
        }
        return Array(writer.bytes)
    }

    private func writeAppliedProposals(to writer: inout WireWriter) {
        writer.write(UInt32(applied.origins.count))
        for origin in applied.origins {
            writer.write(origin.node)
            writer.write(origin.incarnation)
            writer.write(origin.floor)
            writer.write(UInt32(origin.numbers.count))
            for number in origin.numbers { writer.write(number) }
        }
    }

    init(
        index: UInt64, applied: AppliedProposals, changes: [IndexedChange],
        mirrorings: [(queue: UInt64, mirroring: QueueMirroring)] = []
    ) {
        self.mirrorings = mirrorings
        self.index = index
        self.applied = applied
        self.changes = changes
    }

    /// Throws if the bytes are malformed.
    init(_ bytes: [UInt8]) throws(WireError) {
        self = try bytes.withUnsafeBufferPointer { bytes throws(WireError) in
            try MetadataSnapshot(UnsafeRawBufferPointer(bytes))
        }
    }

    private init(_ bytes: UnsafeRawBufferPointer) throws(WireError) {
        var reader = WireReader(bytes)
        index = try reader.readUInt64()
        applied = try Self.readAppliedProposals(from: &reader)
        changes = []
        for _ in 0..<(try reader.readUInt32()) {
            let (index, command) = try MetadataCommand.decode(try reader.readLongBytes())
            guard case .change(let change) = command else { throw .malformed }
            changes.append((index, change))
        }
        for _ in 0..<(try reader.readUInt32()) {
            let queue = try reader.readUInt64()
            mirrorings.append((queue, try QueueMirroring(from: &reader)))
        }
        guard reader.remaining == 0 else { throw .malformed }
    }

    private static func readAppliedProposals(from reader: inout WireReader) throws(WireError) -> AppliedProposals {
        var origins: [AppliedProposals.Origin] = []
        for _ in 0..<(try reader.readUInt32()) {
            let node = try reader.readUInt32()
            let incarnation = try reader.readUInt64()
            var origin = AppliedProposals.Origin(
                node: node, incarnation: incarnation, floor: try reader.readUInt64(), numbers: [])
            for _ in 0..<(try reader.readUInt32()) { origin.numbers.append(try reader.readUInt64()) }
            origins.append(origin)
        }
        return AppliedProposals(origins)
    }
}

/// The objects that a snapshot declares, arranged for lookup.
private struct SnapshotObjects {
    var hostNames: Set<ExactName> = []
    var exchangesByHost = NameTable<[Destination: ExchangeDefinition]>()
    var queueIDs: Set<UInt64> = []
    var policiesByHost = NameTable<[Policy]>()
    var bindingsByHost = NameTable<[Destination: Set<Binding>]>()

    init(_ snapshot: MetadataSnapshot) {
        for (index, change) in snapshot.changes {
            switch change {
            case .declareVirtualHost(let name): hostNames.insert(name.exact)
            case .declareExchange(let host, let name, let settings):
                exchangesByHost[host, default: [:]][.exchange(name)] = settings
            // A queue's id is the log index of its declaration.
            case .declareQueue: queueIDs.insert(index)
            case .bind(let host, let exchange, let binding):
                bindingsByHost[host, default: [:]][.exchange(exchange), default: []].insert(binding)
            case .setPolicy(let host, let policy): policiesByHost[host, default: []].append(policy)
            case .deleteVirtualHost, .deleteExchange, .deleteQueue, .unbind, .clearPolicy: break
            case .setSetting, .clearSetting, .importing: break
            }
        }
    }
}

/// Converts the topology to a list of changes, and restores it from such a list.
extension Node {
    /// The changes that recreate the whole topology, in an order in which they can be applied.
    var wholeTopology: [IndexedChange] {
        // Begin with the settings that belong to no vhost.
        var changes = settingChanges(of: nil)
        // Every node starts with the vhost "/", so its absence must be stated.
        if topology.virtualHosts["/"] == nil { changes.append((topology.index, .deleteVirtualHost(name: "/"))) }
        for host in topology.sortedVirtualHosts {
            changes += changesToRecreate(host)
        }
        return changes
    }

    /// The changes that recreate a vhost with everything in it.
    private func changesToRecreate(_ host: VirtualHost) -> [IndexedChange] {
        var changes: [IndexedChange] = []
        changes.append((topology.index, .declareVirtualHost(name: host.name)))
        changes += settingChanges(of: host)
        // Set the policies first, so that queues and exchanges have their policy as soon as they are declared.
        for policy in host.policies.sorted {
            changes.append((topology.index, .setPolicy(virtualHost: host.name, policy)))
        }
        let exchanges = host.sortedExchanges
        for exchange in exchanges where !exchange.isSystem {
            let declaration = TopologyChange.declareExchange(
                virtualHost: host.name, name: exchange.name, settings: exchange.settings)
            changes.append((topology.index, declaration))
        }
        // A queue takes its id from the index of its declaration, so each declaration carries the queue's id.
        for queue in host.queuesByName.values.sorted(by: { $0.id < $1.id }) {
            changes.append(
                (queue.id, .declareQueue(virtualHost: host.name, name: queue.name, settings: queue.settings)))
        }
        for exchange in exchanges {
            for binding in exchange.bindings {
                changes.append(
                    (topology.index, .bind(virtualHost: host.name, exchange: exchange.name, binding)))
            }
        }
        return changes
    }

    /// Replaces the topology with that of a snapshot. Queues that are in both keep their messages.
    func install(_ snapshot: MetadataSnapshot) {
        clearSettings(missingIn: snapshot)
        removeObjects(missingIn: snapshot)
        // Apply every change, even for objects that existed before: removing bindings may just have deleted an
        // auto-delete exchange that the snapshot has.
        for (index, change) in snapshot.changes {
            _ = apply(change, index: index)
        }
        // Set the topology's index before the mirrors are updated below. That may begin sessions with mirrors, and each
        // session carries the current index, which the mirror must have applied before it handles the session.
        topology.move(to: snapshot.index)
        // order-free: `mirrorings` is an array.
        for (id, mirroring) in snapshot.mirrorings { queue(id: id)?.mirroringChanged(to: mirroring) }
        topology.invalidateRoutes()
        clearDeletedExchanges()
    }

    /// Removes the vhosts, policies, queues, exchanges and bindings that a snapshot does not have.
    private func removeObjects(missingIn snapshot: MetadataSnapshot) {
        let kept = SnapshotObjects(snapshot)
        for host in topology.sortedVirtualHosts {
            guard kept.hostNames.contains(host.name.exact) else {
                _ = apply(.deleteVirtualHost(name: host.name), index: snapshot.index)
                continue
            }
            clearPolicies(of: host, missingIn: kept, index: snapshot.index)
            removeQueues(of: host, missingIn: kept)
            removeExchangesAndBindings(of: host, missingIn: kept)
        }
    }

    /// Removes the exchanges that the snapshot lacks or declares with other settings, and from the remaining exchanges
    /// the bindings that it lacks.
    private func removeExchangesAndBindings(of host: VirtualHost, missingIn kept: SnapshotObjects) {
        for exchange in host.sortedExchanges {
            let settingsInSnapshot = kept.exchangesByHost[host.name]?[.exchange(exchange.name)]
            if !exchange.isSystem, settingsInSnapshot != exchange.settings {
                host.removeExchange(exchange)
                continue
            }
            let bindingsToKeep = kept.bindingsByHost[host.name]?[.exchange(exchange.name)] ?? []
            for binding in exchange.bindings where !bindingsToKeep.contains(binding) {
                host.unbind(exchange, binding)
            }
        }
    }

    private func removeQueues(of host: VirtualHost, missingIn kept: SnapshotObjects) {
        for queue in host.queuesByName.values.sorted(by: { $0.id < $1.id }) where !kept.queueIDs.contains(queue.id) {
            host.removeQueue(queue.name)
            _ = retire(queue)
        }
    }

    private func clearPolicies(of host: VirtualHost, missingIn kept: SnapshotObjects, index: UInt64) {
        let keptPolicyNames = (kept.policiesByHost[host.name] ?? []).map(\.name.exact)
        for policy in host.policies.sorted where !keptPolicyNames.contains(policy.name.exact) {
            _ = apply(.clearPolicy(virtualHost: host.name, name: policy.name), index: index)
        }
    }

    /// Empties each vhost's list of auto-delete exchanges that were deleted with their last binding. A single node
    /// journals that list. A cluster does not need it, because replaying the metadata log repeats the deletions.
    func clearDeletedExchanges() {
        // order-free: every list is emptied.
        for host in topology.virtualHosts.values where !host.deletedExchanges.isEmpty { host.deletedExchanges = [] }
    }
}
