/// How one release of one product behaves. Ask it for a ``BrokerTrait``, instead of comparing products or versions.
///
/// ```swift
/// BrokerTraits(.rabbitMQ, version: "3.13.7").has(.mirroredQueues)  // true
/// ```
package struct BrokerTraits: Hashable, Sendable {
    private let product: EndpointCapabilities.Product
    private let version: Version

    package init(_ product: EndpointCapabilities.Product, version: String) {
        self.product = product
        self.version = Version(version) ?? .unknown
    }

    /// For a broker that has not answered yet, and for questions that all brokers answer alike.
    package static let unknown = BrokerTraits(.other(""), version: "")

    package func has(_ trait: BrokerTrait) -> Bool {
        switch product {
        case .rabbitMQ: trait.rabbitMQ.contains(version)
        case .lavinMQ: trait.lavinMQ.contains(version)
        case .warren: trait.warren.contains(version)
        case .other: trait.other.contains(version)
        }
    }
}

/// One way in which brokers differ, with the releases of each product that have it. `BrokerTrait+Table.swift` lists them.
package struct BrokerTrait: Sendable {
    /// A range of versions. One that is open at the top includes the releases that are newer than the table.
    struct Releases: Sendable {
        private var first = Version.unknown
        private var end: Version?
        private var gap: Range<Version>?

        static let all = Releases()
        static let never = Releases(end: .unknown)
        static func since(_ major: Int, _ minor: Int, _ patch: Int? = nil) -> Releases {
            Releases(first: Version(major, minor, patch))
        }
        static func before(_ major: Int, _ minor: Int) -> Releases { all.before(major, minor) }
        func before(_ major: Int, _ minor: Int) -> Releases {
            Releases(first: first, end: Version(major, minor), gap: gap)
        }
        /// For a change that two series got in their patch releases: leaves out the earlier releases of the newer series.
        func andSince(_ major: Int, _ minor: Int, _ patch: Int) -> Releases {
            Releases(first: first, end: end, gap: Version(major, minor)..<Version(major, minor, patch))
        }

        func contains(_ version: Version) -> Bool {
            guard version >= first, gap?.contains(version) != true else { return false }
            return end.map { version < $0 } ?? true
        }
    }

    var rabbitMQ = Releases.never
    var lavinMQ = Releases.never
    var warren = Releases.never
    /// What is assumed of an unknown product.
    var other = Releases.never
}
