import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let exportDefinitions = Action(
        name: "export-definitions", defaultKeys: [.control("e")], label: "export",
        description: "export the definitions to a new file",
        group: .console, needs: [.tag(.administrator)], footerRank: 4,
        run: { state in [.form(.exportDefinitions(state))] })

    static let compareWithFile = Action(
        name: "diff-file", defaultKeys: ["O"], label: "file", description: "compare with a file, to import from it",
        group: .view, needs: [.tag(.administrator)], footerRank: 3,
        run: { state in [.form(.compareWithFile(state))] })

    static let compareWithBroker = Action(
        name: "diff-broker", defaultKeys: ["n"], label: "broker",
        description: "compare with another broker, to import from it",
        group: .view, needs: [.tag(.administrator)], footerRank: 3,
        run: { state in [.form(.compareWithBroker(state))] })

    static let importDefinitions = Action(
        name: "import-definitions", defaultKeys: ["A"], label: "import",
        description: "import all rows marked 'add' or 'change'",
        group: .change, isDangerous: true, needs: [.tag(.administrator), .differences], footerRank: 2,
        run: { state in
            let isFiltered = !state.list.filter.isEmpty || state.list.problemsOnly
            return state.act(on: state[DefinitionsPanel.self].comparison.value) {
                [.confirm(.importDefinitions($0, isFiltered: isFiltered))]
            }
        })
}

extension Precondition {
    fileprivate static let differences = Precondition { state in
        guard let comparison = state[DefinitionsPanel.self].comparison.value else {
            let file = state.keyName(of: .compareWithFile)
            let broker = state.keyName(of: .compareWithBroker)
            return "compare first: \(file) with a file, \(broker) with another broker"
        }
        return comparison.sentCount == 0 ? "there is nothing to add or to change" : nil
    }
}

extension DefinitionsPanel {
    /// The effects that show the result of a comparison in the panel's list.
    fileprivate static func list(_ comparison: DefinitionsComparison, at now: Duration) -> [PanelEffect] {
        [change { $0.comparison = Sample(value: comparison, sampledAt: now) }, .reset(.definitions)]
    }
}

extension Mutation {
    /// Writes the definitions of the broker, or of one vhost, to a new file. The file holds password hashes, so this is
    /// logged.
    static func exportDefinitions(to path: String, vhost: String?) -> Mutation {
        Mutation(
            words: Words(verb: "export to", inProgress: "Exporting to", noun: "definitions", title: path),
            target: ObjectID(vhost: vhost ?? "", name: path), changes: [],
            perform: { context throws(EndpointError) in
                try await DefinitionsSource.read(context.endpoint, vhost: vhost).write(file: path)
                return .accepted
            },
            onlyReads: true,
            didEnd: { _, result in
                guard case .success = result else { return [] }
                return [
                    .status(
                        StatusMessage(outcome: .accepted, text: "definitions written to \(path); only you can read it"))
                ]
            })
    }

    /// Compares the broker's definitions with those that `read` returns. `name` identifies that source to the user, so
    /// it must not contain a password.
    static func compare(
        with name: String, vhost: String?, takesPasswords: Bool, stripsMirroring: Bool = false,
        read: @escaping @Sendable (BrokerServices) async throws(EndpointError) -> DefinitionsSource
    ) -> Mutation {
        Mutation(
            words: Words(verb: "compare with", inProgress: "Comparing with", noun: "definitions", title: name),
            target: ObjectID(vhost: vhost ?? "", name: name), changes: [],
            perform: { context throws(EndpointError) in
                let source = try await read(context)
                let request = DefinitionsComparison.Request(
                    source: stripsMirroring ? source.withoutMirroring : source, vhost: vhost,
                    takesPasswords: takesPasswords)
                return .compared(try await request.compare(with: context.endpoint))
            },
            onlyReads: true,
            didEnd: { state, result in

                guard case .success(.compared(let comparison)) = result else { return [] }
                let key = comparison.sentCount == 0 ? "" : "; \(state.keyName(of: .importDefinitions)) imports"
                return DefinitionsPanel.list(comparison, at: state.now) + [
                    .status(StatusMessage(outcome: .accepted, text: "Compared; nothing was sent\(key)."))
                ]
            })
    }

    /// Imports the differences on the screen, but fails if the broker has changed since they were found. After the
    /// import it compares again, to show what still differs.
    static func importDefinitions(_ comparison: DefinitionsComparison, isFiltered: Bool) -> Mutation {
        let request = comparison.request
        let differencesToSend = comparison.differences.filter(\.isSent)

        return Mutation(
            words: Words(
                verb: "import", inProgress: "Importing", noun: "definitions", title: "from \(request.source.name)"),
            target: ObjectID(vhost: request.vhost ?? "", name: request.source.name), changes: comparison.changes,
            logged: comparison.sentCountsByKind,
            readBlastRadius: { _, _ in
                let sentences = comparison.sentences(isFiltered: isFiltered)
                return BlastRadius { _ in sentences }
            },
            perform: { context throws(EndpointError) in
                let currentComparison = try await request.compare(with: context.endpoint)
                guard currentComparison.differences.filter(\.isSent) == differencesToSend else {
                    throw .notBegun("the import", reason: "the broker has changed since the comparison; compare again")
                }
                try await currentComparison.send(to: context.endpoint)
                // If the import has changed the console's own login, do not compare again. The broker may reject that
                // request, which would make a successful import look like a failure.
                return currentComparison.loginWarning == nil
                    ? .compared(try await request.afterImport.compare(with: context.endpoint)) : .accepted
            },
            didEnd: { state, result in
                effectsAfterImport(result, sentCount: differencesToSend.count, state)
            })
    }

    private static func effectsAfterImport(
        _ result: Result<MutationResult, EndpointError>, sentCount: Int, _ state: any PanelContext
    ) -> [PanelEffect] {
        switch result {
        case .success(.compared(let newComparison)):
            let countText = sentCount.counting("definition")
            let text =
                "import: \(countText) sent; compared again: \(newComparison.summary)"
            return DefinitionsPanel.list(newComparison, at: state.now) + [
                .status(StatusMessage(outcome: newComparison.sentCount == 0 ? .accepted : .failed, text: text))
            ]
        case .failure(.notBegun): return []
        case .failure: return [.appendToStatus(". The import may be incomplete: compare again.")]
        case .success:
            return [DefinitionsPanel.change { $0.comparison = Sample() }, .reload(nil)]
        }
    }
}

extension DefinitionsComparison {

    /// What an import does, for its confirmation.
    fileprivate func sentences(isFiltered: Bool) -> [String] {
        func kinds(_ verdict: Difference.Verdict, _ verb: String) -> String? {
            let counts = Dictionary(grouping: differences.filter { $0.verdict == verdict }, by: \.item.id.kind)
                .sorted { $0.key.rawValue < $1.key.rawValue }.map { "\($0.key.noun) \($0.value.count.grouped)" }
            return counts.isEmpty ? nil : "\(verb): \(counts.joined(separator: ", "))."
        }
        let addsVhost = differences.contains { $0.verdict == .added && $0.item.id.kind == .vhost }
        return [
            loginWarning,
            isFiltered ? "The rows that the filter hides are sent too. To send less, compare one vhost." : nil,
            kinds(.added, "Added"),
            kinds(.changed, "Replaced"),
            "No definition is deleted."
                + (blockedCount == 0 ? "" : " \(blockedCount.grouped) cannot be imported."),
            addsVhost ? broker.user.map { "\($0.name) gets all permissions in the new vhosts." } : nil,
        ].compactMap { $0 } + notes
    }
}

extension Form {
    fileprivate static func exportDefinitions(_ state: any PanelContext) -> Form {
        Form(
            "Export definitions", verb: "Export",
            warning: "The file holds password hashes and any passwords in URIs.",
            fields: [
                .suggestion(.file, "definitions.json").hint("a new file; existing files are kept"), vhostField(state),
            ],
            at: state.now
        ) { fields throws(Problem) in
            try checkFile(in: fields)
            return .exportDefinitions(to: fields[.file].text, vhost: fields[.vhost].filled)
        }
    }

    fileprivate static func compareWithFile(_ state: any PanelContext) -> Form {
        let file = Field.suggestion(.file, "definitions.json").hint("JSON, as RabbitMQ, LavinMQ or Warren exports it")
        return Form(
            "Compare with a file", verb: "Compare", fields: [file, vhostField(state), passwords, stripMirroring],
            at: state.now
        ) {
            fields throws(Problem) in
            try checkFile(in: fields)
            let path = fields[.file].text
            return .compare(
                with: path, vhost: fields[.vhost].filled, takesPasswords: fields[.passwords].isOn,
                stripsMirroring: fields[.stripMirroring].isOn
            ) {
                _ throws(EndpointError) in try .read(file: path)
            }
        }
    }

    fileprivate static func compareWithBroker(_ state: any PanelContext) -> Form {
        Form(
            "Compare with another broker", verb: "Compare",
            fields: [
                .text(.broker).completing(
                    .fixed(state.broker.contexts.map(\.name).filter { $0 != state.contextName })
                )
                .hint("the name of a context, or a URL such as https://mq.example:15671"),
                .text(.user).hint("only for a URL; empty for guest"), .secret(.password).hint("only for a URL"),
                vhostField(state), passwords, stripMirroring,
            ], at: state.now
        ) { fields throws(Problem) in
            let other = try otherBroker(from: fields)
            return .compare(
                with: other.name.hidingPasswords, vhost: fields[.vhost].filled, takesPasswords: fields[.passwords].isOn,
                stripsMirroring: fields[.stripMirroring].isOn
            ) {
                context throws(EndpointError) in
                guard let read = context.otherBrokers else {
                    throw .notBegun("the comparison", reason: "this console cannot reach other brokers")
                }
                return try await read(other)
            }
        }
    }

    private static func otherBroker(from fields: [Field]) throws(Problem) -> OtherBroker {
        let other = OtherBroker(
            name: fields[.broker].text, user: fields[.user].filled, password: fields[.password].filled)
        if other.name.isEmpty { throw Problem(.broker, "a context or a URL is required") }
        if other.name.contains("@") {
            throw Problem(.broker, "put the user and the password into their own fields")
        }
        let hasLogin = other.user != nil || other.password != nil
        if !other.isURL, hasLogin { throw Problem(.user, "a context has its own login") }
        if other.user != nil, other.password == nil { throw Problem(.password, "the user's password is required") }
        return other
    }

    private static func vhostField(_ state: any PanelContext) -> Field {
        .vhost(state.pageRequest.vhost ?? "").hint("empty for the whole broker")
    }

    private static let passwords = Field.flag(.passwords, false)
        .hint("whether existing users get the source's passwords")
    private static let stripMirroring = Field.flag(.stripMirroring, false).hint(
        "drop ha-* keys; the rest may then apply to quorum queues")
}

extension Form.Field {
    /// Its text; nil if it is empty.
    fileprivate var filled: String? { text.isEmpty ? nil : text }
}
