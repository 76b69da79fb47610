internal import Foundation
public import Testing

/// How much a run tests, by the variable `WARREN_TESTS`. Each run includes the ones before it.
public enum TestRun: String, Sendable {
    /// A plain `swift test`, which needs nothing but the build.
    case quick
    /// `Tests/run all`.
    case integration
    /// `Tests/run long`.
    case long

    /// The run of this process.
    public static let current: TestRun = {
        let name = ProcessInfo.processInfo.environment["WARREN_TESTS"] ?? "quick"
        guard let run = TestRun(rawValue: name) else { fatalError("WARREN_TESTS must be quick, integration or long") }
        return run
    }()

    /// A size or a number of rounds that is larger in the long run.
    public static func size<Size>(_ usual: Size, long: Size) -> Size { current == .long ? long : usual }

    /// The seeds of a random test, from 1. The variable `PREFIX_SEEDS=N` runs N of them, and `PREFIX_SEED=S` replays one.
    public static func seeds(_ prefix: String, _ usual: UInt64, long: UInt64) -> [UInt64] {
        func number(_ name: String) -> UInt64? { ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) } }
        if let seed = number(prefix + "_SEED") { return [seed] }
        return Array(1...max(number(prefix + "_SEEDS") ?? size(usual, long: long), 1))
    }
}

extension Trait where Self == ConditionTrait {
    /// For a test that needs other programs, the machine for itself, or several seconds.
    public static var integration: Self {
        .enabled(if: TestRun.current != .quick, "an integration test: Tests/run all, or WARREN_TESTS=integration")
    }

    /// For a test whose subject is a large size.
    public static var long: Self {
        .enabled(if: TestRun.current == .long, "computes for long: Tests/run long, or WARREN_TESTS=long")
    }
}
