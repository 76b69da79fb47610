// swift-tools-version: 6.2
import PackageDescription

let settings: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
]

/// Compiles the deliberate bugs of `PlantedFault`, with which tests show that their checks work. Not in the product.
let plantedFaults = SwiftSetting.define("PLANTED_FAULTS", .when(configuration: .debug))

/// For code that runs a few times a second, and for code that only connects other modules. Both shorten a release build.
let small = settings + [.unsafeFlags(["-Osize"], .when(configuration: .release))]
let cold = settings + [.unsafeFlags(["-Onone"], .when(configuration: .release))]

let package = Package(
    name: "warren",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "warren", targets: ["warren"]),
        .library(name: "Broker", targets: ["Broker"]),
        .library(name: "AMQPServer", targets: ["AMQPServer"]),
        .library(name: "LocalCluster", targets: ["LocalCluster"]),
        .library(name: "Journal", targets: ["Journal"]),
        .library(name: "ServerTLS", targets: ["ServerTLS"]),
        // For `Tests/Benchmarks`, which is a package of its own.
        .library(name: "AMQP", targets: ["AMQP"]),
        .library(name: "Console", targets: ["Console"]),
        .library(name: "ManagementModel", targets: ["ManagementModel"]),
        .library(name: "Monitor", targets: ["Monitor"]),
        .library(name: "Pagination", targets: ["Pagination"]),
        .library(name: "Terminal", targets: ["Terminal"]),
        // For `Tests/Simulator`, likewise.
        .library(name: "TestSupport", targets: ["TestSupport"]),
    ],
    dependencies: [
        // The command line of `warren`: parsing, help, completion scripts.
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        // Heap and ordered containers the standard library lacks.
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        // Event loops and sockets, for servers and clients.
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        // AMQP and HTTP over TLS, which brokers in production ask for. Behind a proxy, `Transport` checks the broker's
        // name through details of this package and the next, so a new minor version needs a run of the tests.
        .package(url: "https://github.com/apple/swift-nio-ssl", .upToNextMinor(from: "2.37.0")),
        // The management client's connections: pool, proxies, gzip, time limits.
        .package(url: "https://github.com/swift-server/async-http-client", .upToNextMinor(from: "1.37.0")),
        // The SOCKS handshake for AMQP, which takes the same proxy as HTTP; the limit on gzip.
        .package(url: "https://github.com/apple/swift-nio-extras", from: "1.35.0"),
        // The management server: requests, routes, an orderly stop.
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.0", traits: []),
        // The requests and answers in Hummingbird's interface.
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0", traits: []),
        // The commands that the user names, such as the one that prints a password.
        .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.0", traits: []),
        // The paths and error numbers in the interface of swift-subprocess.
        .package(url: "https://github.com/apple/swift-system.git", from: "1.8.0"),
        // The names in a client's certificate.
        .package(url: "https://github.com/apple/swift-asn1", from: "1.7.0"),
        // The levels and lines of the broker's log.
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        // Themes and configuration are YAML files that people write.
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.0"),
        // Latency percentiles that do not lose the tail.
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
    ],
    targets: [
        // The C library, under one name on every platform.
        .target(name: "POSIX", swiftSettings: settings),
        // Leaves: they import only the C libraries.
        .systemLibrary(name: "CNcurses"),
        .systemLibrary(name: "CMalloc"),
        // Recordings are gzip files, which zlib can write in pieces and read up to a cut. Bodies may be packed too.
        .systemLibrary(name: "CZlib"),
        .target(name: "Bytes", swiftSettings: settings),
        .target(name: "AMQP", dependencies: ["Bytes"], swiftSettings: settings),
        // CRC-32C by the processor's instruction, which Swift has no way to ask for.
        .target(name: "CJournal"),
        .target(name: "Journal", dependencies: ["Bytes", "CJournal", "POSIX"], swiftSettings: settings),
        // The hash functions of passwords, from the system: a package would add a quarter to the build.
        .systemLibrary(name: "CDigest"),
        .target(
            name: "Auth", dependencies: ["CDigest", "POSIX"], swiftSettings: settings,
            linkerSettings: [.linkedLibrary("md", .when(platforms: [.linux]))]),
        // Regular expressions by PCRE2, the library that RabbitMQ reads them with.
        .systemLibrary(name: "CPCRE2"),
        .target(name: "Pattern", dependencies: ["CPCRE2"], swiftSettings: settings),
        .target(name: "Proxy", swiftSettings: settings),
        .target(name: "SeededRandom", swiftSettings: settings),

        .target(name: "Raft", dependencies: ["Bytes", "SeededRandom"], swiftSettings: settings + [plantedFaults]),
        .target(name: "ManagementModel", swiftSettings: settings),
        .target(name: "Pagination", dependencies: ["ManagementModel", "Pattern"], swiftSettings: settings),
        .target(name: "Policy", dependencies: ["ManagementModel", "Pattern"], swiftSettings: settings),
        .target(name: "Formatting", swiftSettings: settings),
        .target(
            name: "Diagnosis", dependencies: ["Formatting", "ManagementModel", "Policy", "Topology"],
            swiftSettings: small),
        .target(name: "Topology", dependencies: ["ManagementModel", "Policy"], swiftSettings: settings),
        .target(
            name: "MessagesModel", dependencies: ["AMQP", "CZlib", "ManagementModel", "Policy", "Topology"],
            swiftSettings: settings),
        .target(name: "DrillModel", dependencies: ["ManagementModel"], swiftSettings: settings),
        .target(name: "Terminal", dependencies: ["CNcurses", "POSIX"], swiftSettings: settings),
        .target(
            name: "Broker",
            dependencies: [
                "Auth", "AMQP", "Bytes", "Raft", "Journal", "ManagementModel", "Pattern", "POSIX", "SeededRandom",
                "Pagination", "Policy",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "HeapModule", package: "swift-collections"),
            ],
            swiftSettings: settings + [plantedFaults]),
        .target(
            name: "ServerTLS",
            dependencies: [
                "Auth",
                .product(name: "SwiftASN1", package: "swift-asn1"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOTLS", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings),
        .target(
            name: "AMQPServer",
            dependencies: [
                "Auth", "Broker", "AMQP", "Journal", "ManagementModel", "POSIX", "ServerTLS",
                .product(name: "NIOConcurrencyHelpers", package: "swift-nio"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .target(
            name: "AMQPClient",
            dependencies: [
                "AMQP", "Proxy",
                .product(name: "NIOSOCKS", package: "swift-nio-extras"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings),
        .target(
            name: "Messages",
            dependencies: [
                "AMQPClient", "AMQP", "ManagementModel", "ManagementClient", "MessagesModel", "Proxy", "Topology",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .target(
            name: "ManagementClient",
            dependencies: [
                "ManagementModel", "POSIX", "Proxy", "MessagesModel", "Pagination",
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "NIOHTTPCompression", package: "swift-nio-extras"),
                .product(name: "NIOSOCKS", package: "swift-nio-extras"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: small),
        .target(
            name: "ManagementServer",
            dependencies: [
                "Auth", "ManagementModel", "POSIX", "ServerTLS", "Pagination",
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdCore", package: "hummingbird"),
                .product(name: "HTTPTypes", package: "swift-http-types"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOHTTPTypes", package: "swift-nio-extras"),
                .product(name: "NIOHTTPTypesHTTP1", package: "swift-nio-extras"),
            ],
            swiftSettings: settings),
        .target(
            name: "Audit", dependencies: ["ManagementModel", "Pattern", "DrillModel", "Policy", "Topology"],
            swiftSettings: small),
        .target(
            name: "Monitor", dependencies: ["Diagnosis", "ManagementModel", "Pattern", "DrillModel"],
            swiftSettings: settings),
        // The parts of a console. Without ManagementModel and Monitor, it can know no panel and no queue.
        .target(name: "ConsoleKit", dependencies: ["Formatting", "Pattern", "Terminal"], swiftSettings: settings),
        .target(
            name: "Config",
            dependencies: [
                "Proxy",
                .product(name: "Subprocess", package: "swift-subprocess"),
                .product(name: "SystemPackage", package: "swift-system"),
                .product(name: "Yams", package: "Yams"),
            ],
            swiftSettings: cold),
        .target(
            name: "Console",
            dependencies: [
                "Audit", "Config", "ConsoleKit", "CZlib", "Monitor", "Terminal", "ManagementModel", "Pattern", "POSIX",
                "AMQP", "Diagnosis", "DrillModel", "MessagesModel", "Policy", "Topology",
                .product(name: "Yams", package: "Yams"),
            ],
            resources: ["dark", "light", "high-contrast", "colour-blind-safe", "terminal", "mono"].map {
                .embedInCode("../../themes/\($0).yaml")
            },
            swiftSettings: small),
        .target(
            name: "LocalCluster",
            dependencies: [
                "AMQPServer", "Broker", "Journal", "ManagementModel", "ManagementServer", "POSIX", "ServerTLS",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .target(
            name: "Load",
            dependencies: [
                "AMQPClient", "AMQP", "ManagementModel",
                .product(name: "Histogram", package: "hdrhistogram-swift"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .target(
            name: "Drills",
            dependencies: [
                "AMQPClient", "AMQP", "ManagementModel", "Pattern", "SeededRandom", "AMQPServer", "Broker",
                "DrillModel", "Load", "LocalCluster",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: small),
        .executableTarget(
            name: "warren",
            dependencies: [
                "Console", "Drills", "Messages", "Monitor", "AMQPServer", "ManagementClient", "ManagementServer",
                "Audit", "Broker", "Config", "Proxy", "Auth", "AMQPClient", "Terminal", "ManagementModel", "CMalloc",
                "Journal", "POSIX", "ServerTLS", "DrillModel", "Load", "LocalCluster", "MessagesModel", "Diagnosis",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: cold),

        .testTarget(name: "AuthTests", dependencies: ["Auth"], swiftSettings: settings),
        .testTarget(name: "AMQPTests", dependencies: ["AMQP", "POSIX", "SeededRandom"], swiftSettings: settings),
        .testTarget(
            name: "JournalTests", dependencies: ["Journal", "CJournal", "POSIX", "SeededRandom", "TestSupport"],
            swiftSettings: settings),
        .testTarget(
            name: "RaftTests", dependencies: ["Raft", "SeededRandom", "TestSupport"], exclude: ["Transcripts"],
            swiftSettings: settings
        ),
        .testTarget(name: "PatternTests", dependencies: ["Pattern"], swiftSettings: settings),
        .testTarget(name: "PolicyTests", dependencies: ["Policy", "ManagementModel"], swiftSettings: settings),
        .testTarget(name: "TopologyTests", dependencies: ["Topology", "ManagementModel"], swiftSettings: settings),
        .testTarget(
            name: "DiagnosisTests", dependencies: ["Diagnosis", "ManagementModel"], exclude: ["Recordings"],
            swiftSettings: settings),
        .testTarget(name: "ProxyTests", dependencies: ["Proxy"], swiftSettings: settings),
        .testTarget(
            name: "ManagementModelTests", dependencies: ["ManagementModel", "Pagination"], swiftSettings: settings),
        .testTarget(name: "TerminalTests", dependencies: ["Terminal", "POSIX"], swiftSettings: settings),
        .testTarget(
            name: "BrokerTests",
            dependencies: [
                "Auth", "Broker", "Bytes", "Raft", "AMQP", "Journal", "ManagementModel", "Pattern", "SeededRandom",
                "TestSupport", "Policy",
            ],
            swiftSettings: settings),
        .testTarget(
            name: "SimulationTests",
            dependencies: ["Broker", "Raft", "AMQP", "Journal", "ManagementModel", "SeededRandom", "TestSupport"],
            swiftSettings: settings),
        .testTarget(
            name: "ServerTLSTests",
            dependencies: [
                "ServerTLS", "TestSupport",
                .product(name: "SwiftASN1", package: "swift-asn1"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "AMQPServerTests",
            dependencies: [
                "AMQPServer", "AMQPClient", "Broker", "AMQP", "Journal", "ManagementModel", "POSIX", "TestSupport",
                "LocalCluster",
            ],
            swiftSettings: settings),
        .testTarget(
            name: "AMQPClientTests",
            dependencies: [
                "AMQPClient", "AMQPServer", "AMQP", "Proxy",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            exclude: ["Certificates"], swiftSettings: settings),
        .testTarget(
            name: "MessagesTests",
            dependencies: [
                "Messages", "AMQPClient", "AMQPServer", "AMQP", "Auth", "Broker", "ManagementModel", "MessagesModel",
                "TestSupport", "Topology",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "ManagementClientTests",
            dependencies: [
                "ManagementClient", "ManagementModel", "Proxy", "TestSupport", "MessagesModel",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "ManagementServerTests",
            dependencies: [
                "Auth", "ManagementServer", "ManagementClient", "ManagementModel", "AMQPServer", "AMQPClient", "AMQP",
                "Broker", "TestSupport", "LocalCluster",
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdCore", package: "hummingbird"),
                .product(name: "HTTPTypes", package: "swift-http-types"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "AuditTests",
            dependencies: [
                "Audit", "AMQP", "AMQPClient", "AMQPServer", "Broker", "ManagementModel", "ManagementClient",
                "TestSupport", "LocalCluster", "Policy", "DrillModel",
            ],
            swiftSettings: settings),
        .testTarget(name: "ConfigTests", dependencies: ["Config", "POSIX", "Proxy"], swiftSettings: settings),
        .testTarget(
            name: "MonitorTests",
            dependencies: [
                "Monitor", "ManagementModel", "DrillModel", "Pagination", "Diagnosis", "SeededRandom", "TestSupport",
            ],
            swiftSettings: settings),
        .testTarget(
            name: "ConsoleTests",
            dependencies: [
                "Audit", "Config", "Console", "Monitor", "Terminal", "ManagementModel", "Pattern", "POSIX",
                "SeededRandom", "Proxy", "TestSupport", "DrillModel", "MessagesModel", "Pagination", "AMQP", "Topology",
                "Diagnosis",
            ],
            exclude: ["Goldens"], swiftSettings: settings),
        .testTarget(
            name: "DrillsTests",
            dependencies: [
                "Drills", "AMQP", "AMQPClient", "AMQPServer", "Broker", "ManagementModel", "TestSupport", "DrillModel",
                "Load", "LocalCluster",
            ],
            swiftSettings: settings),
        // Which tests run; brokers, terminals and conditions with deadlines.
        .target(name: "TestSupport", path: "Tests/TestSupport", exclude: ["scripts"], swiftSettings: settings),
        .testTarget(
            name: "ConsoleEndToEndTests",
            dependencies: [
                "AMQP", "AMQPClient", "Console", "ManagementModel", "ManagementClient", "Monitor", "Messages",
                "Terminal", "SeededRandom", "TestSupport", "DrillModel", "MessagesModel", "Policy",
            ],
            swiftSettings: settings),
        // How many tests run at a time. All tests are linked into one program, so one of them depends on it.
        .target(name: "TestWidth", path: "Tests/TestWidth", publicHeadersPath: "."),
        .testTarget(name: "TidyTests", dependencies: ["TestWidth"], swiftSettings: settings),
    ],
    swiftLanguageModes: [.v6]
)
