import WarrenDiagnosis
import WarrenManagementModel

/// A diagnosis with what the monitor has last told it.
struct Examination: Sendable {
    var diagnosis: Diagnosis
    var traits: BrokerTraits?
    var contactFailure: String?
    var nodes: [NodeReport]?
    var nodesError: EndpointError?
    /// Whether there are readings that no evaluation has seen.
    var hasNews = false
}

extension Resource {
    /// What the diagnosis needs, and no panel has read.
    static let survey: Resource = Resource("survey", pace: Survey.pace) { poller in
        guard let survey = poller.survey else { return nil }
        let tick = Survey.pace(poller).minInterval
        return Query { call throws(EndpointError) in
            try await survey.read(call, tick: tick)
        } keep: { core, round, now in
            for (reading, time) in round.readings { core.tell(reading, at: time) }
            if round.replyTimes[.queues] != nil { core.state.surveyError = round.queuesError }
            core.poller.survey?.finish(round)
            core.evaluate(at: now)
        }
    }
}

extension Survey {
    /// In step with the overview. The survey stretches its lists itself.
    fileprivate static func pace(_ poller: Poller) -> Pace {
        let least = poller.isEmbedded ? PollingLimits.defaultInterval : PollingLimits.minRemoteListInterval
        return Pace(
            minInterval: max(Pace.statistics(poller).minInterval, least), followsUser: false, hiddenFactor: 1,
            backOff: .zero)
    }
}

extension MonitorCore {
    mutating func beginDiagnosis(_ options: DiagnosisOptions) {
        poller.survey = Survey(options)
        options.observer?(.begin(wallClock: state.wallClock))
        examination = Examination(diagnosis: Diagnosis(patience: options.patience, wallClock: state.wallClock))
    }

    /// Gives the diagnosis a reading of the survey or of a panel.
    mutating func tell(_ reading: Reading, at now: Duration) {
        guard examination != nil else { return }
        if reading.source == .queues, state.cluster.isDivided {
            return tell(.failed(.queues, reason: "the nodes behind this address give conflicting answers"), at: now)
        }
        if case .overview(let overview) = reading { poller.survey?.isScreened = overview.hasManyQueues }
        if case .failed(let source, _) = reading { poller.survey?.note(source, readAt: now) }
        if let source = reading.source { poller.survey?.note(source, readAt: now) }
        poller.survey?.options.observer?(.record(reading, at: now / .seconds(1)))
        examination?.diagnosis.record(reading, at: now / .seconds(1))
        examination?.hasNews = true
    }

    /// After each event: tells the diagnosis at once of a change of the broker or its nodes.
    mutating func followDiagnosis(at now: Duration) {
        guard let known = examination.map({ ($0.traits, $0.contactFailure, $0.nodes, $0.nodesError) }) else { return }
        var news: [Reading] = []
        let traits = state.capabilities.map(BrokerTraits.init)
        if let traits, traits != known.0 { news.append(.broker(traits)) }
        let failure = state.status == .connecting ? known.1 : state.status.error?.message
        if failure != known.1 { news.append(.contact(failure: failure)) }
        let (nodes, error) = (state.nodeReports, state.nodes.error.flatMap { $0.isUnanswered ? nil : $0 })
        if let nodes, nodes != known.2 || error == nil && known.3 != nil { news.append(.nodes(nodes)) }
        if let error, error != known.3 || nodes != known.2 { news.append(.failed(.nodes, reason: error.message)) }
        guard !news.isEmpty else { return }
        examination?.traits = traits
        examination?.contactFailure = failure
        examination?.nodes = nodes
        examination?.nodesError = error
        for reading in news { tell(reading, at: now) }
        evaluate(at: now)
    }

    fileprivate mutating func evaluate(at now: Duration) {
        guard examination?.hasNews == true else { return }
        examination?.hasNews = false
        poller.survey?.options.observer?(.evaluate(at: now / .seconds(1)))
        examination?.diagnosis.evaluate(at: now / .seconds(1))
        state.problems = examination?.diagnosis.log ?? ProblemLog()
        if poller.survey?.plan(examination?.diagnosis.requests ?? []) == true { poller[.survey].isForced = true }
    }
}

extension MonitorState {
    /// Nil before the first answer about the nodes.
    var nodeReports: [NodeReport]? {
        guard nodes.value != nil || !cluster.nodes.isEmpty else { return nil }
        // The clock of Warren's own timeline is not that of the diagnosis.
        return NodeReport.all(in: cluster, listed: nodes.value ?? [], areDated: clusterLog.isPolled)
    }
}
