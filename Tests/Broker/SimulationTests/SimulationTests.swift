import Testing
import WarrenTestSupport

/// `Tests/Tools/simulate` runs many seeds. The second process has other hash seeds, so its dictionaries have another order.
@Suite("A few seeds of the simulators, each the same run in another process")
struct SimulationTests {
    @Test("what clients may rely on holds on one node")
    func node() async throws {
        let other = await #expect(processExitsWith: .success, observing: [\.standardOutputContent]) {
            print(try Simulator.node.fingerprints(seeds: 4), terminator: "")
        }
        let here = try Simulator.node.fingerprints(seeds: 4)
        #expect(String(decoding: other?.standardOutputContent ?? [], as: UTF8.self) == here)
    }

    @Test("nothing confirmed is lost in a cluster, nor does anything happen that may not")
    func cluster() async throws {
        let other = await #expect(processExitsWith: .success, observing: [\.standardOutputContent]) {
            print(try Simulator.cluster.fingerprints(seeds: 3), terminator: "")
        }
        let here = try Simulator.cluster.fingerprints(seeds: 3)
        #expect(String(decoding: other?.standardOutputContent ?? [], as: UTF8.self) == here)
    }

    @Test("a mistake that is made on purpose is noticed, and the failure says how to see it again")
    func mistake() throws {
        let failure = try Simulator.node.find("confirmBeforeEnqueue")
        #expect(
            failure.description.contains(
                /replay: Tests\/Tools\/simulate node --replay \d+ --mistake confirmBeforeEnqueue/))
    }
}
