import WarrenBasics
import WarrenManagementModel
package import WarrenMessagesModel
import WarrenMonitor

extension ChangeOrder {
    /// Publishes messages over AMQP. If their number is not known, the plan assumes that they fill every queue.
    package static func publish(_ order: PublishOrder, perform: @escaping Work) -> ChangeOrder {
        let id = order.exchange
        var logged: [String: JSONValue] = ["routing_key": .string(order.key)]
        logged["count"] = order.count.map(JSONValue.integer)
        logged["rate"] = order.rate.map(JSONValue.integer)
        var change = ChangeOrder(
            words: Words(publishingTo: id, key: order.key), target: id,
            operations: [.publish(to: id, key: order.key, count: order.count ?? MoveOrder.all)], logged: logged,
            request: order,
            readBlastRadius: { source, _ throws(EndpointError) in
                let exchange = try await source.endpoint.reader.existingExchange(id)
                if exchange.internal == true {
                    throw .notBegun("publishing", reason: "\(id.name) is internal: only other exchanges publish to it")
                }
                let messages = order.count?.counting("message") ?? "one message for each line"
                return BlastRadius { _ in ["Publishes \(messages) with the key '\(order.key)'."] }
            }, perform: perform, usesAMQP: true)
        change.permissions = [(id.name, .publish)]
        return change
    }
}

extension ChangeOrder.Words {
    init(publishingTo exchange: ObjectID, key: String) {
        self.init(
            verb: "publish to", inProgress: "Publishing to", noun: "exchange",
            title: exchange.name.isEmpty ? key : exchange.name, button: "Publish")
    }
}
