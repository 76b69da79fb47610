import WarrenManagementModel

extension Poller {
    /// The current polling interval of a resource: the user's interval, longer for a slow endpoint and for a resource
    /// that is not visible.
    func effectiveInterval(_ resource: Resource) -> Duration {
        let pace = resource.pace(self)
        let wanted = pace.followsUser ? interval : .zero
        let regular = max(wanted, pace.minInterval) * (isVisible(resource) ? 1 : pace.hiddenFactor)
        return max(wanted, min(max(regular, backOff(resource)), PollingLimits.maxInterval))
    }

    /// The shortest interval that the broker can bear, by what the last request has cost it.
    func backOff(_ resource: Resource) -> Duration {
        let pace = resource.pace(self)
        let hasHung = self[resource].startedAt.map { $0 < heldUntil } == true
        return pace.backOff ?? (hasHung ? .zero : self[resource].replyTime * pace.replyShare)
    }

    /// When the last sample of a resource becomes stale by age; `nil` if there is none, or while paused.
    func staleAt(_ resource: Resource) -> Duration? {
        guard !isPaused, let sampledAt = self[resource].sampledAt else { return nil }
        return sampledAt + max(effectiveInterval(resource), PollingLimits.minInterval) * PollingLimits.missedRefreshes
    }

    /// Whether the present sample of a resource has missed two refreshes.
    func isStale(_ resource: Resource, at now: Duration) -> Bool {
        guard self[resource].sampledAt != nil else { return false }
        return self[resource].failures >= PollingLimits.missedRefreshes || staleAt(resource).map { $0 <= now } == true
    }

    /// Copies the age, the error and the interval of a resource into its sample.
    func update(_ sample: inout Sample<Void>, of resource: Resource, at now: Duration) {
        sample.sampledAt = self[resource].sampledAt
        sample.isStale = isStale(resource, at: now)
        sample.error = self[resource].error
        sample.interval = effectiveInterval(resource)
        // The vhost was deleted or is closed to this user: clear its lists, so that no action can use their rows.
        switch sample.error {
        case .notFound, .forbidden: if resource.isPerVhost { sample.value = nil }
        default: break
        }
    }

    /// The state of the connection to the endpoint.
    func status(at now: Duration) -> MonitorStatus {
        if capabilities == nil {
            guard let connectionError, connectionFailures >= endpointCount else { return .connecting }
            switch connectionError {
            case .unauthorized, .forbidden: return .refused(connectionError)
            default: return .unreachable(connectionError)
            }
        }
        let isBehind = resources.contains {
            isVisible($0) && isStale($0, at: now) && !self[$0].isAnswered
        }
        return isBehind ? .stale : .live
    }
}

extension Poller.Slot {
    /// Whether the endpoint answered with a refusal. A missing object or permission does not make the endpoint stale.
    fileprivate var isAnswered: Bool {
        switch error {
        case .notFound, .forbidden, .refused: true
        default: false
        }
    }
}
