import WarrenBasics
import WarrenManagementModel

/// An MQTT client ID has a new connection every few seconds. A broker closes a client's connection
/// when another client connects with the same ID (MQTT 3.1.1, section 3.1.4), so two such clients take turns for ever.
struct ClientIDClash: ProblemRule {
    static let kind = Problem.Kind.clientIDClash
    static let layer = Layer.symptom(.repeating)
    static let needs = [Source.connections]
    static let explains: Set<Problem.Kind> = [.connectionChurn]

    /// The fewest connections within ``period`` that indicate a clash. A device on a poor network also reconnects, but
    /// less often.
    private static let minConnections = 4
    /// The time within which ``minConnections`` connections must have been opened.
    private static let period: Seconds = 180
    /// A clash also requires this many connections that each followed the previous one within half a minute.
    private static let minQuickConnections = 2

    let clientIDs: [String]

    /// Returns one detection for each user and vhost, which lists all of that user's devices that keep reconnecting.
    static func find(in facts: Facts) -> [Detection] {
        let clashingDevices = facts.observed.clients.devices.values.filter { info, connectedAt in
            isClashing(info, connectedAt: connectedAt, facts)
        }
        return Dictionary(grouping: clashingDevices) { [$0.info.vhost, $0.info.user] }.values.map { devices in
            let clients = devices.map { Client($0.info) }.sorted { $0.name < $1.name }
            // A device has been reconnecting for as long as the time of its latest connection has kept rising.
            let reconnectingFor = devices.map { $0.connectedAt.risingFor(gap: facts.patience) }
            return Self(clientIDs: clients.map(\.name)).detection(
                .warning, BrokerObject(.user, clients[0].user ?? ""),
                with: clients.map(\.object) + [BrokerObject(.vhost, clients[0].vhost)],
                lasted: reconnectingFor.max() ?? 0)
        }
    }

    /// Whether a device keeps reconnecting, or is already reported and has reconnected lately.
    ///
    /// - Parameter connectedAt: When each of the device's connections was opened, in milliseconds since 1970.
    private static func isClashing(_ info: ConnectionInfo, connectedAt: Timeline<Int>, _ facts: Facts) -> Bool {
        let reportedObjects = facts.problem(kind, of: BrokerObject(.user, info.user ?? ""))?.objects ?? []
        let isReported = reportedObjects.contains(Client(info).object)
        let sinceLastReading = facts.now - connectedAt.end
        let sinceLastConnection = sinceLastReading + connectedAt.unchangedFor
        // A device that is already reported stays so through a longer pause than a new report would allow.
        let maxPause = isReported ? facts.periods.trend : facts.patience
        guard sinceLastConnection < maxPause else { return false }
        // Polling misses many of a clashing device's connections, so only some of the gaps seen here need to be short.
        let times = connectedAt.values(from: facts.scaled(period)).map(Seconds.init(milliseconds:))
        let quickReconnections = zip(times, times.dropFirst()).count { $1 - $0 <= facts.periods.recent }
        let keepsReconnecting = times.count >= minConnections && quickReconnections >= minQuickConnections
        return isReported || keepsReconnecting
    }

    /// The MQTT clients that need more readings before this rule can decide, because they connected shortly before the
    /// last reading. After the first few readings, only clients that were seen to reconnect are included.
    static func doubts(in facts: Facts) -> [Doubt] {
        let isFirstLook = facts.observed.readingSpan(of: .connections) < facts.lag
        return facts.observed.clients.devices.values.compactMap { info, connectedAt in
            let wasSeenToReconnect = connectedAt.rows.count > 1
            guard isFirstLook || wasSeenToReconnect, let lastConnectedAt = connectedAt.last else { return nil }
            let wallClockAtTimeZero = facts.wallClock
            let wallClockAtReading = wallClockAtTimeZero + (facts.observed.readAt[.connections] ?? facts.now)
            let ageAtReading = wallClockAtReading - Seconds(milliseconds: lastConnectedAt)
            let isUserReported = facts.isOpen(kind, BrokerObject(.user, info.user ?? ""))
            guard ageAtReading < facts.periods.recent, !isUserReported else { return nil }
            return Doubt(subject: Client(info).object, lists: needs)
        }
    }

    var size: Double { Double(clientIDs.count) }

    var summary: String {
        let verb = clientIDs.count == 1 ? "keeps" : "keep"
        return "\(clientIDs.listed) \(verb) reconnecting: two MQTT clients may share a client ID"
    }

    var figure: String { clientIDs.count.brief("MQTT client ID") }

    var evidence: [String] {
        ["New connections with the same client ID keep arriving, only seconds apart."]
    }
    var outlook: String? {
        "While one of the two clients is connected, the other is offline and misses its messages."
    }

    var remedies: [Remedy] {
        [Remedy("Look for \"duplicate id\" in the broker's log, and give each device a client ID of its own.")]
    }
}
