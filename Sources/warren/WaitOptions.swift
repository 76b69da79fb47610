import ArgumentParser
import WarrenBasics

/// The limits on how long messages may wait. They come before those of the context.
struct WaitOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "How long messages may wait in some queues, such as 'payments.*=30s'. Can be repeated.",
            valueName: "queues=time"),
        transform: Self.parseMaxWait)
    var maxWait: [MaxWait] = []

    private static func parseMaxWait(_ text: String) throws -> MaxWait {
        guard let sign = text.lastIndex(of: "="), sign > text.startIndex else {
            throw ValidationError("name the queues and their limit, such as 'payments.*=30s' or '*=5m'")
        }
        guard let limit = MaxWait(pattern: String(text[..<sign]), limit: text[sign...].dropFirst()) else {
            throw ValidationError(MaxWait.expected)
        }
        return limit
    }
}
