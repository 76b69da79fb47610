import WarrenManagementModel

/// The short-lived connections of one user, found by comparing successive readings ("looks") of the user's connections.
struct Turnover: Sendable {
    /// A connection that was opened and closed while it was watched.
    struct Visit: Sendable {
        let connection: String
        let vhost: String?
        let seenAt: Seconds
    }

    /// A connection that stays open longer than this is not short-lived.
    private static let maxStay: Seconds = 20
    private static let maxVisits = 200

    /// The times of the last looks.
    private(set) var looks: [Seconds] = []
    private(set) var visits: [Visit] = []
    /// The name that the client of a short-lived connection gave, if the broker has ever listed one.
    private(set) var clientName: String?
    /// The connections seen at the last look. `seenAt` is nil for those that were already open at the first look.
    private var open: [String: (vhost: String?, seenAt: Seconds?)] = [:]
    private var names: [String: String] = [:]

    var lookedAt: Seconds { looks.last ?? -.infinity }

    /// Whether the last look found a connection that the one before had not.
    var hasNewcomer: Bool { open.values.contains { $0.seenAt == lookedAt } }

    mutating func record(_ connections: [ConnectionInfo], at now: Seconds) {
        let previouslyOpen = open
        let isFirstLook = now - lookedAt > Timeline<Int>.maxGap
        let firstSeenAt: Seconds? = isFirstLook ? nil : now
        open = Dictionary(connections.map { ($0.name, previouslyOpen[$0.name] ?? ($0.vhost, firstSeenAt)) }) { $1 }
        for (name, closedConnection) in previouslyOpen where open[name] == nil {
            guard let seenAt = closedConnection.seenAt, lookedAt - seenAt < Self.maxStay else { continue }
            visits.append(Visit(connection: name, vhost: closedConnection.vhost, seenAt: seenAt))
            clientName = names[name] ?? clientName
        }
        learnNames(connections)
        names = names.filter { open[$0.key] != nil }
        visits = visits.suffix(Self.maxVisits)
        looks = looks.suffix(Self.maxVisits) + [now]
    }

    mutating func learnNames(_ connections: [ConnectionInfo]) {
        for connection in connections {
            guard let name = connection.client.given else { continue }
            if open[connection.name]?.seenAt != nil { names[connection.name] = name }
            if visits.last?.connection == connection.name { clientName = name }
        }
    }
}
