import Foundation
import Synchronization
import Testing
import WarrenDiagnosis
import WarrenManagementClient
import WarrenManagementModel
import WarrenProxy
import WarrenTestSupport

@testable import WarrenMonitor
@testable import WarrenRecording
@testable import WarrenReports

/// The answers of a real broker, from files in `Answers`.
struct RecordedAnswers: Sendable {
    struct Answer: Sendable {
        var at = 0.0
        /// Nil if the connection failed.
        var status: Int?
        var body: String

        /// The answer with a change to its object, or to each object of its list or page.
        func editingObjects(_ edit: (inout [String: JSONValue]) -> Void) -> Answer {
            func edited(_ value: JSONValue) -> JSONValue {
                if case .array(let items) = value { return .array(items.map(edited)) }
                guard case .object(var fields) = value else { return value }
                if let items = fields["items"] { fields["items"] = edited(items) } else { edit(&fields) }
                return .object(fields)
            }
            guard status == 200, let json else { return self }
            return Answer(at: at, status: status, body: edited(json).text)
        }

        var json: JSONValue? { try? JSONDecoder().decode(JSONValue.self, from: Data(body.utf8)) }
    }

    private struct Head: Decodable {
        let at: Double
        let request, user: String?
        let status: Int?
    }

    static let directory = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Answers")
    /// By user and by the path after `/api/`, the oldest first.
    private var answers: [String?: [String: [Answer]]] = [:]

    /// Later files supply only the paths that earlier ones lack.
    init(_ names: String...) throws {
        for name in names {
            let earlierPaths = Set((answers[nil] ?? [:]).keys.map(\.withoutQuery))
            var lines: [Data] = []
            let file = Self.directory.appending(path: name + ".jsonl.gz").path(percentEncoded: false)
            let isCutOff = try Recording.readLines(file) { line, _ in lines.append(line) }
            try #require(!isCutOff)
            for line in lines {
                let head = try JSONDecoder().decode(Head.self, from: line)
                guard let path = head.request?.replacing("GET /api/", with: ""),
                    !earlierPaths.contains(path.withoutQuery)
                else { continue }
                answers[head.user, default: [:]][path, default: []].append(
                    Answer(at: head.at, status: head.status, body: Self.body(of: line)))
            }
        }
    }

    /// The body is the last field of a line. It is cut out, so that the client gets it as it was recorded.
    private static func body(of line: Data) -> String {
        guard let key = line.range(of: Data(#""body":"#.utf8)) else { return "" }
        return String(decoding: line[key.upperBound...].dropLast(), as: UTF8.self)
    }

    /// The answer that a user got at a time. A request that was not recorded gets the answer to the same path with
    /// another query, or the object from its list.
    func answer(to path: String, at time: Double, user: String? = nil) -> Answer {
        let tables = [answers[user], answers[nil]].compactMap { $0 }
        let isSingleClient = path.wholeMatch(of: /(channels|connections)\/[^\/?]+/) != nil
        if isSingleClient { return listedObject(path, at: time, user: user) }
        for candidate in [path, path.withoutQuery + Self.firstPage, path.withoutQuery] {
            guard let series = tables.compactMap({ $0[candidate] }).first else { continue }
            // Warren asks for a user's connections twice as often as the recorder did, so they are played faster, in a loop.
            let isPlayedFaster = path.hasPrefix("connections/username/")
            let position = isPlayedFaster ? (2 * time).truncatingRemainder(dividingBy: RecordedRabbitMQ.end) : time
            return series.filter { $0.at <= position }.max { $0.at < $1.at } ?? series[0]
        }
        return listedObject(path.withoutQuery, at: time, user: user)
    }

    private static let firstPage = "?page=1&page_size=500"

    private func listedObject(_ path: String, at time: Double, user: String?) -> Answer {
        let parts = path.split(separator: "/").map { $0.removingPercentEncoding ?? "" }
        guard parts.count > 1, let name = parts.last else { return .missing }
        let list = answer(to: parts[0], at: time, user: user)
        guard let page = try? JSONSerialization.jsonObject(with: Data(list.body.utf8)) as? [String: Any],
            let item = (page["items"] as? [[String: Any]])?.first(where: { $0["name"] as? String == name }),
            let data = try? JSONSerialization.data(withJSONObject: item)
        else { return .missing }
        return Answer(status: 200, body: String(decoding: data, as: UTF8.self))
    }
}

extension RecordedAnswers.Answer {
    static let missing = Self(status: 404, body: #"{"error":"Object Not Found","reason":"Not Found"}"#)
    static let refused = Self(status: 401, body: #"{"error":"not_authorised","reason":"Not monitor user"}"#)
    static let failing = Self(status: 500, body: "")
}

extension String {
    var withoutQuery: String { String(prefix { $0 != "?" }) }
}

extension JSONValue {
    fileprivate var text: String { String(decoding: (try? JSONEncoder().encode(self)) ?? Data(), as: UTF8.self) }
}

/// Warren's real client and monitor in front of an HTTP server with recorded answers. Only the clock is simulated.
final class Replay {
    typealias Script = @Sendable (_ path: String, _ time: Double) -> RecordedAnswers.Answer

    private final class Clock: Sendable { let now = Mutex(Duration.zero) }

    /// Warren polls this many seconds after the recorder did, so that it finds each round of answers complete.
    private static let offset = 3.0

    let endpoint: RemoteEndpoint
    private(set) var state: MonitorState
    /// Every warning or critical problem that was shown at any time.
    private(set) var raised: [Problem.Key: Problem] = [:]
    private let clock = Clock()
    private let server: ScriptedServer
    private var core: MonitorCore
    private var events: [MonitorCore.Event] = [.started]
    private var wakeAt: Duration?

    /// - Parameter hasMetrics: An endpoint keeps the metrics for some seconds of the real clock, so they do not change.
    init(wallClock: Double = 0, isCheck: Bool = true, hasMetrics: Bool = false, _ script: @escaping Script) throws {
        server = try ScriptedServer { [clock] request in
            let time = clock.now.withLock { $0 / .seconds(1) } + Self.offset
            let answer = script(request.line.replacing("GET /api/", with: ""), time)
            let body = request.line.hasPrefix("GET /metrics") ? answer.json?.stringValue ?? "" : answer.body
            return answer.status.map { .json(body, status: $0) } ?? .sendAndClose("")
        }
        endpoint = try RemoteEndpoint(
            EndpointURL(server.url), credentials: Credentials(user: "guest", password: "guest"),
            metrics: MetricsAddresses([hasMetrics ? server.url : "off"]))
        var options = DiagnosisOptions()
        options.isHurried = isCheck
        core = MonitorCore(
            addresses: ["mq"], interval: .seconds(1), visible: [.overview, .nodes, .queues], queues: QueuePageRequest(),
            diagnosis: options, wallClock: wallClock + Self.offset)
        state = core.state
    }

    /// For a recording without a date. Its clients seem to have been connected for a long time.
    convenience init(_ answers: RecordedAnswers) throws {
        try self.init(wallClock: 2e9) { answers.answer(to: $0, at: $1) }
    }

    deinit { server.stop() }

    /// The paths that were requested, without `/api/`.
    var requests: [String] { server.requests.map { $0.line.replacing("GET /api/", with: "") } }

    /// What `warren check` would report now.
    func check(vhost: String? = nil) -> Check {
        Check(state, muting: Muting(nil, lossyQueues: [], state), vhost: vhost)
    }

    /// The causes as "SEVERITY KIND NAME".
    var alarms: [String] {
        check().verdict.alarms.map { "\($0.severity) \($0.problem.kind.rawValue) \($0.problem.subject.name)" }
    }

    /// Polls until a time of the recording.
    @discardableResult func run(until seconds: Double) async -> Replay {
        var call: Query.Call {
            Query.Call(endpoint: endpoint, timeline: TimelineReader(), sinceTimeline: nil, recounts: false)
        }
        while true {
            if events.isEmpty {
                guard let wakeAt, wakeAt <= .seconds(seconds - Self.offset) else { return self }
                clock.now.withLock { $0 = wakeAt }
                events = [.woken]
            }
            let output = core.apply(events.removeFirst(), at: clock.now.withLock { $0 })
            wakeAt = output.wakeAt
            if output.publishes { state = core.state }
            for problem in state.problems.open where problem.severity > .info { raised[problem.key] = problem }
            for request in output.requests {
                do throws(EndpointError) {
                    events.append(.finished(request.id, .success(try await request.query.ask(call))))
                } catch {
                    events.append(.finished(request.id, .failure(error)))
                }
            }
        }
    }
}
