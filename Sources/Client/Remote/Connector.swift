package import WarrenConfig
import WarrenManagementModel

/// Finds the way into a broker before a console or a command begins: the URLs that the typed addresses mean, and a login
/// that the broker accepts.
package struct Connector: Sendable {
    /// Makes one request at a URL, with a typed login or else with the configured one.
    package typealias Knock = @Sendable (_ url: String, Login?) async throws -> Void
    /// Asks the user for a login at a place; nil if the user gives up.
    package typealias Ask = @Sendable (_ user: String?, _ place: String) async -> Login?

    /// No URL of an address has a management API. The text lists the attempts, and says what to do.
    package struct NotFound: Error, CustomStringConvertible {
        package let description: String
    }

    /// As `ssh` and `sudo`.
    private static let maxAttempts = 3
    /// How long whole URLs may keep the console from opening.
    private static let patience: Duration = .seconds(10)

    /// One for each node; never empty.
    private let addresses: [BrokerAddress]
    private let user: String?
    private let knock: Knock
    private let ask: Ask?
    private let say: @Sendable (String) -> Void

    /// `user`: the user that the command line, the context or the environment names. Without `ask` no login is asked for.
    package init(
        _ addresses: [BrokerAddress], user: String?, ask: Ask?, say: @escaping @Sendable (String) -> Void,
        knock: @escaping Knock
    ) {
        self.addresses = addresses
        self.user = user
        self.ask = ask
        self.say = say
        self.knock = knock
    }

    /// The URLs, and the login if the user has typed one. Whole URLs are returned even if none answers: a console waits
    /// for their broker.
    ///
    /// - Throws: ``NotFound``; `EndpointError.unauthorized` if the user finds no login that the broker accepts; any error of
    ///   `knock` that is not the endpoint's.
    package func find() async throws -> (urls: [String], login: Login?) {
        let given = addresses.map { $0.urls[0] }
        guard ask != nil || !areWhole else { return (given, nil) }
        var login = Login?.none
        var attempts = 0
        var found: Answer?
        do {
            found = try await firstAnswer(login)
        } catch let missing as PasswordMissing {
            guard let typed = await ask?(missing.user, addresses[0].name) else {
                throw ask == nil ? missing : EndpointError.unauthorized(addresses[0].name)
            }
            login = typed
            attempts = 1
            found = try await firstAnswer(login)
        }
        guard var answer = found else { return (given, login) }
        while let ask, case .unauthorized(let place)? = answer.error {
            guard attempts < Self.maxAttempts else { throw EndpointError.unauthorized(place) }
            let refused = login?.user ?? user
            say(refused.map { "\(place) rejected the password for \($0)" } ?? "\(place) requires a login")
            guard let typed = await ask(user, place) else { throw EndpointError.unauthorized(place) }
            login = typed
            attempts = attempts + 1
            answer = try await attempt(answer.url, login)
        }
        return (addresses.map { $0.urls.contains(answer.url) ? answer.url : $0.url(like: answer.url) }, login)
    }

    private var areWhole: Bool { addresses.allSatisfy(\.isWhole) }

    private struct Answer: Sendable {
        let url: String
        let error: EndpointError?

        /// Why no management API is at the URL; nil if one has answered, even with a refusal.
        var miss: String? {
            switch error {
            case .unreachable(_, let reason, _)?, .noManagement(_, let reason)?: reason
            case .timedOut?, .cancelled?: "no answer in time"
            case let error? where error.isUnanswered: error.message
            default: nil
            }
        }

        /// Whether the port speaks TLS and a certificate is wrong. Then plain HTTP must not be tried.
        var isAboutCertificate: Bool { miss?.contains("certificate") == true }
    }

    private func attempt(_ url: String, _ login: Login?) async throws -> Answer {
        do {
            try await knock(url, login)
            return Answer(url: url, error: nil)
        } catch let error as EndpointError {
            return Answer(url: url, error: error)
        }
    }

    /// Asks all nodes at once, so that a dead one delays nothing. Nil if the URLs are whole and none answers.
    private func firstAnswer(_ login: Login?) async throws -> Answer? {
        try await withThrowingTaskGroup(of: [Answer]?.self) { group in
            defer { group.cancelAll() }
            for address in addresses { group.addTask { try await attempts(at: address, login) } }
            group.addTask {
                try await Task.sleep(for: .seconds(2))
                if ask != nil { say("waiting for \(addresses.map(\.name).joined(separator: ", ")) …") }
                try await Task.sleep(for: areWhole ? Self.patience : .seconds(3600))
                return nil
            }
            var misses: [Answer] = []
            for _ in addresses {
                guard let answers = try await group.next() ?? nil else { break }
                if let last = answers.last, last.miss == nil { return last }
                misses += answers
            }
            guard areWhole else { throw notFound(misses) }
            return nil
        }
    }

    private func attempts(at address: BrokerAddress, _ login: Login?) async throws -> [Answer] {
        var answers: [Answer] = []
        for url in address.urls where !Task.isCancelled {
            let answer = try await attempt(url, login)
            answers.append(answer)
            if answer.miss == nil || answer.isAboutCertificate { break }
        }
        return answers
    }

    private func notFound(_ misses: [Answer]) -> NotFound {
        // A whole URL may hold a password.
        let tried = misses.map { "  \($0.url.replacing(/\/\/.*@/, with: "//")): \($0.miss ?? "")" }
        var advice = [
            "Check that the broker is running. Use its management port (15672, or 15671 with TLS), not its AMQP port."
        ]
        if misses.contains(where: \.isAboutCertificate) {
            advice = ["Use --cacertfile for a private CA, and --certfile and --keyfile for a client certificate."]
        } else if addresses.contains(where: \.lacksPlainHTTP) {
            advice.append("Plain HTTP sends the password unencrypted, so it is tried only with --insecure.")
        }
        let names = addresses.map(\.name).joined(separator: ", ")
        return NotFound(
            description: (["no management API answers at \(names)"] + tried + advice).joined(separator: "\n"))
    }
}
