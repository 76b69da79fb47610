package import WarrenBasics
import WarrenManagementModel

extension Figures {
    /// A rate with its unit; "–" if it is not provided.
    package static func perSecond(_ value: Double?) -> String { rate(value) + (value == nil ? "" : "/s") }

    /// "7", or "6 of 7".
    package static func part(_ shown: Int, of total: Int) -> String {
        shown >= total ? total.grouped : "\(shown.grouped) of \(total.grouped)"
    }

    /// "1 message", "28,412 messages".
    package static func messages(_ count: Int) -> String { count.counting("message") }
}
