/// The metadata changes that a leader requests: mirrors that are lost, in sync, to be added or to be removed.
extension MirrorLeader {
    /// Returns the changes to the queue's mirrors or leader that should be proposed to the metadata now. May also start
    /// synchronising a mirror.
    func changesToRequest(at time: UInt64) -> [MirrorChange] {
        guard let mirroring else { return [] }
        // An operator's request to synchronise is complete once no mirror lacks messages.
        if !sessions.contains(where: \.isBehind) { isSyncAsked = false }
        if wantsSync { beginSync() }
        var kinds: [MirrorChange.Kind] = []
        for mirror in mirroring.mirrors where shouldRemoveMirror(on: mirror.node, at: time) {
            kinds.append(.lost(mirror.node))
        }
        // No new mirror may be listed as in sync while an unfinished transaction keeps operations from being sent.
        for mirror in mirroring.unsynchronised where !isHoldingBackMirrors {
            guard let session = session(mirror.node), hasAllEarlierMessages(session) else { continue }
            if hasCaughtUp(session) { kinds.append(.synchronised(mirror)) }
        }
        if let betterLeader = mirrors.preferredLeader(insteadOf: mirroring.leader.node, of: queue, mirroring) {
            kinds.append(.promoted(betterLeader))
        }
        addPlacementChanges(for: mirroring, to: &kinds)
        return kinds.map { MirrorChange(queue: queue.id, epoch: epoch, kind: $0) }
    }

    /// Requests the removal of the mirrors that the policy no longer wants, and the addition of those that are missing.
    private func addPlacementChanges(for mirroring: QueueMirroring, to kinds: inout [MirrorChange.Kind]) {
        let wantedNodes = mirrors.placement(of: queue, mirroring)
        for home in mirroring.mirrors where !wantedNodes.contains(home.node) && !kinds.contains(.lost(home.node)) {
            kinds.append(.lost(home.node))
        }
        for node in wantedNodes where !mirroring.isMirror(node) {
            if let home = mirrors.upHome(node) { kinds.append(.added(home)) }
        }
    }

    /// Whether a mirror is following the operations, and lacks no messages from before it joined.
    private func hasAllEarlierMessages(_ session: MirrorSession) -> Bool {
        session.phase == .streaming && session.hasAnswered && !session.isBehind
    }

    /// Whether a mirror that has all messages from before it joined may now be listed as in sync.
    ///
    /// From the first call on, confirms wait for this mirror. Earlier confirms did not, so the mirror is in sync only
    /// once it has acknowledged every operation up to that call.
    private func hasCaughtUp(_ session: MirrorSession) -> Bool {
        if session.inSyncOperation == nil {
            flushPendingChanges()
            session.inSyncOperation = lastOperation
            session.isAwaitedByConfirms = true
        }
        guard let inSyncOperation = session.inSyncOperation else { return false }
        return session.acknowledged >= inSyncOperation
    }

    /// Whether the mirrors must be checked again later even if no event occurs, because one may come up, time out or
    /// need to be synchronised.
    var needsLaterReview: Bool {
        sessions.contains { session in
            let mayComeUp = session.phase == .waiting
            let mayTimeOut = session.isAwaitedByConfirms && session.silentSinceHeartbeat != nil
            if mayComeUp || mayTimeOut { return true }
            let isAwaitingSync = session.isBehind && wantsSync
            return isAwaitingSync
        }
    }

    /// Whether the mirror on `peer` is lost: its session has failed, its node is down, or it has never answered.
    private func shouldRemoveMirror(on peer: UInt32, at time: UInt64) -> Bool {
        failed.contains(peer) || mirrors.isDown(peer, at: time) || isSilent(peer)
    }

    /// Whether confirms have waited too long for a mirror that has never answered. This happens when its node is up but
    /// cannot reach the metadata leader, and so does not learn that it is a mirror. The node can rejoin as a new
    /// mirror, for which confirms do not wait.
    private func isSilent(_ peer: UInt32) -> Bool {
        guard let session = session(peer), session.isAwaitedByConfirms, let since = session.silentSinceHeartbeat else {
            return false
        }
        return mirrors.member.heartbeats - since >= Limits.mirrorSilenceHeartbeats
    }

}
