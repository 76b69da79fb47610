import Synchronization
import WarrenManagementModel

/// Reads the timeline of one endpoint, whose watch list this console may share with others.
final class TimelineReader: Sendable {
    /// The extra seconds of timeline that each request asks for, so that no gap arises if a busy machine delays it.
    private static let marginSeconds = 4

    /// The queues that this console last wanted the endpoint to watch.
    private let lastWanted = Mutex<[QueueID]?>(nil)

    private let isReadOnly: Bool

    init(isReadOnly: Bool = false) { self.isReadOnly = isReadOnly }

    /// Reads the new part of the timeline. If the endpoint does not watch `queues`, this updates its watch list and
    /// reads again, because an answer without these queues would drop their confirms from the cluster log.
    ///
    /// `sinceKept` is how long ago the monitor requested the timeline that it stored last. If it is nil, the whole
    /// timeline is read.
    func read(
        _ source: any Inspecting, watching queues: [QueueID]?, since sinceKept: Duration?
    ) async throws(EndpointError) -> ClusterTimeline {
        guard let endpoint = source as? any TimelineRecording else {
            throw .refused("the timeline", reason: "\(source.address) does not record one")
        }
        let seconds = Self.secondsToRequest(since: sinceKept)
        var answer = try await endpoint.timeline(seconds: seconds)
        if isReadOnly, !(try await source.capabilities().isEmbedded) { return answer }
        let previousChoice = lastWanted.withLock { $0 }
        let hasEverChosenQueues = previousChoice != nil || queues?.isEmpty == false
        // Another console may use the watch list, so change it only if this one shows a timeline (`queues` is not nil)
        // and has chosen queues.
        if let queues, hasEverChosenQueues {
            if let newList = Self.watchList(replacing: answer.watched, wanted: queues, previousChoice: previousChoice) {
                try await endpoint.watch(newList)
                answer = try await endpoint.timeline(seconds: seconds)
            }
            lastWanted.withLock { $0 = queues }
        }
        // Hide the queues of other consoles. If some of this console's are missing, return everything instead, so that
        // the caller can adopt the endpoint's list.
        if let wantedQueues = lastWanted.withLock({ $0 }), wantedQueues.allSatisfy(answer.watched.contains) {
            answer.keep(wantedQueues)
        }
        return answer
    }

    private static func secondsToRequest(since sinceKept: Duration?) -> Int {
        guard let sinceKept else { return ClusterTimeline.secondsMax }
        return min(Int(sinceKept.components.seconds) + marginSeconds, ClusterTimeline.secondsMax)
    }

    /// The watch list to send to the endpoint; nil to leave it as it is. Another console's queues stay on the list if
    /// they fit.
    private static func watchList(
        replacing currentList: [QueueID], wanted queues: [QueueID], previousChoice: [QueueID]?
    ) -> [QueueID]? {
        let ownQueues = queues + (previousChoice ?? [])
        let otherConsolesQueues = currentList.filter { !ownQueues.contains($0) }
        let combinedList = queues + otherConsolesQueues
        // If the queues of both consoles do not fit, replace the other console's only when this console's choice has
        // changed. Otherwise two consoles would overwrite each other's list at every poll. The other console then
        // adopts this one's queues (`WatchList.adopt`).
        let hasRoom = combinedList.count <= ClusterTimeline.watchedMax
        guard hasRoom || previousChoice != queues else { return nil }
        let newList = Array(combinedList.prefix(ClusterTimeline.watchedMax))
        return Set(newList) == Set(currentList) ? nil : newList
    }
}

extension ClusterTimeline {
    /// The queues that the endpoint watches, including those that other consoles have asked for.
    var watched: [QueueID] { queues.map { QueueID(vhost: $0.vhost, name: $0.name) } }

    /// Keeps only the `wanted` queues, in that order, and removes the events of the other queues.
    fileprivate mutating func keep(_ wanted: [QueueID]) {
        let unwantedQueues = Set(watched).subtracting(wanted)
        events.removeAll { event in
            unwantedQueues.contains { $0.vhost.exact == event.vhost.exact && $0.name.exact == event.queue.exact }
        }
        queues = wanted.compactMap { id in
            queues.first { $0.vhost.exact == id.vhost.exact && $0.name.exact == id.name.exact }
        }
    }
}
