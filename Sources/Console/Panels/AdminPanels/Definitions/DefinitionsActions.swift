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
    fileprivate static func show(_ comparison: DefinitionsComparison, at now: Duration) -> [PanelEffect] {
        [change { $0.comparison = Sample(value: comparison, sampledAt: now) }, .reset(.definitions)]
    }
}

extension ConsoleOrder {
    static func exportDefinitions(to path: String, vhost: String?) -> ConsoleOrder {
        ConsoleOrder(
            .exportDefinitions(to: path, vhost: vhost),
            didEnd: { _, result in
                guard case .success = result else { return [] }
                return [
                    .status(
                        StatusMessage(outcome: .accepted, text: "definitions written to \(path); only you can read it"))
                ]
            })
    }

    static func compare(
        with name: String, vhost: String?, takesPasswords: Bool, stripsMirroring: Bool = false,
        read: @escaping @Sendable (BrokerServices) async throws(EndpointError) -> DefinitionsSource
    ) -> ConsoleOrder {
        let comparison = ChangeOrder.compare(
            with: name, vhost: vhost, takesPasswords: takesPasswords, stripsMirroring: stripsMirroring
        ) { clients throws(EndpointError) in try await read(clients.console) }
        return ConsoleOrder(
            comparison,
            didEnd: { state, result in
                guard case .success(.compared(let comparison)) = result else { return [] }
                let hasNothingToImport = comparison.sentCount == 0
                let importHint = hasNothingToImport ? "" : "; \(state.keyName(of: .importDefinitions)) imports"
                return DefinitionsPanel.show(comparison, at: state.now) + [
                    .status(StatusMessage(outcome: .accepted, text: "Compared; nothing was sent\(importHint)."))
                ]
            })
    }

    static func importDefinitions(_ comparison: DefinitionsComparison, isFiltered: Bool) -> ConsoleOrder {
        var consoleOrder = ConsoleOrder(.importDefinitions(comparison, isFiltered: isFiltered))
        consoleOrder.didEnd = { state, result in effectsAfterImport(result, sentCount: comparison.sentCount, state) }
        return consoleOrder
    }

    /// Reports the result of an import, and replaces or clears the comparison that the import has made obsolete.
    private static func effectsAfterImport(
        _ result: Result<OrderResult, EndpointError>, sentCount: Int, _ state: any PanelContext
    ) -> [PanelEffect] {
        switch result {
        case .success(.compared(let newComparison)):
            let countText = sentCount.counting("definition")
            let text =
                "import: \(countText) sent; compared again: \(newComparison.summary)"
            let isNothingLeftToImport = newComparison.sentCount == 0
            return DefinitionsPanel.show(newComparison, at: state.now) + [
                .status(StatusMessage(outcome: isNothingLeftToImport ? .accepted : .failed, text: text))
            ]
        case .failure(let error) where error.isBeforeSending: return []
        case .failure: return [.appendToStatus(". The import may be incomplete: compare again.")]
        case .success:
            // There is no new comparison to show, for example because the import changed the console's own login.
            return [DefinitionsPanel.change { $0.comparison = Sample() }, .reload(nil)]
        }
    }
}

extension Form {
    fileprivate static func exportDefinitions(_ state: any PanelContext) -> Form {
        Form(
            "Export definitions", verb: "Export",
            warning: "The file holds password hashes and any passwords in URIs.",
            fields: [
                .text(.file, "definitions.json").hint("a new file; existing files are kept"), vhostField(state),
            ],
            at: state.now
        ) { fields throws(Problem) in
            try checkFile(in: fields)
            return .exportDefinitions(to: fields[.file].text, vhost: fields[.vhost].nonEmptyText)
        }
    }

    fileprivate static func compareWithFile(_ state: any PanelContext) -> Form {
        let file = Field.text(.file, "definitions.json").hint("JSON, as RabbitMQ, LavinMQ or Warren exports it")
        return Form(
            "Compare with a file", verb: "Compare", fields: [file, vhostField(state), passwords, stripMirroring],
            at: state.now
        ) {
            fields throws(Problem) in
            try checkFile(in: fields)
            let path = fields[.file].text
            return .compare(
                with: path, vhost: fields[.vhost].nonEmptyText, takesPasswords: fields[.passwords].isOn,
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
                with: other.name.hidingPasswords, vhost: fields[.vhost].nonEmptyText,
                takesPasswords: fields[.passwords].isOn,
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

    /// The broker that the form names: a context, or a URL with an optional login.
    ///
    /// - Throws: A problem if the name is missing or contains a login, a login is given for a context, or a user is
    ///   given without a password.
    private static func otherBroker(from fields: [Field]) throws(Problem) -> OtherBroker {
        let other = OtherBroker(
            name: fields[.broker].text, user: fields[.user].nonEmptyText, password: fields[.password].nonEmptyText)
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
    fileprivate var nonEmptyText: String? { text.isEmpty ? nil : text }
}
