package import WarrenManagementModel

extension QueueInfo {
    /// Whether the queue's messages are taken with `basic.get` alone. It must have its statistics.
    ///
    /// A quorum queue counts each client that holds a message from `basic.get` as a consumer, although no list of
    /// consumers has it (docs/findings/quorum-queue-counts-get-as-consumer.sh).
    package func isOnlyPolled(listedConsumers: Int) -> Bool {
        guard listedConsumers == 0, self.messageStats?.get?.value ?? 0 > 0 else { return false }
        let mostPollers = self.type == .quorum ? self.messagesUnacknowledged ?? 0 : 0
        return self.consumers ?? 0 <= mostPollers
    }
}
