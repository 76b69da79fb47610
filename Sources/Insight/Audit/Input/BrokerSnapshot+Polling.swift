import WarrenManagementModel

extension BrokerSnapshot {
    /// Finds the queues from which messages were taken with `basic.get` and automatic acks. Only a list with statistics
    /// shows that, which is costly. It is therefore read only for the vhosts that count such gets, and for a large vhost
    /// only while a connected client makes them.
    mutating func readAutoAckGets(_ reader: BrokerReader, _ overview: Overview) async throws(EndpointError) {
        let pollingChannels = channels.filter { $0.messageStats?.getNoAck?.value ?? 0 > 0 }
        var polledVhosts = Set(pollingChannels.compactMap(\.vhost?.exact))
        if overview.messageStats.getNoAck?.value ?? 0 > 0 {
            let queuesByVhost = Dictionary(grouping: queues, by: \.vhost.exact)
            for vhost in try await reader.vhosts() where vhost.messageStats?.getNoAck?.value ?? 0 > 0 {
                let queueCount = queuesByVhost[vhost.name.exact]?.count ?? 0
                if (1...EndpointCapabilities.largestPage).contains(queueCount) { polledVhosts.insert(vhost.name.exact) }
            }
        }
        for vhost in polledVhosts.sorted() {
            let listed = try await readUnlessRefused("Polling clients") { () throws(EndpointError) in
                try await reader.queues(in: vhost.wrappedValue, with: .statistics)
            }
            for queue in listed ?? [] {
                if let gets = queue.messageStats?.getNoAck, gets.value > 0 { autoAckGets[queue.id] = gets }
            }
        }
    }
}
