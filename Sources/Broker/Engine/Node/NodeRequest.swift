internal import WarrenAMQP

/// The sender of a `NodeRequest`, which gets the answer. An answer for a closed channel is dropped.
enum Origin: Hashable {
    /// A channel, suspended until the answer comes.
    case channel(ChannelReference)
    /// The control plane, by the number of its request.
    case control(UInt64)
    /// The node itself, which needs no answer. A cluster retries until the request has been carried out.
    case node
    /// A periodic check on this node, such as the one for expired queues. It needs no answer. In a cluster the request
    /// times out instead of being retried forever, because it may become outdated. The next check repeats the request
    /// if it is still needed.
    case check

    /// The connection that made the request, if any. It is used to check access to exclusive queues.
    var connection: ConnectionID? {
        if case .channel(let reference) = self { return reference.connection }
        return nil
    }

    /// The number of the control plane's request; nil for any other origin.
    var control: UInt64? { if case .control(let number) = self { number } else { nil } }
}

/// Identifies a channel. A channel that is opened later with the same number has a different reference.
struct ChannelReference: Hashable {
    let connection: ConnectionID
    let number: UInt16
    /// Distinguishes the channel from earlier channels of the connection that had the same number.
    let opening: UInt64
}

/// A request about the topology or a queue. It is answered in the same tick or a later one, never within the call.
enum NodeRequest {
    case declareExchange(name: String, type: String, settings: ExchangeFlags, passive: Bool)
    case deleteExchange(name: String, ifUnused: Bool)
    case declareQueue(name: String, settings: QueueDefinition, passive: Bool)
    case deleteQueue(name: String, ifUnused: Bool, ifEmpty: Bool)
    case purgeQueue(name: String)
    case bind(exchange: String, Binding)
    case unbind(exchange: String, Binding)
    case consume(queue: String, BasicConsume, prefetch: Int)
    case get(queue: String, noAck: Bool)
    /// Submitted just before a consumer is cancelled, so that a classic queue first delivers any waiting messages.
    case cancel(queue: String)
    /// Deletes a queue that has lost its owner's connection or its last consumer, or that has expired.
    case reap(queueID: UInt64)

    /// Whether the answer depends on what is declared and bound.
    var isAboutTopology: Bool {
        switch self {
        case .declareExchange, .deleteExchange, .declareQueue, .deleteQueue, .bind, .unbind: true
        case .purgeQueue, .consume, .get, .cancel, .reap: false
        }
    }

    /// The name of the queue whose messages affect the answer; nil if the request names no such queue.
    var queueName: String? {
        switch self {
        case .declareQueue(let name, _, _), .deleteQueue(let name, _, _), .purgeQueue(let name),
            .consume(let name, _, _),
            .get(let name, _), .cancel(let name):
            name
        case .declareExchange, .deleteExchange, .bind, .unbind, .reap: nil
        }
    }
}

struct ExchangeFlags {
    var isDurable = false
    var isAutoDelete = false
    var isInternal = false
    var arguments = FieldTable()
}

/// The result of a `NodeRequest` or of a topology change.
enum NodeAnswer {
    case done
    case declared(queue: String, messages: Int, consumers: Int)
    /// The number of messages that a purge or a deletion removed.
    case removed(messages: Int)
    /// A consumer has been created. Its queue is included because a consumer does not retain its queue.
    case consuming(Consumer, Queue)
    /// The message that a `basic.get` has taken, and its queue.
    case got(QueueEntry, Queue)
    /// A `basic.get` found no message.
    case empty
    /// Another node now leads the queue, or the queue is about to be deleted. Only clients of other nodes get this
    /// answer, and their own node then retries.
    case moved
    case failed(ProtocolException)
}
