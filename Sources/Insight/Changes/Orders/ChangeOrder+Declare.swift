import WarrenBasics
package import WarrenManagementModel
import WarrenMessagesModel
import WarrenMonitor
import WarrenTopology

extension ChangeOrder {
    package static func declareQueue(_ id: QueueID, _ settings: QueueSettings) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "declare", inProgress: "Declaring", queue: id.name),
            target: id, operations: [.declareQueue(id, settings)],
            logged: [
                "durable": .bool(settings.durable), "auto_delete": .bool(settings.autoDelete),
                "arguments": .object(settings.arguments),
            ],
            request: settings,
            readBlastRadius: { _, effects in
                BlastRadius { _ in ["Declares the queue \(id.name)."] + effects.planDetails }
            },
            perform: { clients throws(EndpointError) in
                try await clients.endpoint.declareQueue(vhost: id.vhost, name: id.name, settings: settings)
                return .accepted
            }, evidence: .queue(id, exists: true))
    }

    /// Declares a deleted queue again, unless it already exists. It may have been recreated on purpose with other
    /// arguments, because deleting a queue is the only way to change them.
    package static func restoreQueue(_ id: QueueID, _ settings: QueueSettings) -> ChangeOrder {
        var restore = declareQueue(id, settings)
        restore.perform = { [declare = restore.perform] clients throws(EndpointError) in
            guard try await clients.endpoint.reader.existingQueue(id, with: .statistics) == nil else {
                return .accepted
            }
            return try await declare(clients)
        }
        return restore
    }

}

extension NewQueue {
    /// Declares the queues that are missing, so it can be repeated.
    package var order: ChangeOrder {
        var order = ChangeOrder.declareQueue(id, settings)
        order.actsAtOnce = true
        order.permissions = [(id.name, .declare)]
        if let deadLetters {
            order.operations.insert(.declareQueue(deadLetters.id, deadLetters.settings), at: 0)
            order.logged["dead_letter_queue"] = .string(deadLetters.id.name)
            // Dead-lettering requires the permissions to read the queue and to write to the exchange.
            order.permissions += [(deadLetters.id.name, .declare), (id.name, .consume), ("", .publish)]
        }
        if deadLetters != nil || !policyKeys.queue.isEmpty {
            order.readOperations = { source throws(EndpointError) in
                try await missingPolicies(at: source.endpoint).map(BrokerOperation.setPolicy)
            }
        }
        if !policyKeys.queue.isEmpty { order.logged["policy"] = .object(policyKeys.queue) }
        order.readBlastRadius = { source, effects throws(EndpointError) in
            let created = try await missingQueues(at: source.endpoint).reversed().compactMap {
                $0.id == id ? queueSentence : deadLetterSentence
            }
            let policies = try await missingPolicies(at: source.endpoint)
            let remarks = policies.map { policy in
                policy.id == deadLetters?.id
                    ? "\(policy.name) gets a policy of its own, so that it keeps its messages."
                    : "Sets the policy \(policy.name)."
            }
            let summary = created.isEmpty ? "No queue needs to be declared." : created.joined(separator: " ")
            var radius = BlastRadius { _ in [summary] + remarks + effects.planDetails }
            radius.ownHarms = try await harms(among: effects, at: source.endpoint)
            return radius
        }
        order.perform = { clients throws(EndpointError) in
            let missing = try await missingQueues(at: clients.endpoint)
            let policies = try await missingPolicies(at: clients.endpoint)
            if missing.isEmpty, policies.isEmpty { return .unchanged }
            let staging = PolicyStaging(endpoint: clients.endpoint)
            for policy in policies where policy.id != id { try await staging.set(policy) }
            for (queue, settings) in missing {
                do throws(EndpointError) {
                    try await clients.endpoint.declareQueue(vhost: queue.vhost, name: queue.name, settings: settings)
                } catch let error where error.isRefusal && queue != missing[0].id {
                    let subject = "\(queue.name) after \(missing[0].id.name) was created"
                    switch error {
                    case .forbidden, .unauthorized:
                        throw .notPermitted(reason: "cannot declare \(subject): \(error.message)")
                    default: throw .refused(subject, reason: error.message)
                    }
                }
            }
            // Only now does each dead letter have its target.
            for policy in policies where policy.id == id { try await staging.set(policy) }
            let isPlain = settings.arguments.isEmpty || settings.arguments == ["x-queue-type": "classic"]
            return isPlain ? .accepted : .declared(arguments: settings.arguments.pairs)
        }
        return order
    }

    /// The limits from which Warren cannot exempt a new dead-letter queue.
    private func harms(among effects: SideEffects, at endpoint: any Inspecting) async throws(EndpointError) -> [Harm] {
        guard let id = deadLetters?.id, try await endpoint.reader.existingQueue(id, with: .statistics) == nil else {
            return []
        }
        return effects.warnings.sorted { $0.key < $1.key }.compactMap { warning, names in
            guard case .deadLettersLimited(let policy, _) = warning, names.contains(id.name) else { return nil }
            return Harm(.lostMessages, to: [id.name], "Warren cannot exempt \(id.name) from the policy \(policy).")
        }
    }

    /// The queues to declare. The dead-letter queue comes first, so that every dead letter has a target.
    /// - Throws: `notBegun` if the queue exists with other settings, because they cannot be changed.
    private func missingQueues(at endpoint: any Inspecting) async throws(EndpointError) -> [(
        id: QueueID, settings: QueueSettings
    )] {
        var missing: [(id: QueueID, settings: QueueSettings)] = []
        if let deadLetters, try await endpoint.reader.existingQueue(deadLetters.id, with: .statistics) == nil {
            missing.append(deadLetters)
        }
        guard let existing = try await endpoint.reader.existingQueue(id, with: .statistics) else {
            return missing + [(id, settings)]
        }
        let differences = differences(from: existing)
        guard differences.isEmpty else {
            throw .notBegun(
                "the declaration",
                reason:
                    "\(id.name) already exists, but \(differences.joined(separator: ", and ")); a queue keeps the settings that it was declared with"
            )
        }
        return missing
    }

    /// Clauses such as "x-max-length is 5 instead of 10".
    private func differences(from existing: QueueInfo) -> [String] {
        var asked = settings.arguments
        asked["x-queue-type"] = .string((settings.type ?? .classic).rawValue)
        asked["durable"] = .bool(settings.durable)
        asked["auto-delete"] = .bool(settings.autoDelete)
        asked["exclusive"] = false
        var actual = existing.arguments
        actual["x-queue-type"] = .string((existing.type ?? .classic).rawValue)
        actual["durable"] = .bool(existing.durable ?? settings.durable)
        actual["auto-delete"] = .bool(existing.autoDelete ?? settings.autoDelete)
        actual["exclusive"] = .bool(existing.exclusive ?? false)
        return Set(asked.keys).union(actual.keys).sorted().filter { asked[$0] != actual[$0] }.map { name in
            "\(name) is \(actual[name]?.json ?? "unset") instead of \(asked[name]?.json ?? "unset")"
        }
    }
}
