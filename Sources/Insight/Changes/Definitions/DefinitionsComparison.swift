import WarrenBasics
package import WarrenManagementModel
import WarrenTopology

/// The differences between a broker and a source of definitions. An import sends these differences and nothing else.
///
/// ``Definition`` decides what is taken as equal, and `obstacle` what an import leaves out.
package struct DefinitionsComparison: Hashable, Sendable {
    package struct Request: Hashable, Sendable {
        package let source: DefinitionsSource
        package let vhost: String?
        package let takesPasswords: Bool

        /// Creates a request, which is limited to `vhost` if that is given. Password hashes are salted, so by default
        /// they are not compared and existing users keep their passwords. With `takesPasswords`, a different hash
        /// counts as a difference.
        package init(source: DefinitionsSource, vhost: String?, takesPasswords: Bool) {
            self.source = source
            self.vhost = vhost
            self.takesPasswords = takesPasswords
        }

        /// The request that verifies the result of an import. It ignores passwords, because the broker salts an
        /// imported plain-text password, so the hashes would still differ.
        package var afterImport: Request { Request(source: source, vhost: vhost, takesPasswords: false) }

        /// Reads the broker's definitions and compares them with the source.
        /// - Throws: `EndpointError.notBegun` if the source does not fit `vhost`, or the error of a request.
        package func compare(with endpoint: any Inspecting) async throws(EndpointError) -> DefinitionsComparison {
            try DefinitionsComparison(self, try await .read(endpoint), broker: try await endpoint.capabilities())
        }
    }

    package let request: Request
    package let broker: EndpointCapabilities
    package let brokerItems: [Definition.ID: Definition]
    /// The differences, sorted by effect, kind, vhost and name.
    package private(set) var differences: [Difference] = []
    /// The number of items that are the same on both sides.
    private(set) var equalCount = 0
    /// The users whose password hashes differ between the two sides. Hashes are salted, so the passwords may be the
    /// same.
    private var saltedUsers: [String] = []
    /// The users that were created with Warren's `--user` option, on either side. They are not compared.
    private let unexportedUsers: [String]

    /// Compares the request's source with `here`, the definitions of the broker that an import would change.
    /// - Throws: `EndpointError.notBegun` if the source does not fit the request's vhost.
    package init(_ request: Request, _ here: DefinitionsSource, broker: EndpointCapabilities) throws(EndpointError) {
        let source = request.source.definitions
        try Self.checkVhostsAreKnown(in: request)
        self.request = request
        self.broker = broker
        brokerItems = here.definitions.items()
        unexportedUsers = (here.unexportedUsers + request.source.unexportedUsers).distinctNames
        // The items of a single vhost's export name no vhost, so they are placed in the requested one.
        var sourceItems = source.items(in: source.areOfOneVhost ? request.vhost : nil)
        if request.source.isVhostProtected, let vhost = request.vhost {
            let protection = Definition.protection(ofVhost: vhost)
            sourceItems[protection.id] = protection
        }
        // A source without a list for some kind of item says nothing about the broker's items of that kind.
        let comparableBrokerIDs = brokerItems.keys.filter { source.has($0.kind) }
        let allIDs = Set(sourceItems.keys).union(comparableBrokerIDs)
        let ids = allIDs.filter { request.vhost == nil || $0.vhost.exact == request.vhost.exact }.sorted()
        if let vhost = request.vhost, ids.allSatisfy({ sourceItems[$0] == nil }) {
            throw .notBegun("the comparison", reason: "\(request.source.name) has nothing in vhost '\(vhost)'")
        }
        compareItems(ids, with: sourceItems)
        differences.sort { ($0.effect.label.rank, $0.item.id) < ($1.effect.label.rank, $1.item.id) }
    }

    /// Throws unless it is clear to which vhost each item of the source belongs.
    private static func checkVhostsAreKnown(in request: Request) throws(EndpointError) {
        let source = request.source.definitions
        let someItemsLackVhost = source.areOfOneVhost
        if someItemsLackVhost, source.vhostsOfItems.contains(where: { $0 != nil }) {
            throw .notBegun(
                "the comparison", reason: "some items in \(request.source.name) have no vhost; add one to each")
        }
        if someItemsLackVhost, request.vhost == nil {
            throw .notBegun(
                "the comparison", reason: "\(request.source.name) names no vhost; choose one, in a shell with --vhost")
        }
    }

    /// Compares the broker's items with the source's, and records each as equal or as a difference. It skips
    /// the items that belong to one of the ``unexportedUsers``.
    private mutating func compareItems(_ ids: [Definition.ID], with sourceItems: [Definition.ID: Definition]) {
        // The IDs are sorted so that each item comes after the items that it depends on, such as its vhost. Those are
        // therefore already in `sentItems` when the item is checked.
        var sentItems: [Definition.ID: Definition] = [:]
        for id in ids {
            let user = (sourceItems[id] ?? brokerItems[id])?.user
            if let user, unexportedUsers.contains(name: user) { continue }
            var old = brokerItems[id]
            var new = sourceItems[id]
            adjustForImport(&old, &new, after: sentItems)
            if case .binding(let binding)? = (new ?? old)?.content {
                let exchange = Definition.ID(.exchange, id.vhost, binding.source)
                let type = (brokerItems[exchange] ?? sourceItems[exchange])?.fields["type"]?.stringValue
                let hasWeight = type.flatMap { PluginExchange.byType[$0] }?.hasWeights == true
                old?.hasWeight = hasWeight
                new?.hasWeight = hasWeight
            }
            guard var difference = Difference(here: old, source: new) else {
                // The two sides have the same item.
                equalCount += 1
                continue
            }
            if difference.isSent, let reason = obstacle(to: difference, sentItems) {
                difference.effect = .blocked(reason)
            }
            // An item that has just been blocked no longer counts as sent.
            if difference.isSent { sentItems[id] = new }
            differences.append(difference)
        }
    }

    /// Adjusts the source's item `new` to what an import would really send, where that depends on the broker's state: a
    /// user's password, or a queue's type. `old` is the broker's item, and `sent` has the items that the import sends
    /// before this one.
    ///
    /// If a user's password may differ and the import does not take passwords, the user is added to ``saltedUsers``. If
    /// it does take them, both `old` and `new` may get a field that shows the difference.
    private mutating func adjustForImport(
        _ old: inout Definition?, _ new: inout Definition?, after sent: [Definition.ID: Definition]
    ) {
        switch (old?.content, new?.content) {
        case (.setting(.user(let stored))?, .setting(.user(var user))?):
            let passwordMayDiffer = user.password != nil || user.passwordHash != stored.passwordHash
            guard passwordMayDiffer else { return }
            // The "login" field says only whether the user has a password.
            if !request.takesPasswords || user.hidesPassword {
                // Salted hashes differ even for equal passwords, so keep the broker's password.
                saltedUsers.append(user.name)
                user.keepPassword(of: stored)
                new?.content = .setting(.user(user))
                new?.fields["login"] = old?.fields["login"]
            } else if old?.fields["login"] == new?.fields["login"] {
                // Hashes are not among the compared fields, so add a field that makes the two sides differ.
                old?.fields["hash"] = "this broker's"
                new?.fields["hash"] = "the source's"
            }
        case (_, .queue(var queue)?):
            let defaultType = defaultQueueType(in: queue.vhost, sent)
            // A queue without a type gets the vhost's default type, unless it already exists as a classic queue, or is
            // transient or auto-delete, which only a classic queue can be.
            let mustBeClassic = old?.fields["type"] == "classic" || !queue.durable || queue.autoDelete
            let type = queue.queueType ?? (mustBeClassic ? "classic" : defaultType)
            Self.setTypeArgument(of: &queue, to: type, defaultType: defaultType)
            new?.fields["type"] = .string(type)
            new?.content = .queue(queue)
        default: break
        }
    }

    /// The default queue type that a vhost has once the `sent` items are imported.
    private func defaultQueueType(in vhost: String?, _ sent: [Definition.ID: Definition]) -> String {
        let setting = Definition.ID(.vhostSetting, vhost, Definition.defaultQueueType)
        return (sent[setting] ?? brokerItems[setting])?.fields["value"]?.stringValue ?? "classic"
    }

    /// Sets `x-queue-type`, except for a classic queue in a vhost whose default type is classic. There RabbitMQ 4 adds
    /// the argument itself, while 3.10 would then refuse clients that declare the queue without it.
    private static func setTypeArgument(
        of queue: inout BrokerDefinitions.Declaration, to type: String, defaultType: String
    ) {
        if type != "classic" || defaultType != "classic" {
            queue.arguments["x-queue-type"] = .string(type)
        } else if queue.type != nil {
            // A `type` field means an export from 3.13 or later. That broker may have added the argument itself, so the
            // import leaves it out.
            queue.arguments["x-queue-type"] = nil
        }
    }

    /// Why an import cannot apply a difference; nil if it can. `sentItems` are the items that the import sends before
    /// it.
    private func obstacle(to difference: Difference, _ sentItems: [Definition.ID: Definition]) -> String? {
        let item = difference.item
        let id = difference.item.id
        if difference.isInBoth, id.kind == .queue || id.kind == .exchange {
            return "an existing \(id.kind.noun) cannot be changed; delete it first"
        }
        let name = id.kind == .vhost ? id.vhost : id.names.first
        if id.kind == .vhost || id.kind == .user, name?.urlProblem != nil {
            return "the management API cannot address this name"
        }
        // Without its `apply-to`, a policy would apply to everything.
        if id.kind == .policy, let name, let key = request.source.unknownKeys.byPolicy[name] {
            return "its key '\(key)' is unknown; the keys are \(UnknownKeys.ofPolicy.joined(separator: ", "))"
        }
        if let reason = missingSupport(for: item) { return "\(broker.productTitle) \(reason)" }
        let missingID = prerequisites(of: item).first { brokerItems[$0] == nil && sentItems[$0] == nil }
        guard let missingID else { return nil }
        return "\(missingID.kind.noun) \(missingID.names.first ?? missingID.vhost) would be missing"
    }

    /// The vhost, user, exchanges and queue that must exist before an item can be imported.
    private func prerequisites(of item: Definition) -> [Definition.ID] {
        let id = item.id
        let needsVhost = !id.vhost.isEmpty && id.kind != .vhost
        var prerequisites = needsVhost ? [Definition.ID(.vhost, id.vhost)] : []
        if let user = item.user, id.kind != .user { prerequisites.append(Definition.ID(.user, nil, user)) }
        if case .binding(let binding) = item.content {
            let kind: Definition.Kind = binding.destinationType == .queue ? .queue : .exchange
            let ends = [
                Definition.ID(.exchange, id.vhost, binding.source), Definition.ID(kind, id.vhost, binding.destination),
            ]
            // The broker declares the `amq.*` exchanges itself, so they are never among the items.
            prerequisites += ends.filter { !$0.names[0].hasPrefix("amq.") }
        }
        return prerequisites
    }

    /// Why the broker does not support an item, worded to follow the broker's name; nil if it does.
    private func missingSupport(for item: Definition) -> String? {
        let name = item.id.names.first
        let value = item.fields["value"]?.stringValue ?? ""
        switch item.id.kind {
        case .topicPermission where !broker.has(.topicPermissions): return "does not support topic permissions"
        case .userLimit where !broker.has(.userLimits): return "does not support user limits"
        case .parameter where broker.has(.fixedFeatures): return "does not support the component \(name ?? "")"
        case .vhostSetting where name == Definition.defaultQueueType:
            if !broker.has(.defaultQueueType) { return "does not support a default queue type" }
            return broker.queueTypes.contains(QueueType(rawValue: value)) ? nil : "does not support \(value) queues"
        case .vhostSetting where name == Definition.description || name == Definition.tags:
            let exists = brokerItems[Definition.ID(.vhost, item.id.vhost)] != nil
            return exists && !broker.has(.editableVhosts) ? "cannot change this for an existing vhost" : nil
        case .vhostSetting where name == Definition.deletionProtection && !broker.has(.deletionProtection):
            return "cannot protect a vhost from deletion"
        case .user where broker.has(.warrenAPI):
            guard case .setting(.user(let user)) = item.content, let algorithm = user.hashingAlgorithm else {
                return nil
            }
            let isKnown = ["sha256", "sha512", "md5"].contains { algorithm == "rabbit_password_hashing_" + $0 }
            return isKnown ? nil : "cannot check a password with \(algorithm); create the user with a new password"
        case .policy where broker.has(.rejectsMirroringPolicies):
            return item.fields.keys.contains { $0.hasPrefix("ha-") }
                ? "rejects queue mirroring policies; strip the mirroring keys" : nil
        case .queue where broker.has(.fixedFeatures):
            let type = item.fields["type"]?.stringValue ?? ""
            return broker.queueTypes.contains(QueueType(rawValue: type)) ? nil : "does not support \(type) queues"
        default: return nil
        }
    }

    // MARK: Summary

    package var isEqual: Bool { differences.isEmpty }

    /// The number of differences that an import sends.
    package var sentCount: Int { differences.count(where: \.isSent) }

    /// The number of items that are new or different in the source, but cannot be imported.
    package var blockedCount: Int { differences.count { if case .blocked = $0.effect { true } else { false } } }

    /// The counts in one line: "3 to add, 1 to change, 40 equal".
    package var summary: String {
        let countsWithLabels = [
            (differences.count { $0.effect == .added }, "to add"),
            (differences.count { $0.effect == .changed }, "to change"),
            (blockedCount, "cannot be imported"), (differences.count { $0.effect == .onlyHere }, "only here"),
        ]
        let counts = countsWithLabels.filter { count, _ in count > 0 }.map { count, label in
            "\(count.grouped) \(label)"
        }
        let parts = (isEqual ? ["no differences"] : counts) + ["\(equalCount.grouped) equal"]
        return parts.joined(separator: ", ")
    }

    /// What was not compared, in whole sentences.
    package var notes: [String] {
        var notes = [request.source.noteOnUnknownKeys].compactMap { $0 }
        if !saltedUsers.isEmpty {
            notes.append(
                "Hashes are salted, so passwords are not compared; an import keeps the passwords of \(Figures.some(saltedUsers))."
            )
        }
        if !unexportedUsers.isEmpty {
            notes.append("Not compared, because Warren's --user option sets them: \(Figures.some(unexportedUsers)).")
        }
        return notes
    }
}
