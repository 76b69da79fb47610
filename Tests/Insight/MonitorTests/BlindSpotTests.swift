import Foundation
import Testing
import WarrenManagementModel
import WarrenMonitor
import WarrenReports
import WarrenTestSupport

@testable import WarrenDiagnosis

/// A recorded RabbitMQ, and the truth about its applications.
struct RecordedRabbitMQ: Sendable {
    struct Application: Decodable, Sendable {
        struct Object: Decodable, Sendable { let type, vhost, name: String }

        let name, verdict: String
        /// A type or a name may have `*` for any characters.
        let objects: [Object]

        var vhost: String { objects[0].vhost }

        func isNamed(by problem: Problem) -> Bool {
            problem.objects.contains { named in
                objects.contains { object in
                    let isInVhost = ["vhost", "user"].contains(object.type) || object.vhost == named.vhost
                    return isInVhost && fnmatch(object.type, named.type.rawValue, 0) == 0
                        && fnmatch(object.name, named.name, 0) == 0
                }
            }
        }
    }

    private struct Truth: Decodable {
        let began: Double
        let situations: [Application]
    }

    static let shared = Result { try RecordedRabbitMQ() }
    /// The times in the recording at which a plain check ends, and at which the recording does.
    static let checkEnd = 20.0
    static let end = 94.0

    let answers: RecordedAnswers
    let began: Double
    let troubled, healthy: [Application]

    private init() throws {
        answers = try RecordedAnswers("rabbitmq/situations")
        let file = RecordedAnswers.directory.appending(path: "rabbitmq/situations.json")
        let truth = try JSONDecoder().decode(Truth.self, from: Data(contentsOf: file))
        began = truth.began
        troubled = truth.situations.filter { $0.verdict == "trouble" }
        healthy = truth.situations.filter { $0.verdict == "healthy" }
    }

    func missed(by replay: Replay) -> [Application] {
        let alarms = replay.check().verdict.alarms.flatMap(\.problems)
        return troubled.filter { !alarms.contains(where: $0.isNamed) }
    }

    func falseAlarms(of replay: Replay) -> [String] {
        healthy.flatMap { application in replay.raised.values.filter(application.isNamed).map(\.sentence) }
    }
}

/// One kind of request, and what is wrong with its answers.
struct Handicap: Sendable, CustomTestStringConvertible {
    enum Fault: CaseIterable { case refused, missing, failing, frozen, ownObjects, withoutStatistics }

    /// The lists that have counters. A kind that ends with a slash stands for the requests for single objects.
    static let lists = ["overview", "nodes", "vhosts", "queues", "exchanges", "connections", "channels"]
    static let kinds =
        lists + [
            "consumers", "queues/", "channels/", "connections/", "vhosts/", "nodes/", "whoami", "policies",
            "operator-policies",
            "bindings", "vhost-limits", "user-limits", "shovels", "parameters", "parameters/", "federation-links",
            "stream/", "health/", "auth/", "global-parameters",
        ]
    static let all = kinds.flatMap { kind in Fault.allCases.map { Handicap(kind: kind, fault: $0) } }

    let kind: String
    let fault: Fault

    var testDescription: String { "\(kind) \(fault)" }

    static func kind(of path: String) -> String {
        let parts = path.withoutQuery.split(separator: "/")
        return parts[0] + (parts.count > 1 ? "/" : "")
    }

    /// The fields that a broker takes from its statistics.
    private static func isStatistic(_ field: String) -> Bool {
        let prefixes = [
            "message", "consumer", "queue_totals", "churn_rates", "recv_", "send_", "channels", "mem_", "disk_", "fd_",
        ]
        return field != "consumer_tag" && prefixes.contains(where: field.hasPrefix)
    }

    func script(_ answers: RecordedAnswers, user: String? = nil) -> Replay.Script {
        { path, time in
            // A broker that limits a list also says that the user lacks the tag.
            if fault == .ownObjects, path == "whoami" { return answers.answer(to: path, at: time, user: "tenant") }
            guard Self.kind(of: path) == kind else { return answers.answer(to: path, at: time, user: user) }
            return switch fault {
            case .refused: .refused
            case .missing: .missing
            case .failing: .failing
            case .frozen: answers.answer(to: path, at: 0, user: user)
            case .ownObjects: answers.answer(to: path, at: time, user: "tenant")
            case .withoutStatistics:
                answers.answer(to: path, at: time, user: user).editingObjects {
                    $0 = $0.filter { !Self.isStatistic($0.key) }
                }
            }
        }
    }
}

@Suite("a trouble is found or what hides it is named, and no healthy application gets an alarm")
struct BlindSpotTests {
    private let broker: RecordedRabbitMQ

    init() throws { broker = try RecordedRabbitMQ.shared.get() }

    @Test("an administrator's check finds all 18 troubles, with requests that the handicaps cover")
    func administrator() async throws {
        let replay = try await plainCheck()
        #expect(broker.troubled.count == 18 && broker.missed(by: replay).map(\.name) == [])
        #expect(broker.falseAlarms(of: replay) == [])
        // So any gap in the other tests is due to their handicap.
        #expect(broker.troubled.flatMap { replay.check(vhost: $0.vhost).verdict.notChecked } == [])
        #expect(Set(replay.requests.map(Handicap.kind)).subtracting(Handicap.kinds) == [])
    }

    @Test("a console with only the management tag finds at least 13, and withdraws none")
    func tenant() async throws {
        let replay = try Replay(wallClock: broker.began, isCheck: false) { [broker] in
            broker.answers.answer(to: $0, at: $1, user: "tenant")
        }
        await replay.run(until: RecordedRabbitMQ.end)
        let missed = broker.missed(by: replay)
        #expect(missed.count <= 5, "\(missed.map(\.name))")
        #expect(missed.filter { replay.raised.values.contains(where: $0.isNamed) }.map(\.name) == [])
        #expect(replay.check().verdict.notChecked.contains(.otherUsersClients))
        #expect(broker.falseAlarms(of: replay) == [])
    }

    @Test("while RabbitMQ repeats a list from its cache", .integration, arguments: ["queues", "channels"])
    func cachedList(kind: String) async throws {
        let replay = try await verify(Handicap(kind: kind, fault: .frozen))
        #expect(replay.check().verdict.notChecked.contains(.repeated(try #require(Source(rawValue: kind)))))
    }

    // Seen on an overloaded RabbitMQ 4.3.6: the totals that would contradict the cached lists did not move either.
    @Test("while all lists are old, and single channels are gone", .integration)
    func overloaded() async throws {
        let replay = try Replay(wallClock: broker.began, isCheck: false) { [broker] path, time in
            let kind = Handicap.kind(of: path)
            return kind == "channels/"
                ? .missing : broker.answers.answer(to: path, at: Handicap.lists.contains(kind) ? 0 : time)
        }
        await replay.run(until: RecordedRabbitMQ.end)
        #expect(broker.falseAlarms(of: replay) == [])
    }

    @Test("while one kind of request has one fault", .long, arguments: Handicap.all)
    func handicapped(_ handicap: Handicap) async throws { try await verify(handicap) }

    @Test(
        "on LavinMQ, a low disk is never called healthy, and a healthy broker gets no alarm", .integration,
        arguments: Handicap.all.filter { $0.fault != .ownObjects })
    func lavinMQ(_ handicap: Handicap) async throws {
        let troubled = try await Replay(handicap.script(RecordedAnswers("lavinmq/low-disk"))).run(until: 19)
        #expect(troubled.check().health != .healthy)
        let healthy = try await Replay(handicap.script(RecordedAnswers("lavinmq/healthy"))).run(until: 19)
        #expect(healthy.raised.keys.allSatisfy { $0.kind == .brokerUnreachable })
    }

    @Test(
        "on RabbitMQ 4.4, no fault of a request makes scheduled messages or STOMP clients an alarm, or hides all trouble",
        .long, arguments: Handicap.all.filter { $0.fault != .ownObjects })
    func rabbitMQ44(_ handicap: Handicap) async throws {
        let healthyQueues = [
            "scheduled": ["reminders", "reminders.only", "reminders.unattended", "followups", "campaign", "ttl.long"],
            "stomp": ["chat", "chat.classic", "to-amqp", "from-amqp"],
        ]
        for (name, queues) in healthyQueues {
            let answers = try RecordedAnswers("rabbitmq-4.4/" + name, "rabbitmq-4.4/panels")
            let replay = try await Replay(wallClock: 1_799_091_984, isCheck: false, handicap.script(answers))
                .run(until: 130)
            #expect(replay.raised.values.filter { queues.contains($0.subject.name) }.map(\.sentence) == [])
            #expect(replay.check().health != .healthy, "\(name)")
        }
    }

    private func plainCheck() async throws -> Replay {
        try await Replay(wallClock: broker.began) { [broker] in broker.answers.answer(to: $0, at: $1) }.run(
            until: RecordedRabbitMQ.checkEnd)
    }

    /// Judges the end of a plain check. A frozen list is followed to the end, because it takes a minute to mislead.
    @discardableResult private func verify(_ handicap: Handicap) async throws -> Replay {
        let replay = try Replay(wallClock: broker.began, handicap.script(broker.answers))
        let isFrozenList = handicap.fault == .frozen && Handicap.lists.contains(handicap.kind)
        for end in [RecordedRabbitMQ.checkEnd] + (isFrozenList ? [RecordedRabbitMQ.end] : []) {
            await replay.run(until: end)
            for application in broker.missed(by: replay) {
                let gaps = replay.check(vhost: application.vhost).verdict.notChecked
                #expect(!gaps.isEmpty, "\(application.name) is hidden at \(end) s")
            }
        }
        #expect(broker.falseAlarms(of: replay) == [])
        return replay
    }
}
