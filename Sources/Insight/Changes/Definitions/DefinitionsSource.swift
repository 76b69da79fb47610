import Foundation
import WarrenBasics
import WarrenConfig
import WarrenFiles
package import WarrenManagementModel
import WarrenMonitor

/// The definitions of a broker or of a file: one side of a comparison.
package struct DefinitionsSource: Hashable, Sendable {
    /// Loads a file, or exports another broker.
    package typealias Read = @Sendable (any BrokerClients) async throws(EndpointError) -> DefinitionsSource

    /// The maximum size of a file in bytes, which equals the limit for a broker's reply.
    static let maxFileSize = 64 << 20
    /// The key under `metadata` in RabbitMQ's export of one vhost.
    private static let protectionKey = "protected_from_deletion"

    /// The file's path, the context's name or the broker's address, without a password.
    package var name: String
    /// The definitions, including password hashes and the passwords in URIs.
    package internal(set) var definitions: BrokerDefinitions
    /// Users that the broker has but does not export: those of Warren's option `--user`.
    var unexportedUsers: [String] = []
    var unknownKeys = UnknownKeys()
    /// For the definitions of one vhost, which have no list of vhosts: whether it is protected from deletion.
    var isVhostProtected = false

    /// A copy without the keys that mirror classic queues, which RabbitMQ 4 refuses. A policy with no other key is left
    /// out.
    package var withoutMirroring: DefinitionsSource {
        var source = self
        source.definitions.policies = definitions.policies?.compactMap { policy in
            var stripped = policy
            stripped.definition = policy.definition.withoutMirroring
            return stripped.definition.isEmpty ? nil : stripped
        }
        return source
    }

    /// Reads the definitions of a broker or of one vhost, and adds what the broker's own export leaves out.
    package static func read(
        _ endpoint: any Inspecting, vhost: String? = nil
    ) async throws(EndpointError) -> DefinitionsSource {
        let endpoint = try endpoint.configuring
        var source = DefinitionsSource(
            name: endpoint.address, definitions: try await endpoint.definitions(vhost: vhost))
        let isWholeBroker = vhost == nil
        if !isWholeBroker { source = source.withoutVhosts }
        source.correctExport(exchanges: try await endpoint.reader.exchanges(in: vhost), namesVhosts: isWholeBroker)
        if let vhost, try await endpoint.capabilities().has(.deletionProtection) {
            let vhosts = try await endpoint.reader.vhosts()
            source.isVhostProtected = vhosts.contains { $0.name.exact == vhost.exact && $0.isProtected == true }
        }
        guard isWholeBroker else { return source }
        let settings = try await endpoint.settings([.user, .vhost], vhost: nil, name: nil)
        // RabbitMQ 3.10 exports only the names of vhosts.
        source.definitions.vhosts = settings.vhosts
        // An empty list says that the broker has none, whereas a missing list would not be compared at all.
        source.definitions.topicPermissions = source.definitions.topicPermissions ?? []
        let exportedUsers = Set((source.definitions.users ?? []).map(\.name.exact))
        source.unexportedUsers = settings.users.map(\.name).filter { !exportedUsers.contains($0.exact) }
        return source
    }

    /// Reads the definitions of a whole broker from the first of its nodes that answers.
    package static func read(firstOf endpoints: [any Inspecting]) async throws(EndpointError) -> DefinitionsSource {
        var failure = EndpointError.unreachable("the broker", reason: "no address is known")
        for endpoint in endpoints {
            do throws(EndpointError) {
                return try await read(endpoint)
            } catch let error where error.isUnanswered {
                failure = error
            }
        }
        throw failure
    }

    /// A copy whose items name no vhost, so that they can be imported into a different one. This is needed because
    /// LavinMQ names the vhost even when it exports only one.
    private var withoutVhosts: DefinitionsSource {
        func clear<Item>(_ items: inout [Item]?, _ vhost: WritableKeyPath<Item, String?>) {
            for index in (items ?? []).indices { items?[index][keyPath: vhost] = nil }
        }
        var source = self
        clear(&source.definitions.queues, \.vhost)
        clear(&source.definitions.exchanges, \.vhost)
        clear(&source.definitions.bindings, \.vhost)
        clear(&source.definitions.policies, \.vhost)
        clear(&source.definitions.parameters, \.vhost)
        return source
    }

    /// Makes a broker's export complete and importable. `exchanges` are all exchanges that the broker lists, and
    /// `namesVhosts` is whether the items of the export name their vhost.
    private mutating func correctExport(exchanges: [ExchangeInfo], namesVhosts: Bool) {
        addInternalExchanges(among: exchanges, namesVhosts: namesVhosts)
        markUntypedQueuesAsClassic()
        removeUnimportableBindings()
    }

    /// Adds the internal exchanges, because RabbitMQ 4.3 and LavinMQ export their bindings but not the exchanges. Also
    /// removes all exchanges with reserved names.
    private mutating func addInternalExchanges(among exchanges: [ExchangeInfo], namesVhosts: Bool) {
        // Federation and LavinMQ's MQTT support declare their own exchanges, so those are skipped.
        let pluginTypes: [String?] = ["x-federation-upstream", "mqtt"]
        func vhostAndName(of exchange: BrokerDefinitions.Declaration) -> [ExactName?] {
            [exchange.vhost?.exact, exchange.name.exact]
        }
        let exportedExchanges = Set((definitions.exchanges ?? []).map { vhostAndName(of: $0) })
        let internalExchanges = exchanges.filter { $0.internal == true && !pluginTypes.contains($0.type) }
        let declarations = internalExchanges.map { exchange in
            BrokerDefinitions.Declaration(
                vhost: namesVhosts ? exchange.vhost : nil, name: exchange.name, type: exchange.type,
                durable: exchange.durable == true, autoDelete: exchange.autoDelete == true, internal: true,
                arguments: exchange.arguments)
        }
        let missingExchanges = declarations.filter { !exportedExchanges.contains(vhostAndName(of: $0)) }
        definitions.exchanges = ((definitions.exchanges ?? []) + missingExchanges).filter { !$0.isReserved }
    }

    private mutating func markUntypedQueuesAsClassic() {
        // An existing queue without a type is classic. Say so explicitly, because in a file a missing type means the
        // vhost's default type.
        definitions.queues = definitions.queues?.map { queue in
            var queue = queue
            if queue.queueType == nil { queue.type = "classic" }
            return queue
        }
    }

    private mutating func removeUnimportableBindings() {
        // LavinMQ exports the bindings of the default exchange and of exclusive queues, which no broker can import.
        let exportedQueues = Set((definitions.queues ?? []).map { [$0.vhost?.exact, $0.name.exact] })
        definitions.bindings = definitions.bindings?.filter { binding in
            guard !binding.source.isEmpty else { return false }
            return binding.destinationType == .exchange
                || exportedQueues.contains([binding.vhost?.exact, binding.destination.exact])
        }
    }

    /// Reads a file in the format of RabbitMQ's export.
    /// - Throws: `EndpointError.notBegun` with what is wrong and where.
    package static func read(file path: String) throws(EndpointError) -> DefinitionsSource {
        let definitions: BrokerDefinitions
        let fields: [String: JSONValue]
        do throws(FileError) {
            let file = try JSONFile(path: expanded(path), maxBytes: maxFileSize)
            definitions = try file.decode(BrokerDefinitions.self)
            fields = try file.decode([String: JSONValue].self)
        } catch {
            throw .notBegun("the comparison", reason: error.description)
        }
        // Every field is optional, so an unrelated JSON object decodes too.
        var withoutVersion = definitions
        withoutVersion.rabbitVersion = nil
        let hasAnyList = withoutVersion != BrokerDefinitions()
        guard hasAnyList else {
            throw .notBegun("the comparison", reason: "\(path) has no list of queues, users or other definitions")
        }
        var source = DefinitionsSource(name: path, definitions: definitions, unknownKeys: UnknownKeys(in: fields))
        if case .object(let metadata)? = fields["metadata"] {
            source.isVhostProtected = metadata[protectionKey] == true
        }
        return source
    }

    /// The contents of a definitions file.
    package func json() throws -> String {
        guard isVhostProtected else { return try definitions.printableJSON() }
        var fields = try JSONDecoder().decode([String: JSONValue].self, from: JSONEncoder().encode(definitions))
        fields["metadata"] = .object([Self.protectionKey: true])
        return try fields.printableJSON()
    }

    /// A sentence that names the file's unknown keys; nil if it has none.
    package var noteOnUnknownKeys: String? {
        if unknownKeys.paths.isEmpty { return nil }
        return "These keys of the file are unknown, and are left out: \(Figures.some(unknownKeys.paths))."
    }

    /// Writes a new file that only its owner can read.
    /// - Throws: `EndpointError.notBegun` if the file exists, or cannot be written.
    package func write(file path: String) throws(EndpointError) {
        func failure(_ reason: String) -> EndpointError { .notBegun("the export", reason: "\(path) \(reason)") }
        do {
            try Data((try json() + "\n").utf8).writePrivateFile(Self.expanded(path))
        } catch let error as POSIXError {
            let exists = error.code == .EEXIST
            throw failure(exists ? "already exists; use another name" : "cannot be created: \(error.systemReason)")
        } catch {
            throw failure("cannot be written: \(error.systemReason)")
        }
    }

    /// The number of items of each main kind, such as "3 queues, 1 exchange, 2 bindings, 2 users".
    package var contents: String {
        [
            (definitions.queues?.count, "queue"), (definitions.exchanges?.count, "exchange"),
            (definitions.bindings?.count, "binding"), (definitions.users?.count, "user"),
            (definitions.vhosts?.count, "vhost"),
        ].compactMap { count, noun in count.map { $0.counting(noun) } }.joined(separator: ", ")
    }

    /// Expands `~/`, because no shell does that for a path that is typed into a form.
    private static func expanded(_ path: String) -> String {
        guard path.hasPrefix("~/"), let home = ProcessInfo.processInfo.environment["HOME"] else { return path }
        return home + path.dropFirst()
    }

}

/// A second broker whose definitions are compared with those of the console's own broker.
package struct OtherBroker: Hashable, Sendable {
    /// Reads the definitions of another broker. The executable supplies this function, because the console's modules
    /// have no HTTP client.
    package typealias Reader = @Sendable (OtherBroker) async throws(EndpointError) -> DefinitionsSource

    /// The name of a context, or the URL of a management API.
    package var name: String
    /// The user name to log in with if `name` is a URL; nil for guest. The credentials of the console's own broker are
    /// never sent to the other broker.
    package var user: String?
    package var password: String?

    /// Whether ``name`` is a URL rather than the name of a context.
    package var isURL: Bool { name.contains("://") }

    package init(name: String, user: String?, password: String?) {
        self.name = name
        self.user = user
        self.password = password
    }
}

extension BrokerDefinitions.Declaration {
    /// Whether its name is reserved for the broker, so that no import declares it.
    package var isReserved: Bool { name.isEmpty || name.hasPrefix("amq.") }

    /// The type of a queue; nil if the declaration names none. Since 3.13, RabbitMQ exports the type both in the `type`
    /// field and in the `x-queue-type` argument.
    package var queueType: String? { arguments["x-queue-type"]?.stringValue ?? type }
}

extension Inspecting {
    /// This endpoint, cast to a type whose settings can be read and changed.
    /// - Throws: `EndpointError.notBegun` if it has no settings.
    package var configuring: any Inspecting & Configuring {
        get throws(EndpointError) {
            if let endpoint = self as? any Inspecting & Configuring { return endpoint }
            throw .notBegun("the request", reason: "the endpoint has no users, limits or parameters")
        }
    }
}
