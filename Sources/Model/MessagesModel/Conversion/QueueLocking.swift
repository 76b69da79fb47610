package import WarrenManagementModel

/// A message mover that can also take a lock, so that only one process at a time converts a queue.
package protocol QueueLocking: PermissionChecking {
    /// Takes the lock by declaring an exclusive queue, which the broker deletes when this process ends.
    /// - Throws: ``EndpointError/notBegun(_:reason:)`` if another process holds the lock.
    func lock(_ id: QueueID, at endpoint: any Inspecting) async throws(EndpointError) -> any QueueLock
}

/// The connection that holds a lock.
package protocol QueueLock: Sendable {
    /// The current counts of a queue in the lock's vhost. The management API's counts would be several seconds old.
    func count(_ queue: String) async throws(EndpointError) -> (ready: Int, consumers: Int)
    /// Starts a consumer on a queue in the lock's vhost that is about to be deleted.
    func intercept(_ queue: String) async throws(EndpointError) -> any Interception
    func release() async
}

/// A consumer that receives the messages which reach a queue just before its deletion. It acknowledges none.
package protocol Interception: Sendable {
    /// Waits briefly for the broker to cancel the consumer of the deleted queue. Call it before the queue is declared
    /// again, because RabbitMQ 3.10 would otherwise attach the consumer to the new queue.
    func waitForCancellation() async
    /// Ends the consumer, and returns what it has received. If the queue still exists, it gets these messages back.
    /// `isComplete` is false if further messages may have been on their way.
    func end() async -> (messages: [ReadMessage], isComplete: Bool)
}
