import WarrenDiagnosis
import WarrenManagementModel

extension Resource {
    package static let faults: Resource = Resource("faults", sample: \.faults.outline, isSupported: \.injectsFaults) {
        _ in
        Query { call throws(EndpointError) -> FaultState in
            guard let endpoint = call.endpoint as? any FaultInjecting else {
                throw .refused("faults", reason: "\(call.endpoint.address) does not support fault injection")
            }
            return try await endpoint.faults()
        } keep: { core, faults, _ in
            core.state.faults.value = faults
            core.state.clusterLog.merge(faults)
        }
    }

    /// The timeline of the cluster with the confirms of the watched queues. Polled on every panel, so that an incident is
    /// noticed, and independent of the user's interval, because people watch the timeline live.
    package static let timeline: Resource = Resource(
        "timeline", sample: \.timeline.outline, isSupported: \.recordsTimeline,
        pace: { poller in
            Pace(
                minInterval: poller.isEmbedded
                    ? PollingLimits.embeddedTimelineInterval : PollingLimits.remoteTimelineInterval,
                followsUser: false, hiddenFactor: PollingLimits.hiddenTimelineFactor)
        },
        query: { poller in
            // Change the watch list of a remote broker only while its timeline is shown: another console may use the list.
            let queues = poller.isVisible(.timeline) || poller.isEmbedded ? poller.watched : nil
            return Query(queues) { call throws(EndpointError) in
                try await call.timeline.read(call.endpoint, watching: queues, since: call.sinceKept)
            } keep: { core, timeline, _ in
                core.keep(timeline, watching: queues)
            }
        })

    /// The leaders of the watched queues and the state of their members.
    package static let leadership: Resource = Resource(
        "leadership", sample: \.leadership.outline, demand: .whileVisible,
        isSupported: { $0.changesReplicas || !$0.recordsTimeline },
        pace: { poller in
            // A leader is no statistic: each answer has the current leader.
            let isWatched = poller.isVisible(.timeline) || poller.isEmbedded
            let least = isWatched ? PollingLimits.leadershipInterval : PollingLimits.minRemoteListInterval
            // RabbitMQ writes a line to its log for each request, and each queue is one.
            let isLogged = poller.lastCapabilities?.product == .rabbitMQ
            return Pace(minInterval: max(least, isLogged ? .milliseconds(500) * (poller.watched.count + 1) : .zero))
        },
        query: { poller in
            let queues = poller.watched
            guard !queues.isEmpty, !poller.precautions.hasLeaders else { return nil }
            return Query(queues) { call throws(EndpointError) in
                try await QueueLeadership.ask(call.endpoint, about: queues)
            } keep: { core, seen, now in
                core.state.leadership.value = seen
                core.state.leadershipRequestedFor = queues
                core.observer.record(seen, from: core.askedAt(.leadership, answeredAt: now))
            }
        })
}

extension QueueLeadership {
    /// Requests the queues one after the other. A deleted queue is left out. Throws any other error.
    fileprivate static func ask(_ endpoint: any Inspecting, about queues: [QueueID]) async throws(EndpointError)
        -> [QueueLeadership]
    {
        var answers: [QueueLeadership] = []
        for id in queues {
            do throws(EndpointError) {
                let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
                answers.append(QueueLeadership(queue, replicas: try await replicas(of: queue, endpoint)))
            } catch .notFound {
                continue
            }
        }
        return answers
    }

    private static func replicas(
        of queue: QueueInfo, _ endpoint: any Inspecting
    ) async throws(EndpointError) -> [ReplicaStatus] {
        guard queue.type == .quorum, try await endpoint.capabilities().changesReplicas,
            let endpoint = endpoint as? any ReplicaInspecting
        else { return [] }
        do throws(EndpointError) {
            return try await endpoint.replicas(vhost: queue.vhost, queue: queue.name)
        } catch .notFound {
            // The broker has no list of replicas: use the leader that the queue itself reports.
            return []
        } catch .refused {
            return []
        } catch .forbidden {
            return []
        } catch .server(500, _) {
            // RabbitMQ 3.13.7 and 4.2.5 answer so while the node of a member is away.
            return []
        }
    }
}
