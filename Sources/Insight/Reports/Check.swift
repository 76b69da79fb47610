import Foundation
import WarrenBasics
package import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMonitor

/// The diagnosis of a broker after some seconds, without a terminal: what `warren check` prints.
package struct Check {
    /// How much longer than asked it waits for the first answers.
    private static let grace = Duration.seconds(4)

    /// The problems at the end of the observation, in the chosen virtual host.
    package let verdict: Verdict
    private let monitor: MonitorState
    private let muting: Muting
    private let vhost: String?

    package init(_ monitor: MonitorState, muting: Muting, vhost: String?) {
        (self.monitor, self.muting, self.vhost) = (monitor, muting, vhost)
        verdict = muting.verdict(monitor.problems, vhost: vhost)
    }

    /// Observes a broker for some time.
    ///
    /// - Throws: The endpoint's error if it never answers or refuses the user, and `notFound` for an unknown virtual host.
    package static func observe(
        _ endpoints: [PollingClient.Endpoint], vhost: String?, options: DiagnosisOptions, for time: Duration,
        muting: (MonitorState) -> Muting
    ) async throws -> Check {
        var options = options
        options.isHurried = true
        let (states, publish) = AsyncStream.makeStream(of: MonitorState?.self)
        let client = PollingClient(endpoints: endpoints, visible: [.overview, .nodes], diagnosis: options) {
            publish.yield($0)
        }
        let polling = Task { await client.run() }
        let clock = Task {
            try await Task.sleep(for: time)
            publish.yield(nil)
            try await Task.sleep(for: max(.seconds(15) - time, .zero) + grace)
            publish.finish()
        }
        defer {
            polling.cancel()
            clock.cancel()
        }
        var (monitor, isOver) = (MonitorState(endpoints: endpoints.map(\.address)), false)
        for await news in states {
            (monitor, isOver) = (news ?? monitor, isOver || news == nil)
            if let error = monitor.status.error, monitor.capabilities == nil { throw error }
            if let vhost, monitor.vhosts.value?.contains(where: { $0.name === vhost }) == false {
                throw EndpointError.notFound("vhost '\(vhost)'")
            }
            // While the broker waits for a node, nothing more will come.
            let (cluster, isReading) = (monitor.cluster, monitor.problems.notChecked.contains(where: \.isInProgress))
            guard isOver, monitor.capabilities != nil else { continue }
            if cluster.hasHangingLists ? !cluster.isWaitingForUnknownNode : cluster.isDivided || !isReading { break }
        }
        guard monitor.capabilities != nil else { throw EndpointError.timedOut(monitor.endpoint, after: client.now) }
        monitor.time = client.now
        return Check(monitor, muting: muting(monitor), vhost: vhost)
    }

    /// Why there is no verdict on the queues, the nodes or their alarms; nil if they were read.
    package var failure: EndpointError? {
        if let error = monitor.status.error { return error }
        for case .closedVhosts(let names) in verdict.notChecked
        where vhost != nil || names.count == monitor.vhosts.value?.count {
            return .forbidden("vhost '\(names[0])'", tagNeeded: nil)
        }
        guard let gap = verdict.notChecked.first(where: \.isEssential) else { return nil }
        if monitor.cluster.hasHangingLists { return .timedOut(monitor.endpoint, after: monitor.time) }
        return monitor.surveyError ?? monitor.nodes.error
            ?? .unreachable(monitor.endpoint, reason: "\(gap.subject): \(gap.reason)")
    }

    // MARK: Text

    /// One line for each problem and each part that was not checked, and then the counts. Names may contain control characters.
    package var lines: [String] {
        func lines(_ line: Verdict.Line, _ label: String) -> [String] {
            let age = line.problem.age(at: monitor.time).map { " (\($0))" } ?? ""
            return ["\(label.padding(toLength: 8, withPad: " ", startingAt: 0))  \(sentence(line.problem))\(age)"]
                + line.effects.map { "            \(sentence($0))" }
        }
        let problems =
            (verdict.alarms + verdict.notes).flatMap { lines($0, $0.severity.rawValue) }
            + verdict.muted.flatMap { lines($0, "muted") }
        let gaps = verdict.notChecked.map { "not checked: \($0.subject) (\($0.reason))" }
        let result =
            verdict.counts().map(\.text)
            + (verdict.alarms.isEmpty ? [gaps.isEmpty ? "no problems" : "no problem seen"] : [])
        let muted = verdict.muted.isEmpty ? [] : ["\(verdict.muted.count.grouped) muted"]
        let last =
            "\(monitor.endpoint): \((result + muted).joined(separator: ", ")); observed for \(Figures.wholeAge(monitor.time))"
        return problems + gaps + [last]
    }

    private func sentence(_ problem: Problem) -> String {
        let subject = problem.subject
        let place = subject.vhost.isEmpty ? "" : " in \(subject.vhost)"
        return (subject == .broker ? "" : "\(subject.type.rawValue) \(subject.title)\(place): ") + problem.cause.summary
    }

    // MARK: JSON

    package var document: JSONValue {
        .object([
            "endpoint": .string(monitor.endpoint),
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
        let mutedUntil = muting.end(of: problem)
        var fields: [String: JSONValue] = [
            "severity": .string(line.severity.rawValue), "kind": .string(problem.kind.rawValue),
            "summary": .string(sentence(problem)), "objects": .array(objects), "muted": .bool(mutedUntil != nil),
            "since": time(monitor.wallClock + problem.begin), "since_is_exact": .bool(problem.isBeginKnown),
            "evidence": .array(problem.cause.evidence.map(JSONValue.string)),
            "remedies": .array(problem.cause.remedies.map { .string($0.text) }),
            "effects": .array(line.effects.map { json(Verdict.Line(problem: $0)) }),
        ]
        fields["outlook"] = problem.cause.outlook.map(JSONValue.string)
        fields["muted_until"] = mutedUntil.flatMap { $0.isFinite ? time($0) : nil }
        return .object(fields)
    }

    private func time(_ seconds: Double) -> JSONValue {
        .string(Date(timeIntervalSince1970: seconds).formatted(.iso8601))
    }
}
