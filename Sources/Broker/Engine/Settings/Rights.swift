internal import WarrenAMQP
internal import WarrenManagementModel
internal import WarrenPattern

/// What one user may do in one vhost (RabbitMQ, "Access Control": authorisation). An instance is valid until the
/// settings change. Both AMQP and the management API use these checks.
final class Rights {
    /// The names that one regular expression of a permission allows.
    struct Rule {
        /// Nil if the rule allows all names or none; `allowsAll` tells which.
        private let pattern: Pattern?
        let allowsAll: Bool

        /// Compiles a permission's regular expression. An empty one stands for `^$`. The rule allows nothing if `text`
        /// is nil or invalid.
        init(_ text: String?) {
            allowsAll = text == ".*"
            pattern = allowsAll ? nil : text.flatMap { try? Pattern($0.isEmpty ? "^$" : $0) }
        }

        /// Whether the rule allows `name`. A name that is longer than AMQP permits, which can come from an argument or
        /// a URL, matches no expression. The steps that matching takes are deducted from `budget`.
        func allows(_ name: String, budget: inout Pattern.Budget) throws(Pattern.LimitReached) -> Bool {
            guard let pattern else { return allowsAll }
            guard name.utf8.count <= Limits.shortStringBytes else { return false }
            return try pattern.matches(name, budget: &budget)
        }
    }

    /// The `Topology.settingsVersion` that the rights are valid for.
    let version: UInt64
    /// Whether the user may publish to any exchange with any routing key, so that publishes need no check.
    let publishesAnywhere: Bool
    /// Whether the `user_id` of a message may name another user (RabbitMQ, "Validated User-ID").
    let impersonates: Bool
    private let user: String
    private let host: VirtualHost
    private let configure: Rule
    private let write: Rule
    private let read: Rule
    /// The last exchange that `write` allowed, so that a publisher with many different routing keys does not need a
    /// match for each.
    private var lastWritableExchange: Destination?
    /// How many more pattern-matching steps the current check may spend.
    private var budget = Pattern.Budget()
    /// A cache of the user's compiled topic permissions, by exchange name.
    private var topics = NameTable<(write: Rule, read: Rule)>()

    init(of user: String, in host: VirtualHost, node: Node) {
        let permission = node.permission(of: user, in: host)
        self.user = user
        self.host = host
        version = node.topology.settingsVersion
        configure = Rule(permission?.configure)
        write = Rule(permission?.write)
        read = Rule(permission?.read)
        publishesAnywhere = write.allowsAll && !host.settings.has(.topicPermission, user)
        impersonates = node.user(named: user)?.tags.contains("impersonator") ?? false
    }

    /// Throws unless the user may make a request. A passive declaration needs no right, as in RabbitMQ 3.10.
    func check(_ request: NodeRequest) throws(ProtocolException) {
        budget = Pattern.Budget()
        switch request {
        // No right is needed to cancel a consumer, or to reap: the broker itself deletes an abandoned or expired queue.
        case .declareExchange(_, _, _, passive: true), .declareQueue(_, _, passive: true), .cancel, .reap: break
        // Declaring a direct reply-to queue creates nothing. It only checks whether its client is still connected.
        case .declareQueue(let name, _, _) where name.hasPrefix(DirectReplyTo.name): break
        case .declareExchange(let name, _, let flags, _):
            try check(
                declaring: .exchange(name), flags.arguments, currentArguments: host.exchanges[name]?.settings.arguments,
                exchangeArgument: ExchangeArguments.alternate)
        case .declareQueue(let name, let settings, _):
            try check(
                declaring: .queue(name), settings.arguments,
                currentArguments: host.queuesByName[name]?.settings.arguments,
                exchangeArgument: DeadLetterTarget.exchangeArgument)
        case .deleteExchange(let name, _): try check(configure, .exchange(name))
        case .deleteQueue(let name, _, _): try check(configure, .queue(name))
        case .purgeQueue(let name), .consume(let name, _, _), .get(let name, _): try check(read, .queue(name))
        case .bind(let exchange, let binding), .unbind(let exchange, let binding):
            try check(write, binding.destination)
            try check(read, .exchange(exchange))
            try check(key: String(decoding: binding.routingKey, as: UTF8.self), on: exchange, isPublish: false)
        }
    }

    /// Throws unless the user may publish with a routing key to an exchange, which need not exist.
    func checkPublish(to exchange: String, key: String) throws(ProtocolException) {
        budget = Pattern.Budget()
        let isKnownToBeWritable = lastWritableExchange == .exchange(exchange)
        if !isKnownToBeWritable { try check(write, .exchange(exchange)) }
        lastWritableExchange = .exchange(exchange)
        try check(key: key, on: exchange, isPublish: true)
    }

    /// Throws unless the user may also publish with the routing keys in `CC` and `BCC`. A message can have thousands of
    /// them, so together they get only the step budget of a single match.
    func checkPublish(to exchange: String, copies: [String]) throws(ProtocolException) {
        budget = Pattern.Budget(steps: Pattern.maxSteps)
        for key in copies { try check(key: key, on: exchange, isPublish: true) }
    }

    /// Throws unless the user may declare a queue or an exchange. `exchangeArgument` is the name of the argument that
    /// sets its dead-letter or alternate exchange. Setting that argument also requires read permission on the object
    /// and write permission on that exchange, unless the existing object (`currentArguments`) already has the same
    /// value.
    private func check(
        declaring object: Destination, _ arguments: FieldTable, currentArguments: FieldTable?, exchangeArgument: String
    ) throws(ProtocolException) {
        try check(configure, object)
        guard case .bytes(let exchange)? = arguments[exchangeArgument] else { return }
        let isUnchanged = currentArguments?[exchangeArgument] == arguments[exchangeArgument]
        if isUnchanged { return }
        try check(read, object)
        try check(write, .exchange(String(decoding: exchange, as: UTF8.self)))
    }

    /// Throws unless the rule allows a queue or an exchange. Permissions call the default exchange `amq.default`.
    private func check(_ rule: Rule, _ object: Destination) throws(ProtocolException) {
        switch object {
        case .queue(let name): try check(rule, name, "queue '\(name)'")
        case .exchange(let name):
            let name = name.isEmpty ? "amq.default" : name
            try check(rule, name, "exchange '\(name)'")
        }
    }

    /// Throws if the user has a topic permission for this exchange that does not allow the routing key. A publish is
    /// checked against the write expression, and a binding against the read expression.
    private func check(key: String, on exchange: String, isPublish: Bool) throws(ProtocolException) {
        guard case .topicPermission(let permission)? = host.settings[.topicPermission, user, detail: exchange] else {
            return
        }
        // Only topic exchanges are restricted. A missing exchange is checked too, because it may be declared before the
        // request is carried out.
        if let existingExchange = host.exchanges[exchange], existingExchange.settings.kind != .topic { return }
        let rules = topics[exchange] ?? (Rule(permission.expanded(\.write)), Rule(permission.expanded(\.read)))
        topics[exchange] = rules
        try check(isPublish ? rules.write : rules.read, key, "topic '\(key)' in exchange '\(exchange)'")
    }

    /// Throws unless the rule allows `name`. If matching exceeds the step budget, access is refused too, and the error
    /// names the expression.
    private func check(_ rule: Rule, _ name: String, _ object: @autoclosure () -> String) throws(ProtocolException) {
        var cause = ""
        do throws(Pattern.LimitReached) {
            if try rule.allows(name, budget: &budget) { return }
        } catch {
            cause = ": \(error)"
        }
        throw ProtocolException(
            .accessRefused, "access to \(object()) in vhost '\(host.name)' refused for user '\(user)'\(cause)")
    }
}

extension TopicPermissionInfo {
    /// The permission's regular expression with `{username}` and `{vhost}` replaced by the actual names. The names are
    /// escaped, so a dot or another special character in them matches only itself.
    func expanded(_ expression: KeyPath<TopicPermissionInfo, String>) -> String {
        func literal(_ name: String) -> String {
            let specialCharacters = "\\^$.|?*+()[]{}-".unicodeScalars
            var escaped = ""
            for scalar in name.unicodeScalars {
                if specialCharacters.contains(scalar) { escaped += "\\" }
                escaped.unicodeScalars.append(scalar)
            }
            return escaped
        }
        return self[keyPath: expression].replacing("{username}", with: literal(user))
            .replacing("{vhost}", with: literal(vhost))
    }
}
