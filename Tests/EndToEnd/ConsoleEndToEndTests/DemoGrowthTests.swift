import Foundation
import Testing
import WarrenTestSupport

@Suite("a demo that runs on", .long, .ownThread, .timeLimit(.minutes(30)))
struct DemoGrowthTests {
    /// Time itself is the subject. Within this span the queues are full, and each log and journal was cut once.
    private static let span = Duration.seconds(180)

    @Test("needs no more memory and disk in its second three minutes than in its first")
    func flat() async throws {
        let folder = try TemporaryFolder()
        let temporary = try TemporaryFolder()
        let pidFile = folder.path + "/pid"
        let terminal = try await TmuxSession(
            ["sh", "-c", #"echo $$ >"$1"; exec "$0" demo"#, Repository.warren, pidFile],
            environment: ["TMPDIR": temporary.path])
        try await terminal.wait(forText: "Tour 1/6")
        let pid = try String(contentsOfFile: pidFile, encoding: .utf8).filter(\.isNumber)
        // Logs and journals grow and are cut in turn, so the peaks are compared.
        var peaks: [(memoryKiB: Int, diskKiB: Int)] = []
        for _ in 1...2 {
            var peak = (memoryKiB: 0, diskKiB: 0)
            let end = ContinuousClock.now + Self.span
            while ContinuousClock.now < end {
                peak.memoryKiB = max(peak.memoryKiB, try Self.figure(["ps", "-o", "rss=", "-p", pid]))
                peak.diskKiB = max(peak.diskKiB, try Self.figure(["du", "-sk", temporary.path]))
                try await Task.sleep(for: .seconds(2))
            }
            peaks.append(peak)
        }
        print("peaks of the demo: \(peaks)")
        #expect(peaks[1].memoryKiB < peaks[0].memoryKiB + 15_000 && peaks[1].diskKiB < peaks[0].diskKiB + 15_000)
        withExtendedLifetime((terminal, folder, temporary)) {}
    }

    /// The first number that a command prints. `du` prints it also if a segment is removed meanwhile.
    private static func figure(_ command: [String]) throws -> Int {
        try #require(try Command.run(command).output.firstMatch(of: /\d+/).flatMap { Int($0.0) })
    }
}
