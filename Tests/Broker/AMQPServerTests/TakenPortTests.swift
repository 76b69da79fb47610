import Testing
import WarrenAMQPServer
import WarrenEngine

@Suite("The AMQP port")
struct TakenPortTests {
    @Test("a taken port is an error that names it, and nothing is left running")
    func taken() async throws {
        let first = try await RunningBroker.start()
        let port = try #require(first.amqpPort)
        do {
            _ = try await RunningBroker.start(port: port)
            Issue.record("two brokers on one port")
        } catch let error as ListenError {
            #expect(error.isTaken)
            #expect(error.description == "port \(port) on 127.0.0.1 is taken")
        }
        try await first.stop()
    }

    @Test("an address that no machine has is an error that names it")
    func unknownHost() async throws {
        do {
            _ = try await RunningBroker.start(host: "no host")
            Issue.record("it listens on an address that does not exist")
        } catch let error as ListenError {
            #expect(error.description == "cannot listen on no host:0: no machine of that name is known")
        }
    }
}
