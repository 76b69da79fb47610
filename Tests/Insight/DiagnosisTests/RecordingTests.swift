import Foundation
import Testing
import WarrenDiagnosis

@testable import WarrenRecording

/// What a diagnosis must say of one application. `Tests/EndToEnd/Integration/test_situations.py` writes the recordings.
private struct Expectation: Decodable {
    struct Object: Decodable {
        let type, vhost, name: String

        /// A type or a name may end in `*`.
        func matches(_ object: BrokerObject) -> Bool {
            func fits(_ pattern: String, _ text: String) -> Bool {
                pattern.hasSuffix("*") ? text.hasPrefix(pattern.dropLast()) : text == pattern
            }
            return fits(type, object.type.rawValue) && fits(name, object.name)
                && (["vhost", "user"].contains(type) || vhost == object.vhost)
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
    let isCutOff = try Recording.readLines(file.path(percentEncoded: false)) { lines.append($0) }
    try #require(!isCutOff)
    return lines
}

@Test(
    "on a recorded broker each trouble gets its cause, and no healthy application raises an alarm at any time",
    arguments: ["rabbitmq-4.3", "rabbitmq-3.13", "warren"])
func recording(name: String) throws {
    let lines = try lines(ofRecording: name)
    let expectations = try JSONDecoder().decode([Expectation].self, from: try #require(lines.first))
    var diagnosis = Diagnosis()
    for line in lines.dropFirst() {
        switch try JSONDecoder().decode(DiagnosisStep.self, from: line) {
        case .begin(let wallClock): diagnosis = Diagnosis(wallClock: wallClock)
        case .record(let reading, let time): diagnosis.record(reading, at: time)
        case .evaluate(let time):
            diagnosis.evaluate(at: time)
            let verdict = Verdict(diagnosis.log)
            for healthy in expectations where healthy.kind == nil {
                #expect(healthy.kinds(in: verdict).isEmpty, "\(healthy.name) after \(time) s")
            }
        }
    }
    let verdict = Verdict(diagnosis.log)
    for each in expectations { #expect(each.kinds(in: verdict) == each.kind.map { [$0] } ?? [], "\(each.name)") }
    // Operators disagree about a trickle of dead letters, so the applications that have one expect nothing.
    #expect(
        verdict.alarms.count { $0.problem.kind != .deadLettersArriving }
            == expectations.count { ![nil, .deadLettersArriving].contains($0.kind) })
}
