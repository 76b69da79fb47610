import Foundation
import Testing
import WarrenTestSupport

/// The certificates that the clients' tests use too.
enum TestCertificate {
    static func path(_ name: String) -> String {
        Repository.root.appending(path: "Tests/Client/AMQPClientTests/Certificates/\(name)").path
    }

    /// The bytes inside a PEM file.
    static func bytes(_ name: String) throws -> [UInt8] {
        let lines = try String(contentsOfFile: path(name), encoding: .utf8).split(separator: "\n")
        return Array(try #require(Data(base64Encoded: lines.filter { !$0.hasPrefix("-") }.joined())))
    }
}
