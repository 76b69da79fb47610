/// An endpoint that synchronises the mirrors of classic queues on request (`ha-sync-mode: manual`).
///
/// Both calls return at once, and do nothing for a queue without mirrors. They throw ``EndpointError/notFound(_:)`` if
/// there is no such queue.
package protocol MirrorSynchronising: Sendable {
    /// Begins to copy the queue's messages to the mirrors that lack them. The queue delivers nothing meanwhile.
    func synchroniseMirrors(vhost: String, queue: String) async throws(EndpointError)

    /// Stops the copying. The mirror that was being synchronised rejoins without any messages.
    func cancelSynchronisation(vhost: String, queue: String) async throws(EndpointError)
}
