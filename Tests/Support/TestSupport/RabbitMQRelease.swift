internal import Foundation

/// A RabbitMQ release that the tests run against.
public enum RabbitMQRelease: String, CaseIterable, Sendable {
    /// The reference: Warren must give the same answers.
    case v3_10 = "3.10"
    /// The first release of the 4.x series, which some still run.
    case v4_0 = "4.0"
    /// The release that the console is built against.
    case v4_3 = "4.3"

    /// The releases that tests can start. 3.10 is always among them, so that a test fails if 3.10 is missing. Other
    /// releases are left out if they are not installed, and a line on standard error says so. 4.0 is for the long run.
    public static let available: [RabbitMQRelease] = {
        let wanted = TestRun.size([.v3_10, .v4_3], long: allCases)
        let script = Repository.script("rabbitmq_release.py")
        let lines = (try? Command.output([Repository.python, script, "find"] + wanted.map(\.rawValue))) ?? ""
        let found = Set(lines.split(separator: "\n").compactMap { $0.split(separator: " ").first.map(String.init) })
        let missing = wanted.filter { $0 != .v3_10 && !found.contains($0.rawValue) }
        for release in missing {
            let line = "RabbitMQ \(release.rawValue) is not here, its tests are left out: 'Tests/run all' installs it\n"
            FileHandle.standardError.write(Data(line.utf8))
        }
        return wanted.filter { !missing.contains($0) }
    }()

    /// The wanted releases that tests can start.
    public static func available(_ wanted: RabbitMQRelease...) -> [RabbitMQRelease] {
        available.filter(wanted.contains)
    }
}
