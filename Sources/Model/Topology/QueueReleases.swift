import WarrenManagementModel

/// The releases that the members of a queue run. They differ during a rolling upgrade.
struct QueueReleases: Sendable {
    private typealias Release = (major: Int, minor: Int)

    /// The range of releases whose behaviour has been measured, or read in their source code.
    private static let oldestRabbitMQ: Release = (3, 10)
    private static let newestRabbitMQ: Release = (4, 3)
    private static let oldestLavinMQ: Release = (2, 0)
    private static let newestLavinMQ: Release = (2, 9)

    let product: EndpointCapabilities.Product
    private let title: String
    /// The version of the node that serves the management API.
    private let version: String
    /// The node and the version of each member of the queue. A version is nil if the node is down, or if the user may
    /// not list nodes.
    private let members: [(node: String, version: String?)]

    /// If `nodes` is empty, all members are assumed to run the release of the node that serves the management API.
    init(of queue: QueueInfo, on broker: EndpointCapabilities, nodes: [NodeInfo]) {
        product = broker.product
        title = broker.productTitle
        version = broker.version
        let hasMemberVersions = !nodes.isEmpty && broker.product == .rabbitMQ
        let memberNames: [String] = hasMemberVersions ? (queue.members ?? []) : []
        members = memberNames.map { name in
            let node = nodes.first { $0.name == name }
            return (node: name, version: node?.version)
        }
    }

    /// The major and minor number of a version such as "4.2.1". A number that is missing or unreadable counts as 0.
    private static func release(_ version: String) -> Release {
        let numbers: [Int] = version.split(separator: ".").map { Int($0) ?? 0 }
        return (major: numbers.first ?? 0, minor: numbers.dropFirst().first ?? 0)
    }

    private static func isVersion(_ version: String, from oldest: Release, to newest: Release) -> Bool {
        oldest <= release(version) && release(version) <= newest
    }

    private var knownVersions: [String] { [version] + members.compactMap(\.version) }

    /// Whether the broker is RabbitMQ and any node is known to run release `major.minor` or a later one.
    func mayRun(atLeast major: Int, _ minor: Int) -> Bool {
        product == .rabbitMQ && knownVersions.contains { Self.release($0) >= (major, minor) }
    }

    /// Whether the broker is RabbitMQ and any node is known to run a release before `major.minor`.
    func mayRun(before major: Int, _ minor: Int) -> Bool {
        product == .rabbitMQ && knownVersions.contains { Self.release($0) < (major, minor) }
    }

    /// A member that may run a release before `major.minor`; nil if there is none. A member that is known to be older
    /// is preferred to one whose release is unknown.
    func member(before major: Int, _ minor: Int) -> (node: String, version: String?)? {
        // An unknown version is read as release 0.0, so it counts as older.
        let olderMembers = members.filter { Self.release($0.version ?? "") < (major, minor) }
        return olderMembers.first { $0.version != nil } ?? olderMembers.first
    }

    /// The name of a release in use whose behaviour Warren does not know, such as "RabbitMQ 3.8.2"; nil if Warren knows
    /// all of them.
    var unknown: String? {
        switch product {
        case .warren: return nil
        case .rabbitMQ:
            let untested = knownVersions.first {
                !Self.isVersion($0, from: Self.oldestRabbitMQ, to: Self.newestRabbitMQ)
            }
            return untested.map { "RabbitMQ \($0)" }
        case .lavinMQ:
            return Self.isVersion(version, from: Self.oldestLavinMQ, to: Self.newestLavinMQ) ? nil : title
        case .other: return title
        }
    }
}
