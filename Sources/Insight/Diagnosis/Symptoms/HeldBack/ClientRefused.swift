import WarrenBasics
import WarrenManagementModel

/// The broker's log shows that a client is refused again and again.
struct ClientRefused: ProblemRule {
    static let kind = Problem.Kind.clientRefused
    static let layer = Layer.symptom(.heldBack)
    static let needs: [Source] = []
    static let explains: Set<Problem.Kind> = [.missingExchange, .loginsRefused, .connectionChurn]

    /// The ``Problem/Key/detail`` of a refused login.
    static let login = "login"
    /// The remedy for a problem that only the log can explain.
    static let logAdvice = Remedy(
        "To see who is refused and why, give Warren the broker's log: --broker-log FILE, or log_command in the context."
    )

    let refused: RefusedClient

    static func find(in facts: Facts) -> [Detection] {
        (facts.observed.refusals?.clients ?? []).compactMap { refused in
            let cause = Self(refused: refused)
            guard let severity = cause.severity(facts) else { return nil }
            let objects = [refused.object].compactMap { $0 } + (cause.explainedCounter == nil ? [] : [.broker])
            let lasted = max(0, facts.wallClock + facts.now - refused.since)
            var detection = cause.detection(severity, cause.subject, with: objects, lasted: lasted)
            detection.key.detail = cause.isLogin ? login : refused.signature
            return detection
        }
    }

    static func gap(_ facts: Facts) -> Gap? {
        guard let refusals = facts.observed.refusals else { return nil }
        if let failure = refusals.failure { return .refusalsUnknown(reason: failure) }
        return refusals.isStarting ? .logNotRead : nil
    }

    /// A passive declare is no alarm. It is a note while its object is missing, because some frameworks start with one.
    private func severity(_ facts: Facts) -> Problem.Severity? {
        guard case .notFoundByTest(let object) = refused.reason else { return .warning }
        let observed = facts.observed
        if object.type == .queue { return facts.has(.queues) && observed.queues[object.id] == nil ? .info : nil }
        return facts.has(.exchanges) && observed.exchanges[object.id] == nil ? .info : nil
    }

    private var subject: BrokerObject {
        let vhost = refused.vhost ?? ""
        if let user = refused.user { return BrokerObject(.user, user, in: vhost) }
        return BrokerObject(.connection, "(unknown user)", in: vhost)
    }

    private var isLogin: Bool { refused.reason == .credentials || refused.reason == .onlyFromLocalhost }

    /// The problem that the broker's counters show of these refusals, without any name.
    private var explainedCounter: Problem.Kind? {
        if isLogin { return .loginsRefused }
        return refused.lines.contains { $0.contains("operation basic.publish") } ? .missingExchange : nil
    }

    func canExplain(_ kind: Problem.Kind) -> Bool { kind == .connectionChurn || kind == explainedCounter }

    var clients: [Client] {
        refused.names.map {
            Client(connection: refused.hosts.last ?? $0, name: $0, vhost: refused.vhost ?? "", user: refused.user)
        }
    }

    var size: Double { refused.perSecond }

    var summary: String {
        let name = refused.names.last.map { ", as \($0)" } ?? refused.hosts.last.map { ", from \($0)" } ?? ""
        return "\(refused.words.clause) (\(refused.perSecond.briefRate)\(name))"
    }

    var figure: String { "\(refused.perSecond.briefRate) \(refused.words.brief)" }

    var evidence: [String] {
        let origin = refused.hosts.isEmpty ? "" : ", from \(refused.hosts.listed)"
        return ["The broker's log has \(refused.count.counting("such refusal"))\(origin). The last one:"]
            + refused.lines
    }

    var remedies: [Remedy] { refused.remedies }
}

extension Problem {
    /// What the broker's log says; nil for any other kind of problem, and for one that was read from a file.
    package var refusedClient: RefusedClient? { (cause as? ClientRefused)?.refused }
}
