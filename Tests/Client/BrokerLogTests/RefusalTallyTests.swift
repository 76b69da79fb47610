import Testing
import WarrenDiagnosis

@testable import WarrenBrokerLog

@Suite("Counting refusals")
struct RefusalTallyTests {
    @Test(
        "a client counts from its third refusal, for as long as its refusals keep their pace",
        arguments: [
            ([0, 5], 6, false), ([0, 5, 10], 11, true), ([0, 5, 10], 45, false), ([0, 120, 240], 500, true),
            ([0, 400, 800], 801, false),
        ])
    func repetition(times: [Int], now: Int, isRefused: Bool) {
        var log = WrittenLog()
        log.refuseLogin(at: times)
        #expect(log.clients(at: now).count == (isRefused ? 1 : 0))
    }

    @Test("lines from the far future raise nothing")
    func future() {
        var log = WrittenLog()
        log.refuseLogin(at: [3_000, 3_001, 3_002])
        #expect(log.clients(at: 0).isEmpty)
    }

    @Test("lines that a restarted command repeats are counted once, and those of another node are added")
    func replay() {
        var log = WrittenLog()
        log.refuseLogin(at: [1, 1])
        var tally = RefusalTally()
        for number in 1...3 { log.add(to: &tally, run: RefusalTally.Run(number: number), at: 2) }
        #expect(tally.review(at: WrittenLog.start + 2).clients.isEmpty)
        log.add(to: &tally, run: RefusalTally.Run(source: 1), at: 2)
        #expect(tally.review(at: WrittenLog.start + 2).clients.map(\.count) == [4])
    }

    @Test("refusals of generated names add up, but tests for different names do not")
    func generatedNames() {
        var log = WrittenLog()
        for number in 0..<3 {
            log.refuse("basic.consume", "not_found: no queue 'reply.\(number)f' in vhost 'shop'", at: [number])
            log.refuse("queue.declare", "not_found: no queue 'job.\(number)' in vhost 'shop'", at: [number])
        }
        #expect(log.clients().map(\.reason) == [.missing(BrokerObject(.queue, "reply.2f", in: "shop"))])
    }

    @Test("a flood of names takes bounded memory, hides no repeated client, and is admitted")
    func flood() {
        var log = WrittenLog()
        log.refuseLogin(at: [0, 1, 2])
        for number in 0...RefusalTally.maxGroups {
            log.refuseLogin("PLAIN login refused: user 'u\(number)' - invalid credentials", at: [3])
        }
        var tally = RefusalTally()
        log.add(to: &tally, at: 3)
        #expect(tally.groupCount <= RefusalTally.maxGroups)
        let refusals = tally.review(at: WrittenLog.start + 3)
        #expect(refusals.clients.map(\.user) == ["billing"] && refusals.failure != nil)
    }

    @Test("connections that never close are forgotten")
    func connections() {
        var table = ConnectionTable()
        for port in 0..<3 * ConnectionTable.generationSize {
            table.record(Bytes("connection a:\(port) -> b:1 has a client-provided name: n".utf8))
        }
        #expect(table.count == 2 * ConnectionTable.generationSize)
    }

    @Test("a source counts as unread until its next run works, in another format, and while its clock is behind")
    func failures() {
        var stream = LogStream(source: 0)
        stream.end("it ended")
        stream.restart(at: WrittenLog.start)
        stream.settle(at: WrittenLog.start + 1)
        #expect(stream.failure == "it ended")
        stream.settle(at: WrittenLog.start + 5)
        #expect(stream.failure == nil)
        _ = stream.read([0x1F, 0x8B, 8], at: WrittenLog.start + 5)
        #expect(stream.failure?.contains("format") == true)
        for (time, arrival, isLate) in [(5, 6.0, false), (7, 8, false), (9, 100, true)] {
            var log = WrittenLog()
            log.write("a line", level: "info", at: time)
            _ = stream.read(log.bytes, at: WrittenLog.start + arrival)
            #expect((stream.failure != nil) == isLate)
        }
    }
}
