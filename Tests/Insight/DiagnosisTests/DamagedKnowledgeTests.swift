import Foundation
import Testing
import WarrenManagementModel

@testable import WarrenDiagnosis

@Test("a damaged backlog in the file of an earlier run is left out")
func damagedKnowledge() throws {
    let watcher = try Watch(minutes: 4) { if $0.time < 120 { $0.queue("jobs", ["x-expires": 120_000], ready: 815) } }
    let saved = String(decoding: try JSONEncoder().encode(try #require(watcher.diagnosis.knowledge)), as: UTF8.self)
    let damaged = saved.replacing(#""count":815"#, with: #""count":\#(Int.max)"#)
    let knowledge = try JSONDecoder().decode(Knowledge.self, from: Data(damaged.utf8))
    #expect(knowledge.backlogs?.vanished.map(\.count) == [Int.max])
    #expect(knowledge.shifted(toRunFrom: 300)?.backlogs?.vanished.isEmpty == true)
}
