import ManagementModel

extension Resource {
    /// The injected faults.
    public static let faults: Resource = Resource("faults", sample: \.faults.outline, isSupported: \.injectsFaults) {
        _ in
        Query { call throws(EndpointError) -> FaultState in
            guard let endpoint = call.endpoint as? any FaultInjecting else {
                throw .refused("faults", reason: "\(call.endpoint.address) injects none")
            }
            return try await endpoint.faults()
        } keep: { core, faults, _ in
            core.state.faults.value = faults
        }
    }

    /// The timeline of the cluster with the confirms of the watched queues. Polled on every panel, so that a loss is
    /// noticed, and independent of the user's interval, because people watch the timeline live.
    public static let timeline: Resource = Resource(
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
    public static let leadership: Resource = Resource(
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
            guard !queues.isEmpty, !poller.care.hasLeaders else { return nil }
            return Query(queues) { call throws(EndpointError) in
                try await ClusterPoll.ask(call.endpoint, about: queues)
            } keep: { core, seen, now in
                core.state.leadership.value = seen.queues
                core.state.leadershipRequestedFor = queues
                let poll = core.poll(of: .leadership, at: now)
                core.see(seen.nodes, poll, at: now)
                core.record(at: now) { $0.see(seen.queues, asked: queues, poll) }
            }
        })
}
