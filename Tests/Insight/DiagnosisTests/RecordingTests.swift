import Foundation
import Testing

@testable import WarrenDiagnosis
@testable import WarrenRecording

/// What a diagnosis must say of one application. `Tests/EndToEnd/Integration/test_situations.py` writes the recordings.
private struct Expectation: Decodable {
    struct Object: Decodable {
        let type, vhost, name: String

        /// A type, a virtual host or a name may have `*` for any characters.
        func matches(_ object: BrokerObject) -> Bool {
            func fits(_ pattern: String, _ text: String) -> Bool {
                fnmatch(pattern, text, 0) == 0
            }
            let isInVhost = ["vhost", "user", "broker"].contains(type) || fits(vhost, object.vhost)
            return fits(type, object.type.rawValue) && fits(name, object.name) && isInVhost
        }
    }

    let name: String
    /// Nil for a healthy application.
    let kind: Problem.Kind?
    let objects: [Object]

    func kinds(in verdict: Verdict) -> [Problem.Kind] {
        verdict.alarms.filter { line in
            line.problems.flatMap(\.objects).contains { object in objects.contains { $0.matches(object) } }
        }.map(\.problem.kind)
    }
}

private func lines(ofRecording name: String) throws -> [Data] {
    let file = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Recordings/\(name).jsonl.gz")
    var lines: [Data] = []
    let isCutOff = try Recording.readLines(file.path(percentEncoded: false)) { line, _ in lines.append(line) }
    try #require(!isCutOff)
    return lines
}

/// Replays a recording, and checks after each evaluation that no healthy application has an alarm.
private func replay(_ name: String, findsCauses: Bool = true) throws -> (expectations: [Expectation], verdict: Verdict)
{
    let lines = try lines(ofRecording: name)
    let expectations = try JSONDecoder().decode([Expectation].self, from: try #require(lines.first))
    try #require(!expectations.isEmpty)
    var diagnosis = Diagnosis()
    var evaluations = 0
    for line in lines.dropFirst() {
        switch try JSONDecoder().decode(DiagnosisStep.self, from: line) {
        case .begin(let wallClock):
            diagnosis = Diagnosis(wallClock: wallClock)
            diagnosis.findsCauses = findsCauses
        case .record(let reading, let time): diagnosis.record(reading, at: time)
        case .evaluate(let time):
            diagnosis.evaluate(at: time)
            evaluations += 1
            let verdict = Verdict(diagnosis.log)
            for healthy in expectations where healthy.kind == nil {
                #expect(healthy.kinds(in: verdict).isEmpty, "\(healthy.name) after \(time) s")
            }
        }
    }
    try #require(evaluations > 0)
    return (expectations, Verdict(diagnosis.log))
}

private let recordings = ["rabbitmq-4.3", "rabbitmq-3.13", "warren", "frameworks", "reports"] + resourceRecordings

/// Each has one application on a node of its own. `test_resources.py` writes them.
private let resourceRecordings = [
    "transaction-fills-memory", "slow-reader-fills-memory", "log-fills-disk", "stream-without-retention",
    "descriptors-run-out", "polling-without-pause", "log-sawtooth", "stream-with-retention",
]

@Test(
    "on a recorded broker each trouble gets its cause, and no healthy application raises an alarm at any time",
    arguments: recordings)
func recording(name: String) throws {
    let (expectations, verdict) = try replay(name)
    for each in expectations { #expect(each.kinds(in: verdict) == each.kind.map { [$0] } ?? [], "\(each.name)") }
    // Operators disagree about a trickle of dead letters, so the applications that have one expect nothing.
    #expect(
        verdict.alarms.count { $0.problem.kind != .deadLettersArriving }
            == expectations.count { ![nil, .deadLettersArriving].contains($0.kind) })
}

@Test(
    "on a recorded broker the symptoms alone name four in five troubled applications, and no healthy one",
    arguments: recordings.filter { $0 != "warren" })
func recordedSymptoms(name: String) throws {
    let (expectations, verdict) = try replay(name, findsCauses: false)
    let troubled = expectations.filter { $0.kind != nil }
    let missed = troubled.filter { $0.kinds(in: verdict).isEmpty }
    #expect(missed.count * 5 <= troubled.count, "\(missed.map(\.name))")
    #expect(verdict.alarms.flatMap(\.problems).allSatisfy { $0.kind.rule.layer != .cause })
}
