@testable import WarrenEngine
@testable import WarrenJournal

/// Crashes of the node, and its recovery from the disk.
extension Simulation {
    /// Everything that was only in memory is gone: connections, transient messages, what was not yet durable.
    func crash() {
        let ending: SurvivingDisk.Ending = random.chance(60) ? .power : .process
        statistics.crashes += 1
        if ending == .power { statistics.powerLosses += 1 }
        trace.say { "-- crash: \(ending)" }
        wentDown()
        for connection in connections { connection.lose() }
        let durable = storage.durableRequest
        ledger.crashed(step: step, durable: durable)
        let live = node.store.journal.segmentSizes.map(\.segment)
        // No reference to the crashed node may remain: it would go on writing to the disk.
        let gone = Crashed(node)
        node.wake = nil
        storage.forgetWhoWaits()
        replaceNode()
        if gone.node != nil { fail("something keeps the crashed node alive") }
        let isTorn = disk.crash(
            ending, storage, live: live, losesSyncedBatch: ending == .power && worldFault == .losesSyncedBatch, &random)
        if isTorn { statistics.tornBatches += 1 }
        recover()
    }

    /// In some worlds, crashes the first starts: before, during or right after their first write.
    func crashFirstStarts() throws(SimulationFailure) {
        while crashes > 0, random.chance(60) {
            if random.chance(80) { node.change(.declareVirtualHost(name: random.pick(Topology.hosts))) { _ in } }
            planTick()
            let last = step + random.between(0, 3)
            try runUntil { step >= last }
            crash()
        }
        // Counted apart: they must not stand in for crashes under load.
        statistics = Statistics(firstStartCrashes: statistics.crashes)
        wentUp()
    }

    /// Often crashes the node after a large commit: otherwise a crash between the slices of a commit would be rare.
    func largeCommitArrived() {
        statistics.largeCommits += 1
        if crashes > 0, random.chance(60) {
            plan(.crash, after: random.nanoseconds(upToMicroseconds: random.pick([tickDelayMicroseconds * 8, 40_000])))
        }
    }

    private struct Crashed {
        weak var node: Node?

        init(_ node: Node) { self.node = node }
    }

    private func recover() {
        do throws(StorageError) {
            let found = try node.recover { visit throws(StorageError) in try disk.read(storage, visit) }
            trace.say { "-- started: \(found.messages) messages in \(found.queues) queues" }
            trace.add(UInt64(found.messages))
            if found.unreadable > 0 { fail("\(found.unreadable) records that make no sense") }
            checkNestedArguments()
        } catch {
            fail("the node does not start after its crash: \(error)")
        }
        planTick()
    }

    /// Declares the transient objects again, then lets the clients return.
    func restore() throws(SimulationFailure) {
        for host in Topology.hosts {
            try visit(host) { client, channel in client.restoreTopology(on: channel) }
        }
        wentUp()
    }
}
