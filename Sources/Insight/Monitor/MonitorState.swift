package import WarrenCluster
package import WarrenDiagnosis
package import WarrenDrillModel
package import WarrenManagementModel
import WarrenPattern

/// All data of the monitor at one moment. The console draws from this state.
package struct MonitorState: Sendable {
    /// The address of the endpoint in use, for display.
    package var endpoint: String
    /// The addresses of all endpoints, in the order they are tried.
    package var endpoints: [String]
    /// What the endpoint that answered last can do; `nil` only until the first answer.
    @Indirect package var capabilities: EndpointCapabilities?
    /// Whether the endpoint answers.
    package var status: MonitorStatus = .connecting
    package var isPaused = false
    /// The refresh interval asked for.
    package var interval: Duration = PollingLimits.defaultInterval
    /// When this state was produced, on the monitor's clock. For the current time, use ``PollingClient/now``.
    package var time: Duration = .zero

    /// Totals and rates of the broker.
    @Indirect package var overview = Sample<Overview>()
    package var nodes = Sample<[NodeInfo]>()
    /// The last page of queues received, with computed rates if the endpoint provides only counters.
    package var queues = Sample<Page<QueueInfo>>()
    /// How ``queues`` was built from the counts of all queues; nil if the broker itself returned the page.
    @Indirect package var counted: CountedQueues?
    /// Whether the broker has so many queues that the monitor builds the page from their counts (see
    /// ``CountedQueues``), provided that the sort order and the filter allow it.
    package var hasManyQueues = false
    /// Whether the broker is known to have so few objects that reading all of them costs it little.
    var isSmallBroker = false
    /// The request that ``queues`` answers, which differs from ``wantedQueues`` until the answer to a new request
    /// arrives.
    package var listedQueues: QueuePageRequest
    package var wantedQueues: QueuePageRequest
    /// The queue whose detail is wanted.
    package var selected: QueueID?
    /// The selected queue with its consumers.
    package var queue = Sample<QueueInfo>()
    /// The first page of the exchanges in the chosen vhost, and likewise of the connections and channels below.
    @Indirect package var exchanges = Sample<Page<ExchangeInfo>>()
    @Indirect package var connections = Sample<Page<ConnectionInfo>>()
    @Indirect package var channels = Sample<Page<ChannelInfo>>()
    @Indirect package var wiring = Sample<Wiring>()
    /// The queues that were purged, but for which the broker still reports the count from before the purge.
    package var pendingPurges: Set<QueueID> = []
    /// The last answer for each ``PolledList``.
    var lists: [ListKey: Sample<ListValue>] = [:]
    /// The vhosts that the user may see.
    package var vhosts = Sample<[VhostInfo]>()
    /// The details of the open object.
    @Indirect package var detail = Sample<Detail>()
    /// The injected faults, if the endpoint supports them.
    package var faults = Sample<FaultState>()
    /// The last timeline of an endpoint that records one.
    @Indirect package var timeline = Sample<ClusterTimeline>()
    /// The leaders of the watched queues.
    package var leadership = Sample<[QueueLeadership]>()
    /// The value of ``watched`` at the time when ``leadership`` was requested.
    package var leadershipRequestedFor: [QueueID] = []
    package var watched: [QueueID] = []
    /// The watched queues that the user added: no other queue takes their place.
    package var watchedByUser: Set<QueueID> = []
    /// What is known of the cluster and of its past, from the endpoint's timeline or from the answers of its nodes.
    @Indirect package var clusterLog = ClusterLog()
    /// What the broker's health checks say. Recordings have only the problems that follow from it.
    package var health = HealthChecks()
    /// How the clients and the leaders differ from the time before the last incident.
    package var aftermath = Aftermath()
    /// What the last probe has measured, also after its end; nil if none was started.
    @Indirect package var probe: ProbeReading?
    /// The newest answers to the questions sent to individual nodes. They are kept to be written to recordings.
    package var signals: [NodeSignal] = []
    /// When the counts in ``queues`` were last updated from Prometheus because the request for the queue list was
    /// hanging.
    package var depthsReadAt: Duration?
    /// Wall-clock time at time 0 of the monitor, seconds since 1970.
    package var wallClock = 0.0
    /// Whether the state was read from a recording, in which case missing data will never arrive.
    package var isRecorded = false
    /// What the diagnosis has found, on the whole broker.
    @Indirect package var problems = ProblemLog()
    /// What a later run can start from; nil until it is known which cluster answers.
    @Indirect package var knowledge: Knowledge?
    /// See ``Diagnosis/Diagnosis/isReviewingKnowledge``.
    package var isReviewingKnowledge = false
    /// Which queues are unused, as far as that is known. It is empty unless ``Focus/showsQueueUses`` or
    /// ``DiagnosisOptions/findsQueueUses`` asks for it.
    package var queueUses: [QueueID: QueueUse] = [:]
    /// Why the last request failed, for each list that the diagnosis could not read.
    package var surveyErrors: [Source: EndpointError] = [:]
    /// Past samples for charts.
    @Indirect package var history = History()

    /// Creates the state before the first answer.
    package init(endpoints: [String], queues: QueuePageRequest = QueuePageRequest()) {
        self.endpoints = endpoints
        endpoint = endpoints.first ?? ""
        listedQueues = queues
        wantedQueues = queues
    }

    /// Clears the lists of the previous vhost, so that no action can use their rows.
    package mutating func forgetLists() {
        queues.value = nil
        counted = nil
        exchanges.value = nil
        connections.value = nil
        channels.value = nil
        wiring.value = nil
        for list in lists.keys { lists[list]?.value = nil }
    }

    /// When this state was produced, in seconds since 1970.
    package var wallTime: Double { wallClock + time / .seconds(1) }

    /// The total number of rows in all lists, which is used to estimate the state's size in memory.
    package var rowCount: Int {
        let pages = [
            queues.value?.items.count, exchanges.value?.items.count, connections.value?.items.count,
            channels.value?.items.count,
        ]
        let others = lists.values.map(\.value?.rowCount) + [wiring.value?.bindings.values.joined().count]
        return (pages + others).reduce(0) { $0 + ($1 ?? 0) }
    }

    /// Whether the operator has switched the broker's statistics off.
    package var areStatisticsOff: Bool { overview.value?.lacksFigures == true }

    /// Whether faults can be injected into the endpoint's nodes and links.
    package var injectsFaults: Bool { capabilities?.injectsFaults == true }

    /// Whether the endpoint records a timeline of its cluster itself.
    package var recordsTimeline: Bool { capabilities?.recordsTimeline == true }

    /// The current state of the cluster's nodes and links, taken from ``clusterLog``.
    package var cluster: Cluster { clusterLog.cluster }

    /// The distinct versions that the nodes run, sorted as strings. There is more than one during an upgrade.
    package var releases: [String] { Set((nodes.value ?? []).compactMap(\.version)).sorted() }
}

/// Which part of a list is loaded.
package struct ListScope: Hashable, Sendable {
    package var loaded: Int
    /// The number of items that pass the filter, whether loaded or not.
    package var filtered: Int
    /// The number of items in the unfiltered list.
    package var total: Int

    /// Whether every item that passes the filter is loaded.
    package var isWhole: Bool { loaded >= filtered }

    package init(loaded: Int, filtered: Int, total: Int) {
        self.loaded = loaded
        self.filtered = filtered
        self.total = total
    }
}

extension Page {
    /// Which part of its list is loaded: the console can sort and filter only that part.
    package var scope: ListScope { ListScope(loaded: itemCount, filtered: filteredCount, total: totalCount) }
}
