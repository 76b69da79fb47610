import WarrenManagementModel

/// The short-lived connections of one user, found by comparing successive readings ("looks") of the user's connections.
struct Turnover: Sendable {
    /// A connection that was opened and closed while it was watched.
    struct Visit: Sendable {
        let connection: String
        let vhost: String?
        let seenAt: Seconds
        /// The name that its client gave; nil if the broker has not listed it.
        fileprivate var clientName: String?
    }

    /// A connection that stays open longer than this is not short-lived.
    private static let maxStay: Seconds = 20
    private static let maxVisits = 200
    private static let comparedVisits = 10

    /// The times of the latest readings of the user's connections, oldest first.
    private(set) var looks: [Seconds] = []
    private(set) var visits: [Visit] = []

    /// The connections seen at the last look. `seenAt` is nil for those that were already open at the first look.
    private var open: [String: (vhost: String?, seenAt: Seconds?)] = [:]
    /// The names that clients gave to their open connections, by the broker's name of each connection.
    private var names: [String: String] = [:]

    /// The client that most of the latest short-lived connections belong to. Another client of the same user may happen to
    /// have been seen only once.
    var clientName: String? {
        let latestNames = visits.compactMap(\.clientName).suffix(Self.comparedVisits)
        return latestNames.reversed().max { left, right in
            latestNames.count { $0 == left } < latestNames.count { $0 == right }
        }
    }

    var lookedAt: Seconds { looks.last ?? -.infinity }

    /// Whether the last look found a connection that the previous look had not.
    var hasNewcomer: Bool { open.values.contains { $0.seenAt == lookedAt } }

    /// The connections that have closed again soon, and those that are new at the last look and may do so.
    var shortLivedNames: [String?] {
        guard !visits.isEmpty else { return [] }
        return visits.map(\.connection) + open.filter { $0.value.seenAt == lookedAt }.keys.map { $0 }
    }

    /// Records a look at the user's connections. A connection that has closed since the previous look becomes a
    /// ``Visit`` if it was seen to open and stayed only briefly.
    mutating func record(_ connections: [ConnectionInfo], at now: Seconds) {
        let previouslyOpen = open
        // At the first look, or after a long gap, it is not known when the connections were opened.
        let isAfterGap = now - lookedAt > Timeline<Int>.maxGap
        let firstSeenAt: Seconds? = isAfterGap ? nil : now
        open = [:]
        for connection in connections {
            open[connection.name] = previouslyOpen[connection.name] ?? (connection.vhost, firstSeenAt)
        }
        let previousLookAt = lookedAt
        for (name, closedConnection) in previouslyOpen where open[name] == nil {
            guard let seenAt = closedConnection.seenAt, previousLookAt - seenAt < Self.maxStay else { continue }
            // After a long pause between two looks, it may have stayed for all that time.
            let isProvenShort = now - seenAt < 2 * Self.maxStay
            visits.append(
                Visit(
                    connection: name, vhost: closedConnection.vhost, seenAt: seenAt,
                    clientName: isProvenShort ? names[name] : nil))
        }
        learnNames(connections)
        names = names.filter { open[$0.key] != nil }
        visits = visits.suffix(Self.maxVisits)
        looks = looks.suffix(Self.maxVisits) + [now]
    }

    /// Notes the names that clients gave to connections that were seen to open. If the list still has the connection of
    /// the last visit, that visit gets its name.
    mutating func learnNames(_ connections: [ConnectionInfo]) {
        for connection in connections {
            guard let givenName = connection.client.given else { continue }
            let wasSeenToOpen = open[connection.name]?.seenAt != nil
            if wasSeenToOpen { names[connection.name] = givenName }
            if visits.last?.connection == connection.name { visits[visits.count - 1].clientName = givenName }
        }
    }
}
