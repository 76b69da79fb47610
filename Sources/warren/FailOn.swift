import ArgumentParser
import WarrenAudit
import WarrenDiagnosis

/// The values of `--fail-on`: the lowest severity that makes a command exit with 1.
enum FailOn: String, ExpressibleByArgument, CaseIterable {
    case note, warning, critical, never

    static let help = ArgumentHelp("Exit with 1 from this severity on.", valueName: "severity")

    /// This level as the severity of a problem in `warren check`; nil for `never`.
    var problemSeverity: Problem.Severity? {
        switch self {
        case .note: .info
        case .warning: .warning
        case .critical: .critical
        case .never: nil
        }
    }

    /// This level as the severity of a finding in `warren audit`; nil for `never`.
    var findingSeverity: Severity? { Severity(rawValue: rawValue) }
}
