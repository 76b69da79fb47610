import WarrenManagementModel
import WarrenTopology

/// A small virtual host, written down in one expression.
struct Given {
    var version = "4.3.6"
    var queues: [QueueInfo] = []
    var exchanges: [ExchangeInfo] = []
    var bindings: [BindingInfo] = []

    var broker: EndpointCapabilities { EndpointCapabilities(product: .rabbitMQ, version: version) }

    var topology: VhostTopology {
        VhostTopology(vhost: "/", on: broker, queues: queues, exchanges: exchanges, bindings: bindings, policies: [])
    }

    /// The names of the arguments are written without `x-`.
    static func queue(_ name: String, _ type: QueueType = "classic", _ arguments: [String: JSONValue] = [:])
        -> QueueInfo
    {
        var queue = QueueInfo(vhost: "/", name: name)
        queue.type = type
        queue.autoDelete = false
        queue.consumers = 0
        queue.effectivePolicyDefinition = [:]
        for (key, value) in arguments { queue.arguments["x-" + key] = value }
        return queue
    }

    func queue(_ name: String, _ arguments: [String: JSONValue] = [:]) -> Given {
        var next = self
        next.queues.append(Self.queue(name, "classic", arguments))
        return next
    }

    /// An exchange with bindings from a key to a name. A name that begins with `x` is an exchange.
    func exchange(_ name: String, _ type: String, _ routes: KeyValuePairs<String, String>, alternate: String? = nil)
        -> Given
    {
        var next = self
        var exchange = ExchangeInfo(vhost: "/", name: name)
        exchange.type = type
        exchange.arguments["alternate-exchange"] = alternate.map(JSONValue.string)
        next.exchanges.append(exchange)
        next.bindings += routes.map {
            BindingInfo(
                vhost: "/", source: name, destination: $1, destinationType: $1.hasPrefix("x") ? .exchange : .queue,
                routingKey: $0)
        }
        return next
    }
}

func keys(_ texts: String...) -> [RoutingKey] { texts.map { Array($0.utf8) } }
