import AMQPClient
import ArgumentParser
import Console
import Foundation
import Management
import ManagementClient

/// The options that name a remote broker.
struct EndpointOptions: ParsableArguments {
    @Option(
        name: .customLong("connect"),
        help: ArgumentHelp(
            "Management URL of a RabbitMQ, LavinMQ or Warren. Give more than one for the nodes of a cluster.",
            discussion: "User and password come from WARREN_USER and WARREN_PASSWORD; guest/guest otherwise.",
            valueName: "url"))
    var addresses: [String] = []

    @Option(
        name: .customLong("amqp"),
        help: ArgumentHelp(
            "AMQP URL to move messages through, and to probe confirms. Give one for each node of a cluster.",
            discussion: """
                amqps:// for TLS, with cacertfile=, certfile=, keyfile= behind a question mark, as in RabbitMQ's URIs. Left \
                out, messages move through the listener that the broker reports.
                """,
            valueName: "url"))
    var amqpAddresses: [String] = []

    @Flag(help: "Send the password over plain HTTP to another machine.")
    var insecure = false

    @Option(
        help: ArgumentHelp(
            "The authorities that sign the broker's certificate; by default the system's.", valueName: "file"))
    var cacertfile: String?

    @Option(help: ArgumentHelp("A certificate to show to the broker.", valueName: "file"))
    var certfile: String?

    @Option(help: ArgumentHelp("The private key of --certfile.", valueName: "file"))
    var keyfile: String?

    private var tls: ClientTLSFiles { ClientTLSFiles(authorities: cacertfile, certificate: certfile, key: keyfile) }

    @Option(
        help: ArgumentHelp(
            "A context of config.yaml: its URLs, user, password and limits.", valueName: "name"))
    var context: String?

    func validate() throws {
        if context != nil, !addresses.isEmpty {
            throw ValidationError("--context and --connect name two endpoints: use one of them")
        }
        if (certfile == nil) != (keyfile == nil) { throw ValidationError("--certfile and --keyfile belong together") }
    }

    /// The endpoints with the settings that belong to them.
    struct Target {
        var endpoints: [RemoteEndpoint]
        var context: Context?
        var lock: Lock
        /// The AMQP addresses through which messages are moved.
        var amqp: AMQPAddresses
    }

    /// The AMQP addresses given by option, or else by the context. An address without a user gets that of the
    /// management API.
    private func namedAddresses(
        _ context: Context?, _ credentials: Credentials?, allowsInsecure: Bool
    ) throws -> [AMQPURI] {
        let texts = amqpAddresses.isEmpty ? context?.amqpURLs ?? [] : amqpAddresses
        let option = amqpAddresses.isEmpty ? "--context" : "--amqp"
        var addresses: [AMQPURI] = []
        do throws(ClientError) {
            for text in texts {
                guard let credentials else {
                    addresses.append(try AMQPURI(text))
                    continue
                }
                addresses.append(try AMQPURI(text, user: credentials.user, password: credentials.password))
            }
        } catch {
            throw Failure("\(option): \(error)", .usage)
        }
        // Do not send the password unencrypted to another machine.
        if !allowsInsecure, let open = addresses.first(where: { $0.tls == nil && !EndpointURL.isLoopback($0.host) }) {
            throw Failure(
                "\(option): \(open) is not encrypted, which would show the password to the network; use amqps, or allow it "
                    + "with --insecure", .usage)
        }
        return addresses.map { $0.using(tls) }
    }

    /// The broker to connect to; nil if none is given.
    func target() throws -> Target? {
        let environment = ProcessInfo.processInfo.environment
        guard let name = context else {
            guard !addresses.isEmpty else { return nil }
            return try target(addresses, context: nil, environment: environment)
        }
        let found: Context
        do throws(FileError) {
            found = try ContextFile.load(path: nil, environment: environment).context(named: name)
        } catch {
            throw Failure("--context: \(error)", .usage)
        }
        return try target(found.urls, context: found, environment: environment)
    }

    private func target(
        _ addresses: [String], context: Context?, environment: [String: String]
    ) throws -> Target {
        var environment = environment
        do throws(PasswordError) {
            if let user = context?.user { environment[Credentials.userVariable] = user }
            if let password = try context?.password?.read(environment: environment) {
                environment[Credentials.passwordVariable] = password
            }
        } catch {
            throw Failure("--context \(context?.name ?? ""): \(error)", .usage)
        }
        let allowsInsecure = insecure || context?.isInsecure == true
        var isLoopback = true
        var host = ""
        let places = try addresses.map { text in
            do {
                let url = try EndpointURL(text)
                isLoopback = isLoopback && url.isLoopback
                if host.isEmpty { host = url.host }
                if url.hasPassword {
                    Main.standardError(
                        "warren: the password in the URL of \(url.address) shows in process lists; "
                            + "set \(Credentials.passwordVariable) instead")
                }
                let credentials = try Credentials(for: url, environment: environment)
                let endpoint = try RemoteEndpoint(
                    url, credentials: credentials, allowInsecure: allowsInsecure, tls: tls)
                return AMQPAddresses.Place(endpoint: endpoint, url: url, credentials: credentials)
            } catch {
                throw Failure("\(context == nil ? "--connect" : "--context"): \(error)", .usage)
            }
        }
        let lock = Lock(name: context?.name ?? host, isLoopback: isLoopback, locked: context?.isLocked)
        let named = try namedAddresses(context, places.first?.credentials, allowsInsecure: allowsInsecure)
        return Target(
            endpoints: places.map(\.endpoint), context: context, lock: lock,
            amqp: AMQPAddresses(named: named, places: places, allowsInsecure: allowsInsecure, tls: tls))
    }
}

extension EndpointError {
    /// The message and exit code with which the program ends.
    var failure: Failure {
        switch self {
        case .unauthorized, .forbidden: Failure(message, .notPermitted)
        default: Failure(message, .unavailable)
        }
    }
}
