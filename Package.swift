// swift-tools-version: 6.2
import PackageDescription

let settings = ["ExistentialAny", "MemberImportVisibility", "InternalImportsByDefault"].map {
    SwiftSetting.enableUpcomingFeature($0)
}

/// Set by `Tests/Tools/build`. "The quick build" in docs/CONTRIBUTING.md explains it.
let isQuickBuild = Context.environment["WARREN_BUILD"] == "quick"

/// Compiles the deliberate bugs of `PlantedFault`, with which tests show that their checks work. Not in a release build.
let plantedFaults = SwiftSetting.define("PLANTED_FAULTS", isQuickBuild ? nil : .when(configuration: .debug))

/// For code that runs for every message, sample or cell of the screen. It is optimised even in the quick build, where it
/// keeps its assertions. Only `-Xfrontend` takes precedence over the `-Onone` on that build's command line.
let hot: [SwiftSetting] = isQuickBuild ? [.unsafeFlags(["-Xfrontend", "-O", "-assert-config", "Debug"])] : []
let hotC: [CSetting] = isQuickBuild ? [.unsafeFlags(["-Xclang", "-O2"])] : []

/// For code that runs a few times a second. It shortens a release build.
let small: [SwiftSetting] = [.unsafeFlags(["-Osize"], .when(configuration: .release))]

let themes: [Resource] = ["dark", "light", "high-contrast", "colour-blind-safe", "terminal", "mono"].map {
    .embedInCode("../../../themes/\($0).yaml")
}

// MARK: The groups of Sources. A module imports only modules below it.

let program = Target.executableTarget(
    name: "warren",
    dependencies: dependencies([
        "AMQPClient", "AMQPServer", "Audit", "Auth", "Basics", "BrokerLog", "Changes", "ClientTLS", "Config",
        "ConsoleApp",
        "ConsoleKit", "Diagnosis", "DrillModel", "Drills", "Engine", "Files", "Journal", "Load", "LocalCluster",
        "ManagementClient", "ManagementModel", "ManagementServer", "Messages", "MessagesModel", "Monitor", "POSIX",
        "PanelKit", "Proxy", "QueuePanels", "Recording", "Remote", "Reports", "ServerTLS", "Terminal", "CWarrenMalloc",
        "ArgumentParser", "Logging",
    ]), swiftSettings: settings + small + (isQuickBuild ? [.define("QUICK_BUILD")] : []),
    // The toolchain's default linker takes longer than the compiler needs for a change in a panel.
    linkerSettings: [.unsafeFlags(["-use-ld=lld"], .when(platforms: [.linux]))])

/// What a person sees.
let console: [Target] = [
    module(
        "Console/ConsoleApp",
        [
            "AdminPanels", "Basics", "Changes", "ClientPanels", "Cluster", "ClusterPanels", "Config", "ConsoleKit",
            "Diagnosis", "DrillModel", "Files", "ManagementModel", "MessagesModel", "Monitor", "OverviewPanels",
            "PanelKit", "Pattern", "QueuePanels", "Recording", "Reports", "Terminal", "Yams",
        ], flags: small, resources: themes),
    // Panels cannot see the state of the console: only `ConsoleApp` has it.
    module(
        "Console/Panels/OverviewPanels",
        [
            "AdminPanels", "Audit", "Basics", "Changes", "ClientPanels", "Cluster", "ClusterPanels", "ConsoleKit",
            "Diagnosis",
            "DrillModel", "ManagementModel", "Monitor", "PanelKit", "QueuePanels", "Recording", "Reports", "Terminal",
        ], flags: small + hot),
    module(
        "Console/Panels/AdminPanels",
        [
            "Basics", "Changes", "ClientPanels", "ClusterPanels", "Config", "ConsoleKit", "Diagnosis", "Files",
            "ManagementModel", "Monitor", "PanelKit", "QueuePanels", "Reports", "Terminal", "Topology",
        ],
        flags: small),
    module(
        "Console/Panels/ClusterPanels",
        [
            "Basics", "Changes", "Cluster", "ConsoleKit", "Diagnosis", "DrillModel", "ManagementModel", "Monitor",
            "PanelKit", "QueuePanels", "Recording", "Reports", "Terminal",
        ], flags: small),
    module(
        "Console/Panels/ClientPanels",
        [
            "Basics", "Changes", "ConsoleKit", "Diagnosis", "ManagementModel", "Monitor", "PanelKit", "Terminal",
            "Topology",
        ],
        flags: small),
    module(
        "Console/Panels/QueuePanels",
        [
            "AMQP", "Basics", "Changes", "Cluster", "Config", "ConsoleKit", "Diagnosis", "Files", "ManagementModel",
            "MessagesModel", "Monitor", "PanelKit", "Pattern", "Terminal", "Topology",
        ], flags: small),
    module(
        "Console/PanelKit",
        [
            "Basics", "Changes", "Cluster", "Config", "ConsoleKit", "Diagnosis", "DrillModel", "ManagementModel",
            "MessagesModel", "Monitor", "Pattern", "Recording", "Reports", "Terminal",
        ], flags: small),
    // Tables, charts and forms. It imports no model, so it can know no panel and no queue.
    module("Console/ConsoleKit", ["Basics", "Pattern", "Terminal"], flags: hot),
    module("Console/Terminal", ["Basics", "POSIX", "CWarrenNcurses"], flags: hot),
]

/// What Warren knows of a broker.
let insight: [Target] = [
    module(
        "Insight/Reports",
        ["Basics", "Cluster", "Diagnosis", "DrillModel", "ManagementModel", "Monitor", "Pattern", "Recording"],
        flags: small),
    module(
        "Insight/Recording",
        [
            "Basics", "Cluster", "Config", "Diagnosis", "DrillModel", "Files", "ManagementModel", "Monitor", "POSIX",
            "CWarrenZlib",
        ],
        flags: small),
    module(
        "Insight/Changes",
        [
            "Audit", "Basics", "Cluster", "Config", "Diagnosis", "DrillModel", "Files", "ManagementModel",
            "MessagesModel", "Monitor", "POSIX", "Pattern", "Topology",
        ],
        flags: small),
    module(
        "Insight/Monitor", ["Basics", "Cluster", "Diagnosis", "DrillModel", "ManagementModel", "Pattern", "Topology"],
        flags: hot),
    module("Insight/Diagnosis", ["Basics", "Cluster", "ManagementModel", "Pattern", "Topology"], flags: small + hot),
    module("Insight/Cluster", ["Basics", "ManagementModel"], flags: small + hot),
    module("Insight/Audit", ["Basics", "DrillModel", "ManagementModel", "Pattern", "Topology"], flags: small),
]

/// Traffic and experiments.
let lab: [Target] = [
    module(
        "Lab/Drills",
        [
            "AMQP", "AMQPClient", "AMQPServer", "Basics", "Config", "DrillModel", "Engine", "Load", "LocalCluster",
            "ManagementModel", "Pattern", "NIOCore", "NIOPosix",
        ], flags: small),
    module(
        "Lab/Load", ["AMQP", "AMQPClient", "Basics", "ManagementModel", "Histogram", "NIOCore", "NIOPosix"], flags: hot),
]

/// How it reaches a broker.
let client: [Target] = [
    module("Client/BrokerLog", ["Basics", "Config", "Diagnosis", "ManagementModel"], flags: hot),
    module(
        "Client/Remote",
        [
            "AMQPClient", "BrokerLog", "ClientTLS", "Config", "ManagementClient", "ManagementModel", "Messages",
            "Monitor", "Proxy",
        ],
        flags: small),
    module(
        "Client/Messages",
        [
            "AMQP", "AMQPClient", "Basics", "ClientTLS", "ManagementClient", "ManagementModel", "MessagesModel",
            "Proxy", "Topology", "DequeModule", "NIOCore", "NIOPosix",
        ]),
    module(
        "Client/ManagementClient",
        [
            "Basics", "ClientTLS", "Files", "ManagementModel", "MessagesModel", "POSIX", "Proxy", "AsyncHTTPClient",
            "Logging", "NIOCore", "NIOHTTP1", "NIOHTTPCompression", "NIOPosix", "NIOSOCKS", "NIOSSL",
        ], flags: small),
    module(
        "Client/AMQPClient",
        ["AMQP", "ClientTLS", "Files", "Proxy", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOSOCKS", "NIOSSL"],
        flags: hot),
    module("Client/Config", ["Basics", "Files", "Proxy", "Subprocess", "SystemPackage", "Yams"], flags: small),
    module("Client/ClientTLS", ["Files", "NIOSSL"]),
    module("Client/Proxy", []),
]

/// The embedded broker.
let broker: [Target] = [
    module(
        "Broker/Broker",
        ["AMQPServer", "Auth", "Engine", "Journal", "LocalCluster", "ManagementModel", "ManagementServer", "ServerTLS"]),
    module(
        "Broker/LocalCluster",
        [
            "AMQPServer", "Basics", "Engine", "Journal", "ManagementModel", "ManagementServer", "POSIX", "ServerTLS",
            "Logging",
            "NIOCore", "NIOPosix",
        ]),
    module(
        "Broker/ManagementServer",
        [
            "Auth", "Files", "ManagementModel", "POSIX", "ServerTLS", "HTTPTypes", "Hummingbird", "HummingbirdCore",
            "Logging", "NIOCore", "NIOHTTP1", "NIOHTTPTypes", "NIOHTTPTypesHTTP1",
        ]),
    module(
        "Broker/AMQPServer",
        [
            "Auth", "Engine", "Journal", "ManagementModel", "POSIX", "ServerTLS", "NIOConcurrencyHelpers", "NIOCore",
            "NIOPosix",
        ], flags: hot),
    module("Broker/ServerTLS", ["Auth", "Files", "NIOCore", "NIOSSL", "NIOTLS", "SwiftASN1"]),
    module(
        "Broker/Engine",
        [
            "AMQP", "Auth", "Basics", "Journal", "ManagementModel", "POSIX", "Pattern", "Raft", "DequeModule",
            "HeapModule",
        ], flags: hot + [plantedFaults]),
    module("Broker/Raft", ["Basics"], flags: hot + [plantedFaults]),
    module("Broker/Journal", ["Basics", "POSIX", "CWarrenJournal"], flags: hot),
    module("Broker/Auth", ["POSIX", "CWarrenDigest"], linked: [.linkedLibrary("md", .when(platforms: [.linux]))]),
]

/// The vocabulary that the groups above share.
let model: [Target] = [
    module(
        "Model/MessagesModel", ["AMQP", "Basics", "Files", "ManagementModel", "Pattern", "Topology", "CWarrenZlib"]),
    module("Model/DrillModel", ["ManagementModel"]),
    module("Model/Topology", ["Basics", "ManagementModel"], flags: small + hot),
    module("Model/ManagementModel", ["Basics", "Pattern"], flags: hot),
    module("Model/AMQP", ["Basics"], flags: hot),
]

let support: [Target] = [
    module("Support/Pattern", ["CWarrenPCRE2"]),
    module("Support/Basics", [], flags: hot),
    module("Support/Files", ["Basics"], flags: hot),
    module("Support/POSIX", []),
    // CRC-32C by the processor's instruction, which Swift has no way to ask for.
    .target(name: "CWarrenJournal", path: "Sources/Support/CWarrenJournal", cSettings: hotC),
    systemLibrary("CWarrenNcurses", pkgConfig: "ncursesw", apt: "libncurses-dev", dnf: "ncurses-devel"),
    systemLibrary("CWarrenMalloc", pkgConfig: nil, apt: "libc6-dev", dnf: "glibc-devel"),
    // Recordings are gzip files, which zlib can write in pieces and read up to a cut. Bodies may be packed too.
    systemLibrary("CWarrenZlib", pkgConfig: "zlib", apt: "zlib1g-dev", dnf: "zlib-devel"),
    // The hash functions of passwords, from the system: a package would add a quarter to the build.
    systemLibrary("CWarrenDigest", pkgConfig: "libmd", apt: "libmd-dev", dnf: "libmd-devel"),
    // Regular expressions by PCRE2, the library that RabbitMQ reads them with.
    systemLibrary("CWarrenPCRE2", pkgConfig: "libpcre2-8", apt: "libpcre2-dev", dnf: "pcre2-devel"),
]

// MARK: Tests and tools

let testSupport = Target.target(
    name: "WarrenTestSupport", path: "Tests/Support/TestSupport", exclude: ["scripts"], swiftSettings: settings)

let tests: [Target] = [
    test(
        "Console/ConsoleTests",
        [
            "AMQP", "AdminPanels", "Audit", "Basics", "Changes", "ClientPanels", "Cluster", "ClusterPanels", "Config",
            "ConsoleApp", "ConsoleKit", "Diagnosis", "DrillModel", "Files", "ManagementModel", "MessagesModel",
            "Monitor", "OverviewPanels", "PanelKit", "Pattern", "QueuePanels", "Recording", "Reports", "Terminal",
            "TestSupport", "Topology",
        ], exclude: ["Goldens"]),
    test("Console/TerminalTests", ["POSIX", "Terminal"]),
    test(
        "Insight/AuditTests",
        [
            "AMQP", "AMQPClient", "AMQPServer", "Audit", "Changes", "DrillModel", "Engine", "LocalCluster",
            "ManagementClient",
            "ManagementModel", "TestSupport",
        ]),
    test(
        "Insight/ChangesTests",
        [
            "AMQP", "AMQPClient", "AMQPServer", "Changes", "Engine", "ManagementModel", "MessagesModel", "Monitor",
            "TestSupport", "Topology",
        ]),
    test("Insight/DiagnosisTests", ["Basics", "Diagnosis", "ManagementModel", "Recording"], exclude: ["Recordings"]),
    test(
        "Insight/MonitorTests",
        [
            "Audit", "Basics", "Cluster", "ConsoleApp", "ConsoleKit", "Diagnosis", "DrillModel", "ManagementClient",
            "ManagementModel", "Monitor", "Proxy", "Recording", "Reports", "Terminal", "TestSupport", "Topology",
        ], exclude: ["Answers"]),
    test(
        "Lab/DrillsTests",
        [
            "AMQP", "AMQPClient", "AMQPServer", "DrillModel", "Drills", "Engine", "Load", "LocalCluster",
            "ManagementModel", "TestSupport",
        ]),
    test(
        "Client/AMQPClientTests",
        ["AMQP", "AMQPClient", "AMQPServer", "Proxy", "NIOCore", "NIOEmbedded", "NIOPosix", "NIOSSL"],
        exclude: ["Certificates"]),
    test("Client/BrokerLogTests", ["Basics", "BrokerLog", "Diagnosis"]),
    test("Client/ConfigTests", ["Config", "Files", "POSIX", "Proxy"]),
    test(
        "Client/ManagementClientTests",
        [
            "AMQP", "ManagementClient", "ManagementModel", "MessagesModel", "Proxy", "TestSupport", "NIOCore",
            "NIOHTTP1", "NIOPosix", "NIOSSL",
        ]),
    test(
        "Client/MessagesTests",
        [
            "AMQP", "AMQPClient", "AMQPServer", "Auth", "Basics", "Engine", "ManagementModel", "Messages",
            "MessagesModel",
            "TestSupport", "Topology", "NIOCore", "NIOPosix",
        ]),
    test("Client/ProxyTests", ["Proxy"]),
    test(
        "Client/RemoteTests",
        [
            "ClientTLS", "Config", "ManagementClient", "ManagementModel", "Proxy", "Remote", "TestSupport", "NIOCore",
            "NIOPosix", "NIOSSL",
        ]),
    test(
        "Broker/AMQPServerTests",
        [
            "AMQP", "AMQPClient", "AMQPServer", "Engine", "Journal", "LocalCluster", "ManagementModel", "POSIX",
            "TestSupport",
        ]),
    test("Broker/AuthTests", ["Auth"]),
    test("Broker/BrokerTests", ["Broker", "TestSupport"]),
    test(
        "Broker/EngineTests",
        ["AMQP", "Auth", "Basics", "Engine", "Journal", "ManagementModel", "Pattern", "Raft", "TestSupport"]),
    test("Broker/JournalTests", ["Basics", "Journal", "POSIX", "CWarrenJournal"]),
    test(
        "Broker/ManagementServerTests",
        [
            "AMQP", "AMQPClient", "AMQPServer", "Auth", "Engine", "Files", "LocalCluster", "ManagementClient",
            "ManagementModel", "ManagementServer", "TestSupport", "HTTPTypes", "Hummingbird", "HummingbirdCore",
            "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix",
        ]),
    test("Broker/RaftTests", ["Basics", "Raft", "TestSupport"], exclude: ["Transcripts"]),
    test("Broker/ServerTLSTests", ["ServerTLS", "TestSupport", "NIOCore", "NIOEmbedded", "SwiftASN1"]),
    test("Broker/SimulationTests", ["AMQP", "Basics", "Engine", "Journal", "ManagementModel", "Raft", "TestSupport"]),
    test("Model/AMQPTests", ["AMQP", "Basics", "POSIX"]),
    test("Model/ManagementModelTests", ["Basics", "ManagementModel", "TestSupport"]),
    test("Model/TopologyTests", ["Basics", "ManagementModel", "Topology"]),
    test("Support/PatternTests", ["Pattern"]),
    test("Support/TidyTests", ["TestSupport", "CWarrenTestWidth"]),
    test(
        "EndToEnd/ConsoleEndToEndTests",
        [
            "AMQP", "AMQPClient", "AdminPanels", "Basics", "Changes", "ClientPanels", "Cluster", "ClusterPanels",
            "ConsoleApp", "ConsoleKit", "Diagnosis", "DrillModel", "ManagementClient", "ManagementModel", "Messages",
            "MessagesModel", "Monitor", "OverviewPanels", "PanelKit", "QueuePanels", "Recording", "Terminal",
            "TestSupport", "Topology",
        ]),
    // How many tests run at a time. All tests are linked into one program, so only one of them depends on it.
    .target(name: "CWarrenTestWidth", path: "Tests/Support/CWarrenTestWidth", publicHeadersPath: "."),
]

let benchmarks: [Target] = [
    // The engine's workloads: `EngineBenchmarks` measures their time, and `Instructions` counts their instructions.
    .target(
        name: "Workloads", dependencies: dependencies(["AMQP", "Engine", "Journal"]),
        path: "Tests/Tools/Benchmarks/Workloads"),
    .executableTarget(name: "Instructions", dependencies: ["Workloads"], path: "Tests/Tools/Benchmarks/Instructions"),
    benchmark("EngineBenchmarks", ["Workloads"]),
    benchmark("PanelBenchmarks", dependencies(["ConsoleApp", "ManagementModel", "Monitor", "PanelKit", "Terminal"])),
]

/// It runs the worlds of the tests, and needs the flags of `Tests/Tools/simulate`.
let simulator: [Target] = [
    .executableTarget(name: "simulate", dependencies: ["BrokerWorlds", "RaftWorld"], path: "Tests/Tools/Simulator"),
    .target(
        name: "BrokerWorlds",
        dependencies: dependencies(["AMQP", "Basics", "Engine", "Journal", "ManagementModel", "Raft", "TestSupport"]),
        path: "Tests/Broker/SimulationTests", exclude: ["SimulationTests.swift"]),
    .target(
        name: "RaftWorld", dependencies: dependencies(["Basics", "Raft", "TestSupport"]),
        path: "Tests/Broker/RaftTests/Simulation"),
]

/// `WARREN_TOOL=benchmarks` or `simulator` builds that tool instead of the tests. They are not always part of the package, because:
/// - `Tests/run` builds every target, so it would also download and compile the benchmark library with its dependencies.
/// - The simulator compiles the files of two test targets, and SwiftPM allows a file in only one target.
/// A trait cannot leave out a target. `Tests/run long` builds both tools.
let tool = Context.environment["WARREN_TOOL"]

let testsOrTool =
    switch tool {
    case "benchmarks": benchmarks
    case "simulator": simulator
    default: tests
    }

let package = Package(
    name: "warren",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "warren", targets: ["warren"]),
        .library(name: "WarrenBroker", targets: ["WarrenBroker"]),
    ],
    dependencies: [
        // The command line of `warren`: parsing, help, completion scripts.
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        // Heap and ordered containers the standard library lacks.
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        // Event loops and sockets, for servers and clients.
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        // AMQP and HTTP over TLS, which brokers in production ask for. Behind a proxy, `HTTPTransport` checks the
        // broker's name through details of this package and the next, so a new minor version needs a run of the tests.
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
        // The log of the broker's events and of the client's requests.
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        // Themes and configuration are YAML files that people write.
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.0"),
        // Latency percentiles that do not lose the tail.
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
    ],
    targets: [[program], console, insight, lab, client, broker, model, support, [testSupport], testsOrTool]
        .flatMap { $0 },
    swiftLanguageModes: [.v6]
)

// SwiftPM 6.3 compiles a module again only after a change in a module that it names. One that it imports through those can change the
// layout of a type too, so each target names all of them. `ImportTests` checks that a target imports only what it lists above.
for target in package.targets { target.dependencies = withIndirectDependencies(of: target) }

if tool == "benchmarks" {
    // Runs each benchmark many times and prints percentiles. Its default trait, a counter of allocations, needs jemalloc.
    package.dependencies.append(.package(url: "https://github.com/ordo-one/benchmark", from: "1.38.1", traits: []))
}

// MARK: Helpers

/// The module of a folder in `Sources`. Its name begins with "Warren", so that it collides with none of another package.
@MainActor func module(
    _ path: String, _ imports: [String], flags: [SwiftSetting] = [], resources: [Resource]? = nil,
    linked: [LinkerSetting]? = nil
) -> Target {
    .target(
        name: "Warren" + path.split(separator: "/").suffix(1).joined(), dependencies: dependencies(imports),
        path: "Sources/" + path,
        resources: resources, swiftSettings: settings + flags, linkerSettings: linked)
}

func systemLibrary(_ name: String, pkgConfig: String?, apt: String, dnf: String) -> Target {
    .systemLibrary(
        name: name, path: "Sources/Support/" + name, pkgConfig: pkgConfig, providers: [.apt([apt]), .yum([dnf])])
}

@MainActor func test(_ path: String, _ imports: [String], exclude: [String] = []) -> Target {
    .testTarget(
        name: String(path.split(separator: "/")[1]), dependencies: dependencies(imports), path: "Tests/" + path,
        exclude: exclude,
        // SwiftPM always indexes tests, and by default also the system modules that they import.
        swiftSettings: settings + (isQuickBuild ? [.unsafeFlags(["-index-ignore-system-modules"])] : []))
}

func benchmark(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies + [.product(name: "Benchmark", package: "benchmark")],
        path: "Tests/Tools/Benchmarks/" + name, plugins: [.plugin(name: "BenchmarkPlugin", package: "benchmark")])
}

@MainActor func withIndirectDependencies(of target: Target) -> [Target.Dependency] {
    var all: [Target.Dependency] = []
    var seenNames: Set<String> = []
    var pending = target.dependencies
    while !pending.isEmpty {
        let dependency = pending.removeFirst()
        guard seenNames.insert(dependency.name).inserted else { continue }
        all.append(dependency)
        pending += package.targets.first { $0.name == dependency.name }?.dependencies ?? []
    }
    return all
}

extension Target.Dependency {
    var name: String {
        switch self {
        case .targetItem(let name, _), .byNameItem(let name, _), .productItem(let name, _, _, _): name
        @unknown default: "\(self)"
        }
    }
}

/// Each name is a module of Warren without its prefix, a C library, or a product of another package.
func dependencies(_ names: [String]) -> [Target.Dependency] {
    let products = [
        "swift-argument-parser": ["ArgumentParser"], "swift-collections": ["DequeModule", "HeapModule"],
        "swift-nio": ["NIOConcurrencyHelpers", "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix", "NIOTLS"],
        "swift-nio-ssl": ["NIOSSL"], "async-http-client": ["AsyncHTTPClient"],
        "swift-nio-extras": ["NIOHTTPCompression", "NIOHTTPTypes", "NIOHTTPTypesHTTP1", "NIOSOCKS"],
        "hummingbird": ["Hummingbird", "HummingbirdCore"], "swift-http-types": ["HTTPTypes"],
        "swift-subprocess": ["Subprocess"], "swift-system": ["SystemPackage"], "swift-asn1": ["SwiftASN1"],
        "swift-log": ["Logging"], "Yams": ["Yams"], "hdrhistogram-swift": ["Histogram"],
    ]
    return names.map { name in
        products.first { $0.value.contains(name) }.map { .product(name: name, package: $0.key) }
            ?? .target(name: name.hasPrefix("CWarren") ? name : "Warren" + name)
    }
}
