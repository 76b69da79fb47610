import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let setPermission = Action(
        name: "set-permission", defaultKeys: ["c", "e"], label: "set",
        description: "set what the user may declare, write and read in this vhost",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator)], footerRank: 2,
        run: { state in
            state.act(on: state.targetCell) { [$0.edit(at: state.now)] }
        })

    static let clearPermission = Action(
        name: "clear-permission", defaultKeys: [.control("d")], label: "clear",
        description: "revoke the user's access to this vhost",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator), .cellWithPermission],
        footerRank: 3,
        run: { state in
            state.act(on: state.targetCell) {
                [.confirm(.clearPermission($0, isLogin: $0.user.name.exact == state.login.exact))]
            }
        })

    static let setTopicPermission = Action(
        name: "set-topic-permission", defaultKeys: ["#"], label: "topic",
        description: "limit the user's routing keys on a topic exchange",
        group: .change, isDangerous: true, needsSelection: true, needs: [.tag(.administrator), .topicPermissions],
        footerRank: 4,
        run: { state in
            state.act(on: state.targetCell) { cell in
                state.chooseTopic(of: cell, verb: "Edit", orNew: true) { state, existingPermission in
                    [cell.editTopic(existingPermission, at: state.now)]
                }
            }
        })

    static let clearTopicPermission = Action(
        name: "clear-topic-permission", defaultKeys: ["x"], label: "clear topic",
        description: "allow the user all routing keys on a topic exchange again",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [.tag(.administrator), .topicPermissions, .cellWithTopics], footerRank: 4,
        run: { state in
            state.act(on: state.targetCell) { cell in
                state.chooseTopic(of: cell, verb: "Clear", orNew: false) { state, existingPermission in
                    existingPermission.map { [.confirm(.clearTopicPermission($0))] } ?? []
                }
            }
        })
}

extension PermissionCell {
    func edit(at now: Duration) -> PanelEffect {
        .form(.permission(self, at: now), editing: permission.map { [$0.configure, $0.write, $0.read] } ?? [])
    }

    /// With nil, the form adds a topic permission.
    func editTopic(_ topic: TopicPermissionInfo?, at now: Duration) -> PanelEffect {
        .form(.topicPermission(self, topic, at: now), editing: topic.map { [$0.exchange, $0.write, $0.read] } ?? [])
    }
}

extension Precondition {
    fileprivate static let topicPermissions = Precondition.endpoint { endpoint, _ in
        endpoint.has(.topicPermissions) ? nil : "\(endpoint.productTitle) does not support topic permissions"
    }

    fileprivate static let cellWithPermission = Precondition { state in
        guard let cell = state.targetCell, cell.permission == nil else { return nil }
        return "\(cell.user.name) has no permission in \(cell.vhost)"
    }

    fileprivate static let cellWithTopics = Precondition { state in
        guard let cell = state.targetCell, cell.topics.isEmpty else { return nil }
        return "\(cell.user.name) has no topic permission in \(cell.vhost)"
    }
}

extension PanelContext {
    fileprivate var targetCell: PermissionCell? { panel == .permissions ? cell(list.target) : nil }

    /// Asks which of a user's topic permissions in a vhost to act on. The question is skipped if there is only one
    /// choice.
    ///
    /// - Parameters:
    ///   - cell: The user and the vhost.
    ///   - verb: The label of the form's button.
    ///   - orNew: Whether adding a new topic permission is a choice too.
    ///   - next: Receives the chosen permission, or nil for a new one.
    fileprivate func chooseTopic(
        of cell: PermissionCell, verb: String, orNew: Bool,
        then next: @escaping @Sendable (any PanelContext, TopicPermissionInfo?) -> [PanelEffect]
    ) -> [PanelEffect] {
        let choices = cell.topics.map(\.exchange) + (orNew ? ["(another exchange)"] : [])
        guard choices.count > 1 else { return next(self, cell.topics.first) }
        return [
            .form(
                .withNextStep(
                    "Topic permissions of \(cell.title)", verb: verb, fields: [.choice(.exchange, choices)], at: now
                ) {
                    let exchange = $0[.exchange].text
                    let chosenPermission = cell.topics.first { $0.exchange.exact == exchange.exact }
                    return { state in next(state, chosenPermission) }
                })
        ]
    }
}

extension ConsoleOrder {
    static func setPermission(_ permission: PermissionInfo) -> ConsoleOrder { ConsoleOrder(.setPermission(permission)) }

    static func setTopicPermission(_ permission: TopicPermissionInfo) -> ConsoleOrder {
        ConsoleOrder(.setTopicPermission(permission))
    }

    static func clearPermission(_ cell: PermissionCell, isLogin: Bool) -> ConsoleOrder {
        ConsoleOrder(.clearPermission(of: cell.user.name, in: cell.vhost, isLogin: isLogin))
    }

    static func clearTopicPermission(_ permission: TopicPermissionInfo) -> ConsoleOrder {
        ConsoleOrder(.clearTopicPermission(permission))
    }
}

extension Form {
    private static let expressionHint = ".* for all, empty for none, ^app\\. for a prefix"

    static func permission(_ cell: PermissionCell, at now: Duration) -> Form {
        let currentPermission = cell.permission
        return Form(
            "Permission of \(cell.title)", verb: "Set",
            fields: [
                expression(.configure, currentPermission?.configure, "Names to declare and delete"),
                expression(.write, currentPermission?.write, "Exchanges to publish to, queues to bind"),
                expression(.read, currentPermission?.read, "Queues to consume and purge, exchanges to bind from"),
            ], at: now
        ) { fields throws(Problem) in
            for field in fields { try check(expression: field.text, field: field.key) }
            let permission = PermissionInfo(
                user: cell.user.name, vhost: cell.vhost, configure: fields[.configure].text, write: fields[.write].text,
                read: fields[.read].text)
            return ConsoleOrder.setPermission(permission).replacing(
                Baseline(.permission(permission), replacing: currentPermission.map(Setting.permission)))
        }
    }

    /// The form that adds a topic permission for a user in a vhost, or changes `existingPermission`.
    static func topicPermission(_ cell: PermissionCell, _ existingPermission: TopicPermissionInfo?, at now: Duration)
        -> Form
    {
        let topicExchanges = Names(resources: [.exchanges]) { _, _, monitor in
            (monitor.exchanges.value?.items ?? []).filter { $0.vhost.exact == cell.vhost.exact && $0.type == "topic" }
                .map(\.name)
        }
        return Form(
            "Topic permission of \(cell.title)", verb: "Set",
            warning: cell.permission == nil ? "It has no effect until the user has a permission in this vhost." : nil,
            fields: [
                .text(.exchange, existingPermission?.exchange ?? "").completing(topicExchanges).hint(
                    "a topic exchange"),
                expression(
                    .write, existingPermission?.write, "Keys to publish with; {username} and {vhost} are filled in"),
                expression(.read, existingPermission?.read, "Keys to bind with; {username} and {vhost} are filled in"),
            ], at: now
        ) { fields throws(Problem) in
            // No name counts as taken, because the form may replace the permission for an exchange that has one.
            try check(newName: fields[.exchange].text, field: .exchange, of: "topic exchange", taken: [])
            for key in [FieldKey.write, .read] { try check(expression: fields[key].text, field: key) }
            let topic = TopicPermissionInfo(
                user: cell.user.name, vhost: cell.vhost, exchange: fields[.exchange].text, write: fields[.write].text,
                read: fields[.read].text)
            let original = cell.topics.first { $0.exchange.exact == topic.exchange.exact }
            return ConsoleOrder.setTopicPermission(topic).replacing(
                Baseline(.topicPermission(topic), replacing: original.map(Setting.topicPermission)))
        }
    }

    /// A field for one regular expression. It holds the current expression, or suggests `.*` if there is none.
    private static func expression(_ key: FieldKey, _ currentExpression: String?, _ meaning: String) -> Field {
        Field.text(key, currentExpression ?? ".*").hint("\(meaning): \(expressionHint)")
    }
}
