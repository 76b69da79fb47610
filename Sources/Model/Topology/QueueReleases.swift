import WarrenManagementModel

/// The releases that the members of a queue run. They differ during a rolling upgrade.
struct QueueReleases: Sendable {
    private typealias Release = (major: Int, minor: Int)

    let product: EndpointCapabilities.Product
    private let title: String
    /// The version of the node that answers.
    private let version: String
    /// A member's version is nil if its node is down, or if the user may not list nodes.
    private let members: [(node: String, version: String?)]

    /// Without `nodes`, all members count as running the release of the node that answers.
    init(of queue: QueueInfo, on broker: EndpointCapabilities, nodes: [NodeInfo]) {
        product = broker.product
        title = broker.productTitle
        version = broker.version
        members =
            nodes.isEmpty || product != .rabbitMQ
            ? [] : (queue.members ?? []).map { name in (name, nodes.first { $0.name == name }?.version) }
    }

    private static func release(_ version: String) -> Release {
        let parts = version.split(separator: ".").map { Int($0) ?? 0 } + [0, 0]
        return (parts[0], parts[1])
    }

    private var knownVersions: [String] { [version] + members.compactMap(\.version) }

    /// Whether this is a RabbitMQ of which a node is known to run that release or a later one.
    func mayRun(atLeast major: Int, _ minor: Int) -> Bool {
        product == .rabbitMQ && knownVersions.contains { Self.release($0) >= (major, minor) }
    }

    /// Whether this is a RabbitMQ of which a node is known to run an earlier release.
    func mayRun(before major: Int, _ minor: Int) -> Bool {
        product == .rabbitMQ && knownVersions.contains { Self.release($0) < (major, minor) }
    }

    /// A member that runs an earlier release, or an unknown one.
    func member(before major: Int, _ minor: Int) -> (node: String, version: String?)? {
        let older = members.filter { Self.release($0.version ?? "") < (major, minor) }
        return older.first { $0.version != nil } ?? older.first
    }

    /// The name of a release whose behaviour has not been measured or read; nil if all are known.
    var unknown: String? {
        switch product {
        case .warren: nil
        case .rabbitMQ:
            knownVersions.first { Self.release($0) < (3, 10) || Self.release($0) > (4, 3) }.map { "RabbitMQ \($0)" }
        case .lavinMQ: Self.release(version) < (2, 0) || Self.release(version) > (2, 9) ? title : nil
        case .other: title
        }
    }
}
