internal import WarrenManagementModel

/// Tests which messages a mirrored classic queue loses when its leader crashes (RabbitMQ 3, "Classic Queue Mirroring").
struct MirroredDrill {
    /// The run in progress, which provides the broker's nodes and clients and collects the results.
    let bench: DrillRun

    /// The number of messages published before the mirrors are added.
    private static let olderCount = 1000
    /// The number of messages published after the mirrors are added.
    private static let newerCount = 500
    private static let needs: [DrillRun.Precondition] = [.management, .nodes(3), .crashes]

    func run() async throws {
        try await bench.check(
            "A mirror in sync loses nothing.",
            did: "Mirrored a queue with \(Self.olderCount.grouped) messages, waited until the mirrors had them, "
                + "added \(Self.newerCount), and \(bench.crashVerb) the leader.", needs: Self.needs
        ) {
            let (olderLost, newerLost) = try await failOver("synced", ["ha-sync-mode": "automatic"])
            return Outcome(
                holds: olderLost == 0 && newerLost == 0, describeLosses(olderLost, newerLost),
                figures: ["lost": olderLost + newerLost])
        }
        try await bench.check(
            "A mirror that is promoted out of sync loses the messages from before it joined.",
            did: "Did the same with ha-sync-mode manual and ha-promote-on-failure always, RabbitMQ's defaults.",
            needs: Self.needs
        ) {
            let (olderLost, newerLost) = try await failOver(
                "unsynced", ["ha-sync-mode": "manual", "ha-promote-on-failure": "always"])
            return Outcome(
                holds: olderLost == Self.olderCount && newerLost == 0, describeLosses(olderLost, newerLost),
                figures: ["lost": olderLost + newerLost])
        }
    }

    private func describeLosses(_ olderLost: Int, _ newerLost: Int) -> String {
        "The new leader was missing \(olderLost.grouped) of the \(Self.olderCount.grouped) older messages, "
            + "and \(newerLost) of the \(Self.newerCount) newer ones. All had been confirmed."
    }

    /// Fills a queue with the older messages, mirrors it with the policy `settings`, adds the newer messages, and
    /// crashes its leader. Returns how many of the older and of the newer messages were lost.
    private func failOver(_ name: String, _ settings: [String: JSONValue]) async throws -> (older: Int, newer: Int) {
        try await requireMirroring()
        let queue = try await bench.declareQueue(name, on: bench.last)
        let leader = try await bench.home(of: queue, declaredOn: bench.last)
        let client = try await bench.publisher(at: leader)
        try await client.fill(0..<Self.olderCount, to: .queue(queue))
        try await addMirrors(to: queue, settings)
        try await client.fill(Self.olderCount..<Self.olderCount + Self.newerCount, to: .queue(queue))
        try await bench.crash(leader)
        let survivingNumbers = Set(try await bench.drain(queue, at: bench.running[0]))
        try await bench.restartAll()
        let olderFound = survivingNumbers.count { $0 < Self.olderCount }
        let newerFound = survivingNumbers.count - olderFound
        return (Self.olderCount - olderFound, Self.newerCount - newerFound)
    }

    /// Mirrors a queue to all nodes and waits for the mirrors. With automatic sync, it waits until they are in sync.
    private func addMirrors(to queue: String, _ settings: [String: JSONValue]) async throws {
        try await bench.setPolicy(settings.merging(["ha-mode": "all"]) { $1 }, for: queue)
        let mirrorCount = bench.nodes.count - 1
        try await bench.wait(for: "the mirrors") {
            let info = try await bench.describe(queue)
            let readyMirrors = settings["ha-sync-mode"] == "automatic" ? info?.synchronisedMirrors : info?.mirrors
            let readyCount = readyMirrors?.count ?? 0
            // Nil makes `wait` poll again.
            return readyCount >= mirrorCount ? true : nil
        }
    }

    /// Skips the experiment unless the broker has mirrored queues.
    private func requireMirroring() async throws {
        let broker = try await bench.askManagementAPI { endpoint throws(EndpointError) in
            try await endpoint.capabilities()
        }
        guard broker?.has(.mirroredQueues) == true else {
            throw DrillError.skipped("\(broker?.productTitle ?? "this broker") has no mirrored queues")
        }
    }
}
