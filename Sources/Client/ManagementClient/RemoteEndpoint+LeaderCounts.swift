import Foundation
import Synchronization
import WarrenManagementModel

/// Asked for the counts of one quorum queue, every node but its leader reports 0
/// (docs/findings/follower-counts-no-messages.sh). The list of queues asks the leader.
extension RemoteEndpoint {
    /// True for a quorum queue, unless the overview shows that the cluster has no other node.
    func mayBeLedElsewhere(_ queue: QueueInfo) -> Bool {
        guard queue.type == .quorum else { return false }
        let listeners = recent.withLock { $0.overview?.listeners } ?? []
        return listeners.isEmpty || listeners.contains { $0.node != queue.node }
    }

    /// The queue as the list has it; nil while it has no leader.
    func countsOfLeader(of id: QueueID) async throws(EndpointError) -> QueueInfo? {
        // RabbitMQ compares bytes.
        let bytes = id.name.utf8.map { String(format: #"\x%02x"#, $0) }
        let request = QueuePageRequest(
            nameFilter: "^\(bytes.joined())$", usesRegex: true, vhost: id.vhost, withStatistics: false)
        do throws(EndpointError) {
            let page: Page<QueueInfo> = try await get(request.path, Self.listTitle(request), tag: "management")
            return page.items.first { $0.id == id }
        } catch .server(500, _) {
            return nil
        }
    }
}

extension QueueInfo {
    /// Nil makes the counts unknown.
    mutating func setCounts(from counted: QueueInfo?) {
        self.messages = counted?.messages
        self.messagesReady = counted?.messagesReady
        self.messagesUnacknowledged = counted?.messagesUnacknowledged
    }
}
