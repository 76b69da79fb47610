import WarrenBasics
import WarrenManagementModel

extension ChangeOrder {
    /// Imports the differences in `comparison`, but fails if the broker has changed since they were found. After the
    /// import it compares again, to show what still differs. `isFiltered` adds a warning that rows hidden by the
    /// list's filter are imported too.
    package static func importDefinitions(_ comparison: DefinitionsComparison, isFiltered: Bool) -> ChangeOrder {
        let request = comparison.request
        let differencesToSend = comparison.differences.filter(\.isSent)

        var order = ChangeOrder(
            words: Words(
                verb: "import", inProgress: "Importing", noun: "definitions", title: "from \(request.source.name)"),
            target: ObjectID(vhost: request.vhost ?? "", name: request.source.name), operations: comparison.operations,
            logged: comparison.sentCountsByKind,
            readBlastRadius: { _, _ in
                let sentences = comparison.sentences(isFiltered: isFiltered)
                var radius = BlastRadius { _ in sentences }
                radius.ownHarms = comparison.harmsToOtherBrokers
                return radius
            },
            perform: { clients throws(EndpointError) in
                let currentComparison: DefinitionsComparison
                do throws(EndpointError) { currentComparison = try await request.compare(with: clients.endpoint) } catch
                { throw .notBegun("the import", reason: error.reason) }
                guard currentComparison.differences.filter(\.isSent) == differencesToSend else {
                    throw .notBegun("the import", reason: "the broker has changed since the comparison; compare again")
                }
                try await currentComparison.send(to: clients.endpoint, omitting: clients.permit.omittedParts)
                // If the import has changed Warren's own login, do not compare again. The broker may reject that
                // request, which would make a successful import look like a failure.
                guard currentComparison.loginWarning == nil else { return .accepted }
                // The import has succeeded even if it cannot be compared again.
                return (try? await request.afterImport.compare(with: clients.endpoint)).map(OrderResult.compared)
                    ?? .accepted
            })
        order.parts = comparison.parts
        return order
    }

    /// Writes the definitions of the broker, or of one vhost, to a new file. It changes nothing on the broker, but is an
    /// order so that it appears in the action log: the file holds password hashes.
    package static func exportDefinitions(to path: String, vhost: String?) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "export to", inProgress: "Exporting to", noun: "definitions", title: path),
            target: ObjectID(vhost: vhost ?? "", name: path), operations: [],
            perform: { clients throws(EndpointError) in
                try await DefinitionsSource.read(clients.endpoint, vhost: vhost).write(file: path)
                return .accepted
            },
            onlyReads: true)
    }

    /// Compares the broker's definitions with those that `read` returns.
    ///
    /// - Parameters:
    ///   - name: Identifies the source to the user, so it must not contain a password.
    ///   - vhost: The only vhost to compare; nil for the whole broker.
    ///   - takesPasswords: Whether an import would give existing users the source's passwords.
    ///   - stripsMirroring: Whether to drop the `ha-*` keys from the source before comparing.
    ///   - read: Reads the source, which is a file or another broker.
    package static func compare(
        with name: String, vhost: String?, takesPasswords: Bool, stripsMirroring: Bool = false,
        read: @escaping DefinitionsSource.Read
    ) -> ChangeOrder {
        ChangeOrder(
            words: Words(verb: "compare with", inProgress: "Comparing with", noun: "definitions", title: name),
            target: ObjectID(vhost: vhost ?? "", name: name), operations: [],
            perform: { clients throws(EndpointError) in
                let source = try await read(clients)
                let request = DefinitionsComparison.Request(
                    source: stripsMirroring ? source.withoutMirroring : source, vhost: vhost,
                    takesPasswords: takesPasswords)
                return .compared(try await request.compare(with: clients.endpoint))
            },
            onlyReads: true)
    }

}

extension DefinitionsComparison {

    /// What an import does, for its confirmation. `isFiltered` says whether a filter hides some of the differences.
    fileprivate func sentences(isFiltered: Bool) -> [String] {
        // A sentence such as "Added: queue 3, exchange 1."; nil if no difference has this effect.
        func countsByKind(_ effect: Difference.Effect, _ verb: String) -> String? {
            let byKind = Dictionary(grouping: differences.filter { $0.effect == effect }, by: \.item.id.kind)
            let counts = byKind.sorted { $0.key.rawValue < $1.key.rawValue }
                .map { "\($0.key.noun) \($0.value.count.grouped)" }
            return counts.isEmpty ? nil : "\(verb): \(counts.joined(separator: ", "))."
        }
        let addsVhost = differences.contains { $0.effect == .added && $0.item.id.kind == .vhost }
        let newVhostNote = addsVhost ? broker.user.map { "\($0.name) gets all permissions in the new vhosts." } : nil
        let blockedNote = blockedCount == 0 ? "" : " \(blockedCount.grouped) cannot be imported."
        return [
            loginWarning,
            isFiltered ? "The rows that the filter hides are sent too. To send less, compare one vhost." : nil,
            countsByKind(.added, "Added"),
            countsByKind(.changed, "Replaced"),
            "No definition is deleted." + blockedNote,
            newVhostNote,
        ].compactMap { $0 } + notes
    }
}
