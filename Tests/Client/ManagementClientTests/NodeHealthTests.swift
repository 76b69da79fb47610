import Foundation
import Testing
import WarrenManagementModel

@testable import WarrenManagementClient

/// The answers are those of RabbitMQ 4.3.6.
@Suite struct NodeHealthTests {
    @Test("the date of a certificate is read although its hour has one digit")
    func certificate() throws {
        let answer = """
            {"reason":"Certificates expiring","status":"failed","expired":[{"node":"rabbit@mq","port":5671,"protocol":"amqp/ssl",
            "cacertfile":"undefined","certfile":"mq.pem","cacertfile_expires_on":[],"certfile_expires_on":["2027-01-04 6:53:14"]}]}
            """
        let check = try JSONDecoder().decode(CertificateCheck.self, from: Data(answer.utf8))
        #expect(
            check.certificates == [
                ExpiringCertificate(node: "rabbit@mq", port: 5_671, file: "mq.pem", expiresAt: 1_799_045_594)
            ])
        #expect(
            try JSONDecoder().decode(CertificateCheck.self, from: Data(#"{"status":"ok"}"#.utf8)).certificates.isEmpty)
    }

    @Test("the write-ahead log is that of the quorum queues, and not that of the metadata store")
    func writeAheadLog() {
        var metrics = """
            rabbitmq_detailed_raft_max_file_size{module="ra_log_wal",ra_system="quorum_queues"} 412125361.0
            rabbitmq_detailed_raft_max_file_size{module="ra_log_wal",ra_system="coordination"} 63589493.0
            rabbitmq_detailed_raft_current_file_size{module="ra_log_wal",ra_system="coordination"} 64828.0
            rabbitmq_detailed_raft_current_file_size{module="ra_log_wal",ra_system="quorum_queues"} 9000.0

            """
        var reader = MetricsReader([.raft], vhosts: nil)
        metrics.withUTF8 { reader.read(UnsafeRawBufferPointer($0)) }
        #expect(reader.metrics.writeAheadLog == WriteAheadLog(size: 9_000, maxSize: 412_125_361))
    }
}
