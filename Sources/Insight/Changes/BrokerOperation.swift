import WarrenAudit
package import WarrenManagementModel
package import WarrenMessagesModel

/// One elementary thing that Warren does to a broker. A ``ChangeOrder`` consists of one or more.
///
/// ``SideEffects/read(_:at:)`` predicts the consequences. ``SideEffectFinder`` switches over these cases without a
/// default, so a new case does not compile until its side effects are defined.
package enum BrokerOperation: Sendable {
    case declareQueue(QueueID, QueueSettings)
    case purgeQueue(QueueID)
    case deleteQueue(QueueID)
    /// Replaces a classic queue with a quorum queue or, with a ``Rebuild``, a queue with one that has other arguments.
    case convertQueue(QueueID, Rebuild? = nil)
    case declareExchange(ObjectID, ExchangeSettings)
    case deleteExchange(ObjectID)
    case bind(BindingInfo)
    case unbind(BindingInfo)

    case publish(to: ObjectID, key: String, count: Int = 1)
    /// Reads, moves, saves, restores or drops messages.
    case move(MoveOrder, to: OtherVhost? = nil)
    case tail(TailOrder)

    case setPolicy(PolicyInfo)
    case clearPolicy(ObjectID, isOperator: Bool)
    case setParameter(ObjectID, component: String, value: JSONValue)
    case clearParameter(ObjectID, component: String)
    case restartShovel(ObjectID)
    /// Restarts a federation link. The value is the link's `identity`.
    case restartLink(ObjectID)

    case closeConnection(String)
    case set(Setting)
    case clear(Setting.ID)
    case deleteVhost(String)

    /// Adds, removes or synchronises replicas.
    case rearrangeReplicas
    case moveLeaders
    case enableFeatureFlag
    case injectFault
    /// Starts a drill or the probe, which use only queues of their own.
    case testTraffic
    case endTestTraffic
}

extension PolicyChange {
    var operation: BrokerOperation { new.map { .setPolicy($0) } ?? .clearPolicy(id, isOperator: false) }
}
