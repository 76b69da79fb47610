import Testing
import WarrenTestSupport

/// `Tests/Tools/simulate raft` runs many seeds.
@Test("what Raft promises holds in a simulated group, and a seed is the same run in another process")
func simulatedGroup() async throws {
    let other = await #expect(processExitsWith: .success, observing: [\.standardOutputContent]) {
        print(try Simulator.raft.fingerprints(seeds: 5), terminator: "")
    }
    let here = try Simulator.raft.fingerprints(seeds: 5)
    #expect(String(decoding: other?.standardOutputContent ?? [], as: UTF8.self) == here)
}
