import Foundation
import WarrenBasics
import WarrenCluster
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenRecording

/// The diagnosis of a broker after some seconds, without a terminal: what `warren check` prints.
package struct Check {
    /// A check waits for a node's alarms until it has run for this long. RabbitMQ lists a node without them while the
    /// node's statistics are missing. They normally arrive every 5 s.
    private static let alarmsPatience = Duration.seconds(15)

    /// The problems at the end of the observation, in the chosen virtual host.
    package let verdict: Verdict
    let monitor: MonitorState
    private let muting: Muting
    let vhost: String?
    private let hasTimeout: Bool

    /// `hasTimeout` is false for a watcher, which waits for as long as it takes.
    package init(_ monitor: MonitorState, muting: Muting, vhost: String?, hasTimeout: Bool = true) {
        self.hasTimeout = hasTimeout
        self.monitor = monitor
        self.muting = muting
        self.vhost = vhost
        verdict = muting.verdict(monitor.problems, vhost: vhost)
    }

    /// Observes a broker for `time`, and then for up to `timeout` more, until everything that may have a problem has
    /// been read.
    ///
    /// - Parameters:
    ///   - history: Gets what the check has seen. The caller closes it.
    ///   - progress: Gets a line about what is happening, about once a second.
    ///   - muting: Returns the mutes that apply, given the final state.
    /// - Throws: The endpoint's error if it never answers or refuses the user, and `notFound` for an unknown virtual
    ///   host.
    package static func observe(
        _ endpoints: [PollingClient.Endpoint], vhost: String?, options: DiagnosisOptions, for time: Duration,
        timeout: Duration, history: HistoryWriter? = nil,
        progress: (String) -> Void = { _ in },
        muting: (MonitorState) -> Muting
    ) async throws -> Check {
        var options = options
        options.isHurried = true
        let (states, continuation) = AsyncStream.makeStream(of: MonitorState?.self)
        let client = PollingClient(endpoints: endpoints, visible: [.overview, .nodes, .queues], diagnosis: options) {
            continuation.yield($0)
        }
        let polling = Task { await client.run() }
        let timer = Task {
            try await Task.sleep(for: time)
            // Nil marks the end of the observation time.
            continuation.yield(nil)
            try await Task.sleep(for: timeout)
            continuation.finish()
        }
        defer {
            polling.cancel()
            timer.cancel()
        }
        var monitor = MonitorState(endpoints: endpoints.map(\.address))
        var isObservationOver = false
        var events = EventHistory(logsStart: false)
        for await newState in states {
            if let newState { monitor = newState } else { isObservationOver = true }
            let hasConnected = monitor.capabilities != nil
            if let error = monitor.status.error, !hasConnected { throw error }
            if let vhost, let vhosts = monitor.vhosts.value, !vhosts.contains(where: { $0.name.exact == vhost.exact }) {
                throw EndpointError.notFound("vhost '\(vhost)'")
            }
            events.observe(monitor)
            history?.add(monitor, events.takeUnsaved())
            let verdict = Verdict(monitor.problems, vhost: vhost)
            var unread = unread(in: verdict, monitor)
            if verdict.notChecked.contains(.alarmsUnknown), client.now < alarmsPatience {
                unread.append(.alarmsUnknown)
            }
            progress(progressLine(unread: unread, elapsed: client.now, of: time))
            if isObservationOver, hasConnected, expectsNoMoreData(monitor, unread: unread) { break }
        }
        guard monitor.capabilities != nil else { throw EndpointError.timedOut(monitor.endpoint, after: client.now) }
        monitor.time = client.now
        return Check(monitor, muting: muting(monitor), vhost: vhost)
    }

    /// Whether waiting longer would bring no more data. That is so if everything was read, if the broker's lists hang
    /// because of an identified node, or if the broker is divided or unreachable.
    private static func expectsNoMoreData(_ monitor: MonitorState, unread: [Gap]) -> Bool {
        let cluster = monitor.cluster
        if cluster.hasHangingLists { return !cluster.isWaitingForUnknownNode }
        let isComplete = unread.isEmpty && !monitor.isReviewingKnowledge
        return isComplete || cluster.isDivided || monitor.status.error != nil
    }

    /// The data that the broker still has to send.
    private static func unread(in verdict: Verdict, _ monitor: MonitorState) -> [Gap] {
        let gaps = verdict.notChecked.filter(\.isInProgress)
        // If the broker has only just stopped answering, no list is overdue yet. Report the queues as overdue then.
        return gaps.isEmpty && monitor.status == .stale ? [.overdue([.queues])] : gaps
    }

    private static func progressLine(unread: [Gap], elapsed: Duration, of time: Duration) -> String {
        // The extra second rounds the remaining time up, so that the countdown does not show zero.
        let timeText =
            elapsed < time
            ? "Observing for another \(Figures.wholeAge(time - elapsed + .seconds(1)))"
            : "Waiting for the broker (\(Figures.wholeAge(elapsed)))"
        return unread.isEmpty
            ? timeText : "\(timeText); still to read: \(unread.map(\.subject).joined(separator: ", "))"
    }

    /// Why a check cannot call the broker healthy, whether or not it has found problems.
    package struct Obstacle {
        /// What is missing, and how to get it.
        package let message: String
        /// Whether the user lacks a login, a tag or a permission. Otherwise the data is unavailable.
        package var isAboutRights = false
    }

    /// The verdict's health, which is also unknown if the check has run out of time.
    package var health: Verdict.Health { verdict.health == .healthy && obstacle != nil ? .unknown : verdict.health }

    /// Nil if the alarms and the queues were seen.
    package var obstacle: Obstacle? {
        if let error = monitor.status.error {
            return Obstacle(message: error.message, isAboutRights: error.isAboutRights)
        }
        guard let gap = verdict.blindSpots.first ?? Self.unread(in: verdict, monitor).first else { return nil }
        if hasTimeout, monitor.cluster.hasHangingLists {
            return Obstacle(message: EndpointError.timedOut(monitor.endpoint, after: monitor.time).message)
        }
        if hasTimeout, gap.isInProgress, gap.advice == nil {
            return Obstacle(
                message:
                    "\(monitor.endpoint) is slow: the check is incomplete after \(Figures.wholeAge(monitor.time)); "
                    + "raise --timeout to wait longer")
        }
        var isAboutRights = gap.isAboutRights
        if case .failed(let source, _) = gap { isAboutRights = monitor.surveyErrors[source]?.isAboutRights == true }
        let advice = gap.advice.map { "; " + $0 } ?? ""
        return Obstacle(message: "could not check \(gap.subject): \(gap.reason)\(advice)", isAboutRights: isAboutRights)
    }

    /// The unmuted problems whose severity is at least `minSeverity`; empty if that is nil. An unreachable broker is
    /// left out, because it is reported as an ``obstacle``.
    package func problems(from minSeverity: Problem.Severity?) -> [Verdict.Line] {
        guard let minSeverity else { return [] }
        return (verdict.alarms + verdict.notes).filter {
            $0.severity >= minSeverity && $0.problem.kind != .brokerUnreachable
        }
    }

    /// The known ages of the queues in the chosen virtual host, sorted by name.
    var ages: [(key: QueueID, value: MessageAge)] {
        let ages = monitor.problems.ages ?? [:]
        return ages.filter { vhost == nil || vhost.exact == $0.key.vhost.exact }.sorted { $0.key < $1.key }
    }

    // MARK: Text

    /// Why the health is unknown, if it is. Then one line for each problem and each part that was not checked, and the
    /// counts. Names may contain control characters.
    package var lines: [String] {
        let problems =
            (verdict.alarms + verdict.notes).flatMap { lines(of: $0, label: $0.severity.word) }
            + verdict.muted.flatMap { lines(of: $0, label: "muted") }
        let gaps = verdict.notChecked.map { "not checked: \($0.subject) (\($0.reason))" }
        let reason = health == .unknown ? obstacle.map { "unknown   " + $0.message } : nil
        return [reason].compactMap { $0 } + problems + gaps + [summaryLine]
    }

    /// The line of a problem, followed by an indented line for each of its effects.
    private func lines(of line: Verdict.Line, label: String) -> [String] {
        let age = line.problem.duration(at: monitor.time).map { " (\($0))" } ?? ""
        return ["\(label.padding(toLength: 8, withPad: " ", startingAt: 0))  \(sentence(line.problem))\(age)"]
            + line.effects.map { "            \(sentence($0))" }
    }

    /// The last line of the output, such as "mq-1: 2 warnings, 1 muted; observed for 10s; last 10m: published 40, …".
    private var summaryLine: String {
        var parts: [String] =
            switch health {
            case .healthy: [verdict.allClearText]
            case .problems: (obstacle == nil ? [] : ["incomplete"]) + verdict.counts().map(\.text)
            case .unknown: ["health unknown"]
            }
        if !verdict.muted.isEmpty { parts.append("\(verdict.muted.count.grouped) muted") }
        let clauses: [String?] = [
            parts.joined(separator: ", "), "observed for \(Figures.wholeAge(monitor.time))", verdict.balance?.line,
        ]
        return "\(monitor.endpoint): " + clauses.compactMap { $0 }.joined(separator: "; ")
    }

    /// A problem's summary after its subject, such as "queue orders in /: no consumer: 12 ready". The broker itself is
    /// not named as a subject.
    func sentence(_ problem: Problem) -> String {
        let subject = problem.subject
        guard subject != .broker else { return problem.summary }
        let vhostText = subject.vhost.isEmpty ? "" : " in \(subject.vhost)"
        return "\(subject.type.rawValue) \(subject.title)\(vhostText): " + problem.summary
    }

    // MARK: JSON

    /// The JSON document for a check that could not start. It has the same fields as that of a completed check.
    package static func document(endpoint: String?, error: String) -> JSONValue {
        .object([
            "endpoint": endpoint.map(JSONValue.string) ?? .null, "observed_seconds": .integer(0),
            "problems": .array([]),
            "not_checked": .array([.object(["what": .string("the broker"), "why": .string(error)])]),
            "balance": .null, "error": .string(error), "verdict": .string(Verdict.Health.unknown.rawValue),
        ])
    }

    package var document: JSONValue {
        .object([
            "verdict": .string(health.rawValue),
            "error": (obstacle?.message).map(JSONValue.string) ?? .null,
            "endpoint": .string(monitor.endpoint), "balance": verdict.balance?.document ?? .null,
            "observed_seconds": .integer(Int(monitor.time / .seconds(1))),
            "problems": .array((verdict.alarms + verdict.notes + verdict.muted).map(json)),
            "not_checked": .array(
                verdict.notChecked.map { .object(["what": .string($0.subject), "why": .string($0.reason)]) }),
        ])
    }

    private func json(_ line: Verdict.Line) -> JSONValue {
        let problem = line.problem
        let objects = line.problems.flatMap(\.objects).uniqued().map {
            JSONValue.object(["type": .string($0.type.rawValue), "vhost": .string($0.vhost), "name": .string($0.name)])
        }
        let mutedUntil = muting.mutedUntil(problem)
        var fields: [String: JSONValue] = [
            "severity": .string(line.severity.rawValue), "kind": .string(problem.kind.rawValue),
            "summary": .string(sentence(problem)), "objects": .array(objects), "muted": .bool(mutedUntil != nil),
            "since": timestamp(monitor.wallClock + problem.begin), "since_is_exact": .bool(problem.isBeginKnown),
            "stale": .bool(problem.freshness == .stale),
            "evidence": .array(problem.cause.evidence.map(JSONValue.string)),
            "remedies": .array(problem.cause.remedies.map { .string($0.text) }),
            "effects": .array(line.effects.map { json(Verdict.Line(problem: $0)) }),
        ]
        // These two fields are left out if they have no value. A mute that never expires has no end time.
        fields["outlook"] = problem.cause.outlook.map(JSONValue.string)
        fields["muted_until"] = mutedUntil.flatMap { $0.isFinite ? timestamp($0) : nil }
        return .object(fields)
    }

    private func timestamp(_ seconds: Double) -> JSONValue {
        .string(Date(timeIntervalSince1970: seconds).formatted(.iso8601))
    }
}

extension EndpointError {
    fileprivate var isAboutRights: Bool {
        switch self {
        case .unauthorized, .forbidden: true
        default: false
        }
    }
}
