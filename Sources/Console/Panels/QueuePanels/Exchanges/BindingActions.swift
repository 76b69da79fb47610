import WarrenChanges
import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    /// Opens the form for a new binding. A selected queue becomes its destination, and a selected exchange its source.
    package static let bind = Action(
        name: "bind", defaultKeys: ["b"], label: "bind",
        description: "bind a queue or an exchange to an exchange",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [QueueCheck.addressable.asPrecondition, QueueCheck.notExclusive.asPrecondition, .notDefaultExchange],
        footerRank: 7,
        naming: .target,
        run: { state in
            if let queue = state.targetQueue { return [.form(.bind(to: queue, at: state.now))] }
            return state.act(on: state.targetExchange) { [.form(.bind(from: $0, at: state.now))] }
        })

    static let unbind = Action(
        name: "unbind", defaultKeys: ["x"], label: "unbind",
        description: "remove the selected binding",
        group: .change, isDangerous: true, needsSelection: true, needs: [.selectedBinding], footerRank: 3,
        run: { state in state.act(on: state.targetBinding) { [.confirm(.unbind($0))] } })
}

extension Precondition {
    fileprivate static let notDefaultExchange = Precondition { state in
        state.targetExchange?.name == ""
            ? "the default exchange cannot be bound: it reaches every queue by name" : nil
    }

    fileprivate static let selectedBinding = Precondition { state in
        state.targetBinding == nil ? "choose a binding with ↑↓ first; default bindings cannot be removed" : nil
    }
}

extension PanelContext {
    /// The binding that is selected in an exchange's detail view.
    var targetBinding: BindingInfo? { list.opened == nil ? nil : list.detail.link?.binding }
}

extension ConsoleOrder {
    package static func bind(_ binding: BindingInfo) -> ConsoleOrder { ConsoleOrder(.bind(binding)) }

    static func unbind(_ binding: BindingInfo) -> ConsoleOrder { ConsoleOrder(.unbind(binding)) }
}

extension Form {
    /// The form that binds a queue or an exchange to the exchange `source`. Its `queue` field holds the name of either
    /// kind of destination.
    package static func bind(from source: ObjectID, at now: Duration) -> Form {
        typealias Kind = BindingInfo.Destination
        return Form(
            "Bind to \(source.name)", verb: "Bind",
            fields: [
                .text(.queue).completing(
                    .destinations(in: source.vhost, exchangesIf: { $0[.kind].chosen(Kind.self) == .exchange })),
                .choice(.kind, [Kind.queue, .exchange]), .text(.routingKey),
                .arguments(.arguments, known: .bindingArguments),
            ], at: now
        ) { fields throws(Problem) in
            if fields[.queue].text.isEmpty { throw Problem(.queue, "enter the destination queue or exchange") }
            try check(key: fields[.routingKey].text, field: .routingKey)
            return .bind(
                BindingInfo(
                    vhost: source.vhost, source: source.name, destination: fields[.queue].text,
                    destinationType: fields[.kind].chosen(Kind.self) ?? .queue, routingKey: fields[.routingKey].text,
                    arguments: try arguments(fields[.arguments].text, field: .arguments, known: .bindingArguments)))
        }
    }

    /// The form that asks which exchange to bind `queue` to.
    package static func bind(to queue: QueueID, at now: Duration) -> Form {
        Form(
            "Bind \(queue.name)", verb: "Bind",
            fields: [
                .text(.exchange).completing(.exchanges(in: queue.vhost)), .text(.routingKey),
                .arguments(.arguments, known: .bindingArguments),
            ], at: now
        ) { fields throws(Problem) in
            if fields[.exchange].text.isEmpty { throw Problem(.exchange, "enter the source exchange") }
            try check(key: fields[.routingKey].text, field: .routingKey)
            return .bind(
                BindingInfo(
                    vhost: queue.vhost, source: fields[.exchange].text, destination: queue.name,
                    routingKey: fields[.routingKey].text,
                    arguments: try arguments(fields[.arguments].text, field: .arguments, known: .bindingArguments)))
        }
    }
}
