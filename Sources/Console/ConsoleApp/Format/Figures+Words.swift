import WarrenManagementModel

extension Figures {
    /// A count with every digit, in groups of three: "28,412".
    static func exact(_ value: Int) -> String { value.grouped }

    /// A number of messages in words: "1 message", "28,412 messages".
    static func messages(_ count: Int) -> String { count == 1 ? "1 message" : "\(exact(count)) messages" }
}
