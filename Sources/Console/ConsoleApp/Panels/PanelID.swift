import WarrenMonitor
import WarrenTerminal

/// Names a panel, and leads to its type.
package struct PanelID: Hashable, Sendable, CustomStringConvertible {
    /// Every panel, in the order of the tabs. One that a replay can show is also named in `isRecorded`.
    package static let all: [PanelID] = [
        .overview, .queues, .exchanges, .connections, .channels, .nodes, .failover, .policies, .consumers,
        .users, .permissions, .vhosts, .parameters, .definitions, .contexts, .streams, .messages, .shovels,
        .federationLinks, .featureFlags, .deprecatedFeatures, .diagnosis, .audit, .drills, .events,
    ]

    static let inBackground = all.compactMap { $0.type as? any BackgroundPanel.Type }

    let type: any Panel.Type

    init(_ type: any Panel.Type) { self.type = type }

    /// The word for it in commands, key files and snapshots.
    package var name: String { type.title.name }
    /// The name, for reports of tests and the help of the command line.
    package var description: String { name }
    var key: Key? { type.title.key }
    /// Nil for a panel that is no list.
    var list: (any ListPanel.Type)? { type as? any ListPanel.Type }
    var listing: Listing? { list?.listing }
    /// The line that is selected first in each part of a detail.
    var paneStarts: [Int] { list?.paneStarts ?? [0] }

    /// What the monitor polls while the panel is open. The header and other panels show the first three too.
    var resources: Set<Resource> { type.polls.union([.overview, .nodes, .queues]) }

    /// What one of its rows is; nil if it is no list.
    var noun: String? { listing?.noun }

    /// What its rows are, in a sentence: by default its name without hyphens.
    var plural: String { listing?.plural ?? name.replacing("-", with: " ") }

    /// A number of its objects: "1 queue", "3 of 9 queues".
    func count(_ count: Int, of total: Int) -> String {
        let things = (total == 1 ? noun : nil) ?? plural
        return count == total
            ? "\(Figures.exact(count)) \(things)" : "\(Figures.exact(count)) of \(Figures.exact(total)) \(things)"
    }

    /// Whether both name the same type.
    package static func == (left: PanelID, right: PanelID) -> Bool { left.type == right.type }

    /// Feeds the identity of the type to a hasher.
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(type)) }
}
