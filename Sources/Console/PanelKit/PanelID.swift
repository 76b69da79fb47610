import WarrenManagementModel

/// Identifies a panel. The raw value is its name in commands, key files and snapshots. The cases are in tab order.
package enum PanelID: String, CaseIterable, Sendable {
    case overview, queues, exchanges, connections, channels, nodes, failover, policies, consumers
    case users, permissions, vhosts, parameters, definitions, contexts, streams, messages, shovels
    case federationLinks = "federation-links"
    case diagnosis, audit, upgrade, drills, events, timeline

    package var name: String { rawValue }

    /// The plural noun for the panel's rows, such as "queues".
    package var plural: String {
        switch self {
        case .permissions: "users"
        case .definitions: "differences"
        case .diagnosis: "problems"
        case .audit: "results"
        case .upgrade: "items"
        case .timeline: "timeline events"
        default: name.replacing("-", with: " ")
        }
    }

    /// What one of its rows is called; nil if the panel is not a list.
    package var noun: String? {
        switch self {
        case .overview, .failover, .messages: nil
        case .queues: "queue"
        case .exchanges: "exchange"
        case .policies: "policy"
        default: String(plural.dropLast())
        }
    }

    /// Which objects the broker hides from this panel when the user has limited permissions.
    var hides: HiddenObjects {
        switch self {
        case .overview, .connections, .channels, .consumers: .otherUsers
        case .queues, .exchanges, .policies, .streams, .shovels, .federationLinks, .upgrade, .audit:
            .otherVhosts
        default: .nothing
        }
    }

    /// Formats how many of the panel's objects are shown, such as "1 queue" or "3 of 9 queues".
    package func count(_ count: Int, of total: Int) -> String {
        let singular = noun ?? plural
        let things = total == 1 ? singular : plural
        if count == total { return "\(count.grouped) \(things)" }
        return "\(count.grouped) of \(total.grouped) \(things)"
    }
}

/// The objects that a user with few permissions does not see.
enum HiddenObjects { case nothing, otherUsers, otherVhosts }
