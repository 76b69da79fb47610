import ArgumentParser
import Foundation
import WarrenAMQPClient
import WarrenConfig
import WarrenManagementClient
import WarrenMessages
import WarrenProxy

extension [AMQPURI] {
    /// What the help of `--uri` says about the login.
    static let loginHelp = """
        If the URL has no login, WARREN_USER and WARREN_PASSWORD are used, or else guest/guest. \
        A remote broker requires TLS, or --insecure.
        """

    /// Reads the values of `--uri`, with the same login and the same guard for passwords as any other address. `unlock`
    /// has the values of `--unlock`, and `management` decides about the proxy.
    /// - Throws: If an address is invalid, would expose its password, or is locked.
    init(uriOptions texts: [String], allowsInsecure: Bool, unlock: [String], management: EndpointURL? = nil)
        throws(Failure)
    {
        let environment = ProcessInfo.processInfo.environment
        self = try Failure.reading("--uri") {
            try AMQPURI.read(
                texts, user: environment[Credentials.userVariable] ?? "guest",
                password: environment[Credentials.passwordVariable] ?? "guest", allowsInsecure: allowsInsecure,
                management: management)
        }
        for uri in self {
            if uri.virtualHost.isEmpty {
                throw Failure(
                    "--uri: a URI that ends in / names the empty vhost; leave the / out for the vhost /", .usage)
            }
            let lock = Lock(name: uri.host, isLoopback: HostName(uri.host).isLoopback)
            if let reason = lock.refusal(unlock: unlock) { throw Failure(reason, .notPermitted) }
        }
        for warning in flatMap(\.warnings) { Main.warn(warning) }
    }
}

extension EndpointOptions {
    /// Throws if any option but `--insecure` is given to `work`, such as "a drill", which has its broker in `--uri`.
    func requireOnlyInsecure(for work: String) throws {
        if namesBroker || vhost != nil || !amqpAddresses.isEmpty {
            throw ValidationError("\(work) takes its broker from --uri")
        }
        if login.user != nil || login.passwordFile != nil {
            throw ValidationError("\(work) takes its login from --uri, or from WARREN_USER and WARREN_PASSWORD")
        }
        let hasTLSFiles = cacertfile != nil || certfile != nil || keyfile != nil
        if hasTLSFiles || !metricsAddresses.isEmpty {
            throw ValidationError("\(work) does not read metrics, and takes its TLS files from its --uri")
        }
    }
}
