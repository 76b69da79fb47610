import WarrenBasics
import WarrenManagementModel

/// A difference between two complete readings of a broker, such as a deleted queue. The broker does not say who made it.
package struct ObservedChange: Hashable, Sendable, Codable {
    enum Kind: String, Sendable, Codable { case broker, vhost, queue, exchange, binding, policy, consumers, backlog }

    /// Counts the changes of one diagnosis, from 1.
    package internal(set) var number = 0
    let kind: Kind
    /// The name and the vhost of what has changed.
    package let name: String
    package let vhost: String
    /// What has happened, without the name: "queue deleted with about 12 messages".
    package let text: String
    /// Whether something is gone.
    package let isRemoval: Bool
    /// When it was first seen.
    package internal(set) var seenAt: Seconds
    /// When the earlier state was last seen.
    var notBefore: Seconds
    /// The objects that it may affect. Files do not have them.
    var objects: Set<BrokerObject> = []

    /// The vhost that it happened in; nil for a change of the broker, or of a vhost itself.
    package var enclosingVhost: String? { [.broker, .vhost].contains(kind) ? nil : vhost }

    /// What it has in common with changes of its kind, such as "Queue deleted"; nil if it is too ordinary for a summary.
    package var headline: String? {
        switch kind {
        case .broker: "Another cluster answers"
        case .policy: isRemoval ? "Policy deleted" : "Policy set"
        case .vhost, .queue, .exchange, .binding: isRemoval ? "\(kind.rawValue.capitalizedFirst) deleted" : nil
        case .backlog: isRemoval ? "Backlog vanished" : nil
        case .consumers: nil
        }
    }

    /// Whether something that was declared has changed, and not only what clients do with it.
    package var isOfDefinition: Bool { kind != .consumers && kind != .backlog }

    /// Whether only an earlier run has seen the earlier state, so that it has changed at any time since.
    package var wasUnwatched: Bool { notBefore < 0 }

    private enum CodingKeys: CodingKey { case number, kind, name, vhost, text, isRemoval, seenAt, notBefore }
}

extension Problem {
    private static let maxCitedChanges = 5

    /// Adds the changes that came shortly before this problem and concern its objects. The evidence for a loss is a rate
    /// that may have been harmless until such a change, so the problem is then dated from the change.
    mutating func cite(_ changes: [ObservedChange], _ facts: Facts) {
        guard severity > .info, !changes.isEmpty else { return }
        defer { if precedingChanges.contains(where: { $0.seenAt == begin }) { chart?.clearLosses(before: begin) } }
        let related = objects + objects.flatMap { facts.deadLetterPath(of: $0) }
        let earliest = max(begin, foundAt - facts.periods.history) - facts.periods.long
        let lastCited = precedingChanges.map(\.number).max() ?? 0
        let news = changes.filter { change in
            let latestTime = change.wasUnwatched ? change.notBefore : change.seenAt
            return change.number > lastCited && latestTime >= earliest && change.notBefore < foundAt
                && related.contains(where: change.objects.contains)
        }
        guard !news.isEmpty else { return }
        precedingChanges = (precedingChanges + news).sorted { $0.seenAt < $1.seenAt }.suffix(Self.maxCitedChanges)
        let causes = precedingChanges.filter { $0.mayCauseLoss && foundAt - $0.seenAt < facts.periods.long }
        guard kind.losesMessages, let cause = causes.last, begin < cause.seenAt else { return }
        begin = cause.seenAt
        isBeginKnown = true
    }
}

extension ObservedChange {
    fileprivate var mayCauseLoss: Bool {
        // Its time is unknown, so no loss can be dated from it.
        guard !wasUnwatched else { return false }
        return switch kind {
        case .policy: true
        case .queue, .exchange, .binding: isRemoval
        case .broker, .vhost, .consumers, .backlog: false
        }
    }
}

extension Facts {
    /// Where a queue sends its dead letters: an exchange or, through the default exchange, a queue.
    fileprivate func deadLetterPath(of object: BrokerObject) -> [BrokerObject] {
        guard object.type == .queue, let rules = queue(object.id)?.rules, let exchange = rules.deadLetterExchange else {
            return []
        }
        guard exchange.isEmpty else { return [BrokerObject(.exchange, exchange, in: object.vhost)] }
        return rules.deadLetterKey.map { [BrokerObject(.queue, $0, in: object.vhost)] } ?? []
    }
}
