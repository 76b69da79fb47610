import WarrenEngine

/// How this program was compiled.
enum Build {
    /// Whether this is the partly optimised build that `./run` makes.
    static var isQuick: Bool {
        #if QUICK_BUILD
            true
        #else
            false
        #endif
    }

    /// What `--version` prints.
    static let version = "warren \(NodeConfiguration.version)" + (isQuick ? " (quick build)" : "")
}
