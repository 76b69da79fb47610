package import WarrenManagementModel
import WarrenTopology

extension BrokerSnapshot {
    /// Describes the broker that importing a definitions file would produce. It has the defaults of the RabbitMQ that
    /// wrote the file. If the file names no version, that is 3.13 when it has mirroring policies, and 4.3 otherwise.
    ///
    /// With `vhost`, only that vhost is included. Items that name no vhost are placed in it, or else in "/".
    package init(_ definitions: BrokerDefinitions, file: String, vhost onlyVhost: String? = nil) {
        let hasMirroring = (definitions.policies ?? []).contains { $0.definition["ha-mode"] != nil }
        let version = definitions.rabbitVersion ?? (hasMirroring ? "3.13" : "4.3")
        self.init(source: file, broker: EndpointCapabilities(product: .rabbitMQ, version: version))
        isLive = false
        isVersionAssumed = definitions.rabbitVersion == nil
        let defaultVhost = onlyVhost ?? "/"
        // Read the policies first. A file does not say which one applies to a queue or exchange, so they must be
        // matched.
        readPolicies(definitions, defaultVhost: defaultVhost)
        addOperatorPolicies(definitions, defaultVhost: defaultVhost)
        if let onlyVhost { policies.removeAll { $0.vhost.exact != onlyVhost.exact } }
        let index = PolicyIndex(policies, on: broker)
        readQueues(definitions, defaultVhost: defaultVhost, policies: index)
        readExchanges(definitions, defaultVhost: defaultVhost, policies: index)
        readBindings(definitions, defaultVhost: defaultVhost)
        declaredBindings = bindings.filter { onlyVhost == nil || $0.vhost.exact == onlyVhost.exact }
        addShovelBindings(definitions, defaultVhost: defaultVhost)
        readForwarders(definitions, defaultVhost: defaultVhost)
        addStandardExchanges()
        // The index notices an unusable pattern only while matching, so read `ignoredPolicies` after all the matching.
        ignoredPolicies = index.ignoredPolicies
        guard let onlyVhost else { return }
        queues.removeAll { $0.vhost.exact != onlyVhost.exact }
        exchanges.removeAll { $0.vhost.exact != onlyVhost.exact }
    }

    /// Creates the file's queues, each with the type and the policy that the broker would give it.
    private mutating func readQueues(
        _ definitions: BrokerDefinitions, defaultVhost: String, policies index: PolicyIndex
    ) {
        let defaultTypesByVhost = Dictionary((definitions.vhosts ?? []).map { ($0.name.exact, $0.defaultQueueType) }) {
            _, last in last
        }
        queues = (definitions.queues ?? []).map { declared in
            var queue = QueueInfo(vhost: declared.vhost ?? defaultVhost, name: declared.name)
            queue.durable = declared.durable
            queue.autoDelete = declared.autoDelete
            queue.arguments = declared.arguments
            // A transient or auto-delete queue can only be classic, whatever its vhost's default type is.
            let mayUseDefaultType = declared.durable && !declared.autoDelete
            let vhostDefaultType = defaultTypesByVhost[queue.vhost.exact] ?? nil
            let defaultType = mayUseDefaultType ? vhostDefaultType : nil
            let type = declared.arguments["x-queue-type"]?.stringValue ?? declared.type ?? defaultType
            queue.type = type.map(QueueType.init(rawValue:)) ?? .classic
            queue.policy = index.matching(queue.id, PolicySubject(queueType: queue.type))?.name
            return queue
        }
    }

    private mutating func readExchanges(
        _ definitions: BrokerDefinitions, defaultVhost: String, policies index: PolicyIndex
    ) {
        exchanges = (definitions.exchanges ?? []).map { declared in
            var exchange = ExchangeInfo(vhost: declared.vhost ?? defaultVhost, name: declared.name)
            exchange.type = declared.type
            exchange.durable = declared.durable
            exchange.arguments = declared.arguments
            exchange.autoDelete = declared.autoDelete
            exchange.internal = declared.internal
            exchange.policy = index.matching(exchange.id, .exchange)?.name
            return exchange
        }
    }

    private mutating func readBindings(_ definitions: BrokerDefinitions, defaultVhost: String) {
        bindings = (definitions.bindings ?? []).map {
            BindingInfo(
                vhost: $0.vhost ?? defaultVhost, source: $0.source, destination: $0.destination,
                destinationType: $0.destinationType, routingKey: $0.routingKey, arguments: $0.arguments)
        }
    }

    /// Adds a binding for each shovel that reads from an exchange, because it binds a queue of its own when it starts.
    private mutating func addShovelBindings(_ definitions: BrokerDefinitions, defaultVhost: String) {
        for shovel in definitions.parameters ?? [] where shovel.component == "shovel" {
            guard case .object(let fields) = shovel.value, let source = fields["src-exchange"]?.stringValue else {
                continue
            }
            bindings.append(
                BindingInfo(
                    vhost: shovel.vhost ?? defaultVhost, source: source, destination: "of the shovel \(shovel.name)",
                    routingKey: fields["src-exchange-key"]?.stringValue ?? ""))
        }
    }

    private mutating func readForwarders(_ definitions: BrokerDefinitions, defaultVhost: String) {
        let parameters = (definitions.parameters ?? []).map {
            ParameterInfo(vhost: $0.vhost ?? defaultVhost, component: $0.component, name: $0.name, value: $0.value)
        }
        forwarders = Forwarders(parameters: parameters)
    }

    private mutating func readPolicies(_ definitions: BrokerDefinitions, defaultVhost: String) {
        policies = (definitions.policies ?? []).map {
            PolicyInfo(
                vhost: $0.vhost ?? defaultVhost, name: $0.name, pattern: $0.pattern, appliesTo: $0.appliesTo ?? "all",
                priority: $0.priority ?? 0, definition: $0.definition)
        }
    }

    /// Adds the operator policies, which a definitions file stores among its parameters.
    private mutating func addOperatorPolicies(_ definitions: BrokerDefinitions, defaultVhost: String) {
        for parameter in definitions.parameters ?? [] where parameter.component == "operator_policy" {
            guard case .object(let fields) = parameter.value, let pattern = fields["pattern"]?.stringValue,
                case .object(let definition) = fields["definition"]
            else {
                gaps.append("The operator policy \(parameter.name) was left out: it lacks a pattern or a definition.")
                continue
            }
            var policy = PolicyInfo(
                vhost: parameter.vhost ?? defaultVhost, name: parameter.name, pattern: pattern,
                appliesTo: fields["apply-to"]?.stringValue ?? "all", priority: fields["priority"]?.integerValue ?? 0,
                definition: definition)
            policy.isOperator = true
            policies.append(policy)
        }
    }

    /// Adds the `amq.*` exchanges, which every vhost has but no definitions file lists (AMQP 0-9-1 §3.1.3).
    private mutating func addStandardExchanges() {
        let types = [
            "amq.direct": "direct", "amq.fanout": "fanout", "amq.topic": "topic", "amq.headers": "headers",
            "amq.match": "headers",
        ]
        let declaredIDs = Set(exchanges.map(\.id))
        for vhost in (queues.map(\.vhost) + exchanges.map(\.vhost)).distinctNames {
            for (name, type) in types where !declaredIDs.contains(ObjectID(vhost: vhost, name: name)) {
                var exchange = ExchangeInfo(vhost: vhost, name: name)
                exchange.type = type
                exchange.durable = true
                exchanges.append(exchange)
            }
        }
    }
}
