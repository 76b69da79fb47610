package import WarrenBasics
import WarrenManagementModel

extension Figures {
    /// A rate with its unit; "–" if it is not provided.
    package static func perSecond(_ value: Double?) -> String { rate(value) + (value == nil ? "" : "/s") }

    /// Formats how many items are shown: "6 of 7", or just "7" if all of them are.
    package static func part(_ shown: Int, of total: Int) -> String {
        shown >= total ? total.grouped : "\(shown.grouped) of \(total.grouped)"
    }

    /// Formats a number of messages, such as "1 message" or "28,412 messages".
    package static func messages(_ count: Int) -> String { count.counting("message") }
}
