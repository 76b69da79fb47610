import TestSupport

/// The two brokers of this suite, started together when the first behaviour needs them.
enum Brokers {
    /// Warren gets a data folder, because RabbitMQ keeps durable data on a disk too.
    private static let data = Result { try TemporaryFolder() }
    private static let starting = Task {
        let folder = try data.get().path
        async let rabbitMQ = TestBroker.rabbitMQ(plugins: ["rabbitmq_prometheus"])
        async let warren = TestBroker.warren(["--metrics-port", "0"], data: folder)
        return (try BehaviourRunner(try await rabbitMQ), try BehaviourRunner(try await warren))
    }

    static func runners() async throws -> (rabbitMQ: BehaviourRunner, warren: BehaviourRunner) {
        try await starting.value
    }
}
