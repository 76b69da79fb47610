import WarrenAMQP
import WarrenBasics
import WarrenMessagesModel

/// A property of a message that the list can show as a column.
enum MessageColumn: Hashable, Sendable {
    case task, reason, origin, key, application, size
    /// A field of a JSON body, by its ``BodyField/name``, and the shorter path that heads its column.
    case body(name: String, path: String)

    var heading: String {
        switch self {
        case .task: "TASK"
        case .reason: "WHY"
        case .origin: "FROM"
        case .key: "KEY"
        case .application: "APP"
        case .size: "SIZE"
        case .body(_, let path): path
        }
    }

    var isOfBody: Bool { if case .body = self { true } else { false } }

    /// The message's value; empty if it has none.
    func text(of entry: MessageLog.Entry) -> String {
        switch self {
        case .task: entry.task ?? ""
        case .reason: entry.failure?.reason ?? ""
        case .origin: entry.failure?.originName ?? ""
        case .key: String(decoding: entry.failure?.keys.first ?? entry.message.key, as: UTF8.self)
        case .application: entry.message.properties.appID ?? ""
        case .size: Figures.bytes(entry.message.size)
        case .body(let name, _): entry.bodyFields.first { $0.name == name }?.text ?? ""
        }
    }

    /// A value as a part of a sentence, such as "from orders".
    fileprivate func phrase(_ text: String) -> String {
        switch self {
        case .reason, .size: text
        case .task: "task \(text)"
        case .origin: "from \(text)"
        case .key: "key \(text)"
        case .application: "app \(text)"
        case .body(_, let path): "\(path) \(text)"
        }
    }
}

/// What the messages of a list share, and in what they differ. The former is said once, so that the columns are free
/// for the latter.
struct MessageComparison: Sendable {
    /// The columns whose values differ, the most telling first.
    private(set) var columns: [MessageColumn] = []
    /// The values that all messages have, such as "rejected" and "from orders".
    private var sharedPhrases: [String] = []
    /// The earliest and the latest ``ReadMessage/since``; nil unless every message has such a time.
    private var times: ClosedRange<Int>?

    /// The fields of the body are taken from this many messages at the start of the list.
    private static let sampleSize = 100
    /// Ages count as the same if they differ by at most this share of the lowest.
    private static let ageTolerance = 0.1

    /// A single message shares nothing.
    init(_ entries: [MessageLog.Entry]) {
        guard let first = entries.first else { return }
        let isSingle = entries.count == 1
        for column in [.task, .reason, .origin, .key] + Self.bodyColumns(of: entries) + [.application, .size] {
            let text = column.text(of: first)
            let isShared = entries.allSatisfy { column.text(of: $0) == text }
            if isShared, text.isEmpty { continue }
            if isShared, !isSingle { sharedPhrases.append(column.phrase(text)) } else { columns.append(column) }
        }
        let knownTimes = entries.compactMap(\.since)
        if !isSingle, knownTimes.count == entries.count, let earliest = knownTimes.min(), let latest = knownTimes.max()
        {
            times = earliest...latest
        }
    }

    /// The fields that at least half of the bodies have, in the order in which they first occur.
    private static func bodyColumns(of entries: [MessageLog.Entry]) -> [MessageColumn] {
        let sample = entries.prefix(sampleSize)
        let columns = sample.flatMap(\.bodyFields).map { MessageColumn.body(name: $0.name, path: String($0.path)) }
        let counts = Dictionary(columns.map { ($0, 1) }, uniquingKeysWith: +)
        return columns.uniqued().filter { 2 * counts[$0, default: 0] >= sample.count }
    }

    /// Whether the ``sentence(at:)`` needs room. It does not depend on the time, so that the rows do not move.
    var hasSentence: Bool { !sharedPhrases.isEmpty }

    /// "15m" or "15m to 16m" if the sentence gives the age of all messages; nil if each needs its own. `now` is in
    /// seconds since 1970.
    func sharedAge(at now: Int) -> String? {
        guard hasSentence, let times else { return nil }
        let lowestAge = now - times.upperBound
        let highestAge = now - times.lowerBound
        guard Double(highestAge - lowestAge) <= Double(lowestAge) * Self.ageTolerance else { return nil }
        return [lowestAge, highestAge].map { Figures.age(.seconds($0)) }.uniqued().joined(separator: " to ")
    }

    /// Such as "All: 15m old, rejected, from orders". The age is left out if `now` is nil.
    func sentence(at now: Int?) -> String {
        let age = now.flatMap(sharedAge).map { ["\($0) old"] } ?? []
        return "All: " + (age + sharedPhrases).joined(separator: ", ")
    }
}
