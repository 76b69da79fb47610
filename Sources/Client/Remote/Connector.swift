package import WarrenConfig
import WarrenManagementModel
import WarrenProxy

/// Works out how to connect to a broker before a console or a command starts. It finds the URLs that the typed
/// addresses stand for, and a login that the broker accepts.
///
/// `BrokerAddress` lists the URLs that a typed address may mean, and `LoginPrompt` asks for a login. `Tunnel` keeps a
/// context's command running, and `NewContext` adds to the user's file.
package struct Connector: Sendable {
    /// Checks whether a broker at `url` accepts a login, and throws if not. A nil login means the configured one.
    package typealias Knock = @Sendable (_ url: String, Login?) async throws -> Void
    /// Asks the user for a login to the broker at `place`. Returns nil if the user gives up.
    package typealias Ask = @Sendable (_ user: String?, _ place: String) async -> Login?

    /// No management API answered at any of the URLs. The text lists the attempts, and says what to do.
    package struct NotFound: Error, CustomStringConvertible {
        package let description: String
    }

    /// How many times the user may type a login. `ssh` and `sudo` allow the same number.
    private static let maxAttempts = 3
    /// After this time without an answer, the user is told what Warren is waiting for.
    private static let noticeDelay: Duration = .seconds(2)
    /// How long to keep waiting after `noticeDelay` if all addresses are complete URLs. The console then opens without
    /// an answer.
    private static let completeURLTimeout: Duration = .seconds(10)
    /// How long to keep waiting if a scheme or port has to be guessed. This is practically unlimited, because each
    /// attempt has its own timeout.
    private static let searchTimeout: Duration = .seconds(3600)

    /// The addresses that the user gave, one for each node; never empty.
    private let addresses: [BrokerAddress]
    private let user: String?
    private let tryLogin: Knock
    private let ask: Ask?
    private let say: @Sendable (String) -> Void

    /// - Parameters:
    ///   - addresses: One address for each node; must not be empty.
    ///   - user: The user that the command line, the context or the environment names.
    ///   - ask: Prompts for a login; nil if the user cannot be asked.
    ///   - say: Shows a line of progress to the user.
    ///   - knock: Checks whether a broker at a URL accepts a login.
    package init(
        _ addresses: [BrokerAddress], user: String?, ask: Ask?, say: @escaping @Sendable (String) -> Void,
        knock: @escaping Knock
    ) {
        self.addresses = addresses
        self.user = user
        self.ask = ask
        self.say = say
        self.tryLogin = knock
    }

    /// Returns one URL for each address, and the login if the user has typed one.
    ///
    /// If all addresses are complete URLs, they are returned even if none answers, because a console then waits for the
    /// broker.
    ///
    /// - Throws: ``NotFound``; `EndpointError.unauthorized` if the user finds no login that the broker accepts; any
    ///   other error of the login check that is not an `EndpointError`.
    package func find() async throws -> (urls: [String], login: Login?) {
        let givenURLs = addresses.map { $0.urls[0] }
        // There is nothing to find out if the URLs are complete and the user cannot be asked for a login.
        if ask == nil, areAllURLsComplete { return (givenURLs, nil) }
        let (initialAnswer, initialLogin) = try await firstAnswerAskingForMissingPassword()
        guard let initialAnswer else { return (givenURLs, initialLogin) }
        let (answer, login) = try await askWhileRejected(initialAnswer, typedLogin: initialLogin)
        // Assume that the other nodes use the same scheme and port as the one that answered.
        let urls = addresses.map { $0.urls.contains(answer.url) ? answer.url : $0.url(like: answer.url) }
        return (urls, login)
    }

    /// Tries the configured login at all nodes, and returns the first answer. If no password is configured, this asks
    /// the user for a login, tries that instead, and returns it as `typedLogin`.
    private func firstAnswerAskingForMissingPassword() async throws -> (answer: Answer?, typedLogin: Login?) {
        do {
            return (try await firstAnswer(login: nil), nil)
        } catch let missing as PasswordMissing {
            guard let ask else { throw missing }
            guard let typedLogin = await ask(missing.user, addresses[0].name) else {
                throw EndpointError.unauthorized(addresses[0].name)
            }
            return (try await firstAnswer(login: typedLogin), typedLogin)
        }
    }

    /// Asks the user for another login for as long as the broker rejects it, up to ``maxAttempts`` typed logins.
    private func askWhileRejected(_ initialAnswer: Answer, typedLogin: Login?) async throws -> (
        answer: Answer, login: Login?
    ) {
        var answer = initialAnswer
        var login = typedLogin
        var attempts = typedLogin == nil ? 0 : 1
        while let ask, let refusal = answer.error, case .unauthorized(let place, let reason) = refusal {
            guard attempts < Self.maxAttempts else { throw refusal }
            let refusedUser = login?.user ?? user
            let plainRefusal =
                refusedUser.map { "\(place) rejected the password for \($0)" } ?? "\(place) requires a login"
            say(reason == nil ? plainRefusal : refusal.message)
            guard let nextLogin = await ask(user, place) else { throw refusal }
            login = nextLogin
            attempts += 1
            answer = try await attempt(answer.url, login)
        }
        return (answer, login)
    }

    private var areAllURLsComplete: Bool { addresses.allSatisfy(\.hasScheme) }

    /// The outcome of one request at a URL. `error` is nil if the broker accepted the request.
    private struct Answer: Sendable {
        let url: String
        let error: EndpointError?

        var isEncrypted: Bool { url.hasPrefix("https:") }

        /// Why no management API was found at the URL; nil if one has answered, even with a refusal.
        var noAnswerReason: String? {
            switch error {
            case .unreachable(_, let reason, _)?: reason.description
            case .noManagement(_, let reason)?: reason
            case .timedOut?, .cancelled?: "no answer in time"
            case let error? where error.isUnanswered: error.message
            default: nil
            }
        }

        var hasReachedAPI: Bool { noAnswerReason == nil }

        /// Whether the port speaks TLS, but a certificate was not accepted. Plain HTTP must not be tried after that,
        /// because it would send the password unencrypted to a server that may not be the broker.
        var isCertificateError: Bool {
            if case .unreachable(_, .certificate, _)? = error { true } else { false }
        }
    }

    private func attempt(_ url: String, _ login: Login?) async throws -> Answer {
        do {
            try await tryLogin(url, login)
            return Answer(url: url, error: nil)
        } catch let error as EndpointError {
            return Answer(url: url, error: error)
        }
    }

    /// Tries all nodes at once and returns the first answer. An answer that came only after falling back from HTTPS to
    /// plain HTTP is held back until the other nodes have been tried. Returns nil if all addresses are complete URLs
    /// and none answers.
    private func firstAnswer(login: Login?) async throws -> Answer? {
        try await withThrowingTaskGroup(of: [Answer]?.self) { group in
            defer { group.cancelAll() }
            for address in addresses { group.addTask { try await attempts(at: address, login) } }
            group.addTask {
                try await Task.sleep(for: Self.noticeDelay)
                if ask != nil { say("waiting for \(addresses.map(\.name).joined(separator: ", ")) …") }
                try await Task.sleep(for: areAllURLsComplete ? Self.completeURLTimeout : Self.searchTimeout)
                return nil
            }
            var unansweredAttempts: [Answer] = []
            var fallback: Answer?
            for _ in addresses {
                // A nil result comes from the timeout task above.
                guard let answers = try await group.next() ?? nil else { break }
                guard let lastAnswer = answers.last, lastAnswer.hasReachedAPI else {
                    unansweredAttempts += answers
                    continue
                }
                // The first answer sets the scheme for all nodes. So hold back a fallback to plain HTTP, which a
                // certificate error at another node would rule out.
                let isFallbackToHTTP = answers[0].isEncrypted && !lastAnswer.isEncrypted
                guard isFallbackToHTTP else { return lastAnswer }
                fallback = fallback ?? lastAnswer
            }
            if let fallback, !unansweredAttempts.contains(where: \.isCertificateError) { return fallback }
            guard areAllURLsComplete else { throw notFound(unansweredAttempts) }
            return nil
        }
    }

    /// Tries the URLs of an address in order, until one answers or has a certificate error.
    private func attempts(at address: BrokerAddress, _ login: Login?) async throws -> [Answer] {
        var answers: [Answer] = []
        for url in address.urls where !Task.isCancelled {
            let answer = try await attempt(url, login)
            answers.append(answer)
            if answer.hasReachedAPI || answer.isCertificateError { break }
        }
        return answers
    }

    private func notFound(_ unansweredAttempts: [Answer]) -> NotFound {
        // Remove the login from each URL, because it may contain a password.
        let attemptLines = unansweredAttempts.map { attempt -> String in
            let urlWithoutLogin = attempt.url.withoutLogin
            return "  \(urlWithoutLogin): \(attempt.noAnswerReason ?? "")"
        }
        var advice = [
            "Check that the broker is running. Use its management port (15672, or 15671 with TLS), not its AMQP port."
        ]
        if unansweredAttempts.contains(where: \.isCertificateError) {
            advice = ["Use --cacertfile for a private CA, and --certfile and --keyfile for a client certificate."]
        } else if addresses.contains(where: \.lacksPlainHTTP) {
            advice.append("Plain HTTP sends the password unencrypted, so it is tried only with --insecure.")
        }
        let names = addresses.map(\.name).joined(separator: ", ")
        return NotFound(
            description: (["no management API answers at \(names)"] + attemptLines + advice).joined(separator: "\n"))
    }
}
