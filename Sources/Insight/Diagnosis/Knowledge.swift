import WarrenBasics

/// What one run of the diagnosis leaves for the next: which cluster answered, its definitions, which queues had
/// consumers, traffic and backlogs, and its open problems.
///
/// It describes only what the user of that run could see, so give it only to a run with the same login. Times are on
/// the clock of the run that holds it; those of an earlier run are negative.
package struct Knowledge: Sendable, Codable {
    /// Knowledge that is older than this only shows what has changed. It gives rise to no problem.
    static let recentTime: Seconds = 20 * 60

    /// Seconds since 1970 at time 0.
    private(set) var wallClock: Seconds
    private(set) var cluster: BrokerIdentity.Contents
    private(set) var definitions: ChangeLog.Definitions
    private(set) var recovery: RecoveryMemory
    /// These two are nil in files from before version 0.7.
    private(set) var backlogs: BacklogWatch?
    private(set) var losses: LossLedger?
    @KnownElements private(set) var problems: [Problem]
    /// The limits on the age of messages with which they were found.
    let waitLimits: [String: Seconds]

    /// When the broker last answered, in seconds since 1970.
    package var seenAt: Double { wallClock + cluster.seenAt }

    /// Whether it may still give rise to problems, once it has been shifted to the clock of a new run.
    var isRecent: Bool { cluster.seenAt > -Self.recentTime }

    /// The part that is worth writing to a file. O(n) in the number of queues and bindings.
    package var lasting: Knowledge {
        var knowledge = self
        knowledge.definitions = definitions.lasting
        knowledge.backlogs = backlogs?.lasting
        knowledge.problems = problems.filter { $0.severity > .info }
        return knowledge
    }

    /// The same knowledge on the clock of a run that began at `start`, in seconds since 1970. Nil if it does not date
    /// from before that time, as after a clock was set back.
    func shifted(toRunFrom start: Seconds) -> Knowledge? {
        guard seenAt < start else { return nil }
        let offset = wallClock - start
        var knowledge = self
        knowledge.wallClock = start
        knowledge.cluster = cluster.shifted(by: offset)
        knowledge.definitions.shift(by: offset)
        knowledge.recovery.shift(by: offset)
        knowledge.backlogs?.shift(by: offset)
        knowledge.losses?.shift(by: offset)
        knowledge.problems = problems.map { $0.shifted(by: offset) }
        return knowledge
    }

    /// The problems that a run with these limits starts with.
    func recentProblems(underLimits limits: [String: Seconds]) -> [Problem] {
        problems.filter { problem in
            let hasOtherLimit = problem.kind == .waitLimitExceeded && limits != waitLimits
            // These are about what the earlier run itself went through.
            let isOfEarlierRun = [.brokerUnreachable, .twoBrokers, .nodeReplaced, .followersLost].contains(problem.kind)
            let isRecentAlarm = problem.severity > .info && problem.seenAt > -Self.recentTime
            return isRecentAlarm && !hasOtherLimit && !isOfEarlierRun
        }
    }
}

extension Problem {
    /// A damaged file may date a problem from any time, so its age is limited to about ten years.
    private static let maxAge: Seconds = 3e8

    fileprivate func shifted(by offset: Seconds) -> Problem {
        func shifted(_ time: Seconds) -> Seconds { min(max(time + offset, -Self.maxAge), Seconds.zero.nextDown) }
        var problem = self
        problem.begin = shifted(begin)
        problem.foundAt = shifted(foundAt)
        problem.seenAt = shifted(seenAt)
        problem.stoppedAt = stoppedAt.map(shifted)
        for index in precedingChanges.indices {
            problem.precedingChanges[index].number = 0
            problem.precedingChanges[index].seenAt = shifted(precedingChanges[index].seenAt)
            problem.precedingChanges[index].notBefore = shifted(precedingChanges[index].notBefore)
        }
        return problem
    }
}
