import WarrenBasics
import WarrenChanges
import WarrenCluster
import WarrenClusterPanels
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPanelKit
import WarrenRecording
import WarrenReports
import WarrenTerminal

extension Header {
    /// The parts of the header that are left out or shortened to make it fit a narrow screen.
    private struct Brevity: OptionSet {
        let rawValue: Int

        static let addresses = Brevity(rawValue: 1)
        /// The URL's scheme and the refresh interval.
        static let details = Brevity(rawValue: 2)
        /// The words after the counts of problems.
        static let words = Brevity(rawValue: 4)
        static let product = Brevity(rawValue: 8)
        static let user = Brevity(rawValue: 16)

        /// The variants of the header, the longest first. The product and the user can be dropped, because the overview
        /// also shows them in its Nodes box.
        static let steps: [Brevity] = [
            [], .addresses, [.addresses, .details], [.addresses, .details, .words], [.addresses, .details, .product],
            [.addresses, .details, .words, .product], shortest,
        ]
        static let shortest: Brevity = [.addresses, .details, .words, .product, .user]

        /// Whether a part is left out or shortened.
        func omits(_ part: Brevity) -> Bool { contains(part) }
    }

    /// Once live data is this old, the header shows its age.
    static let oldAge: Duration = .seconds(10)

    /// Creates the longest header that fits. It shows the broker on the left, and its problems and the state of the
    /// data on the right.
    init(_ state: ConsoleState) {
        let variants = Brevity.steps.lazy.map { Header(state, $0) }
        self = variants.first { $0.width <= state.size.columns } ?? Header(state, .shortest)
    }

    private init(_ state: ConsoleState, _ brevity: Brevity) {
        let status = Self.status(state, brevity)
        var problems = Self.problems(state, brevity)
        // The status is never truncated. If there is too little room, the first problem is truncated instead.
        let excess = Header(left: [], right: problems + [status]).width - state.size.columns
        if excess > 0, let firstText = problems.first?.text {
            problems[0].text = TextWidth.cutEnd(firstText, max(1, TextWidth.of(firstText) - excess))
        }
        self.init(left: Self.leftPieces(state, brevity), right: problems + [status])
    }

    private static func leftPieces(_ state: ConsoleState, _ brevity: Brevity) -> [Piece] {
        let pieces: [Piece?] = [
            namePiece(state, brevity),
            state.settings.label.map { Piece(text: $0, role: .badge) },
            lockPiece(state),
            productPiece(state, brevity),
            userPiece(state, brevity),
            Piece(text: "vhost:\(state.pageRequest.vhost ?? "all")", role: .text),
            nodeCountPiece(state.monitor.cluster),
            extraAddressPiece(state, brevity),
        ]
        return pieces.compactMap { $0 }
    }

    /// The name of the context, or else the broker's address.
    private static func namePiece(_ state: ConsoleState, _ brevity: Brevity) -> Piece {
        if let context = state.configuredContext {
            guard let color = context.color else { return Piece(text: context.name, role: .title) }
            return Piece(text: " \(context.name) ", role: color.role, isBadge: true)
        }
        let endpoint = state.monitor.endpoint
        let address = brevity.omits(.details) ? String(endpoint.split(separator: "://").last ?? "") : endpoint
        return Piece(text: embeddedName(state, brevity) ?? address, role: .title)
    }

    /// On a narrow screen, the header names the embedded broker by its product title instead of its address. Returns
    /// that title; nil on a wider screen, for any other broker, and for a configured context.
    private static func embeddedName(_ state: ConsoleState, _ brevity: Brevity) -> String? {
        guard state.isEmbedded, state.configuredContext == nil, brevity.omits(.details) else { return nil }
        return state.monitor.capabilities?.productTitle
    }

    private static func lockPiece(_ state: ConsoleState) -> Piece? {
        if state.settings.isReadOnly { return Piece(text: "read-only", role: .badge) }
        if state.writeGuard.lock.isClosed(at: state.now) { return Piece(text: "locked", role: .badge) }
        guard let timeLeft = state.writeGuard.lock.openFor(at: state.now) else { return nil }
        return Piece(text: "unlocked \(Figures.age(timeLeft))", role: .warning)
    }

    /// The product and its version, or a warning that the nodes run different releases.
    private static func productPiece(_ state: ConsoleState, _ brevity: Brevity) -> Piece? {
        let monitor = state.monitor
        if monitor.releases.count > 1 {
            let text =
                brevity.omits(.product) ? "mixed releases" : "RabbitMQ " + monitor.releases.joined(separator: " + ")
            return Piece(text: text, role: .warning)
        }
        let isProductShownAsName = embeddedName(state, brevity) != nil
        guard let broker = monitor.capabilities, !isProductShownAsName, !brevity.omits(.product) else { return nil }
        return Piece(text: broker.productTitle, role: .dim)
    }

    private static func userPiece(_ state: ConsoleState, _ brevity: Brevity) -> Piece? {
        guard let user = state.monitor.capabilities?.user, !brevity.omits(.user) else { return nil }
        return Piece(text: user.name, role: .dim)
    }

    /// How many nodes are serving, as in "nodes 2/3"; nil if the total number of nodes is not known.
    private static func nodeCountPiece(_ cluster: Cluster) -> Piece? {
        let nodes = cluster.nodes
        guard !nodes.isEmpty, cluster.hasAllNodes else { return nil }
        let areAllServing = nodes.allSatisfy(\.isServing) && !cluster.isOutOfContact
        let role: ThemeRole =
            if nodes.contains(where: \.isAway) { .critical } else if areAllServing { .text } else { .warning }
        return Piece(text: "nodes \(cluster.servingCount)/\(nodes.count)", role: role)
    }

    /// An additional address. For a configured context it is the endpoint's address, because the header otherwise shows
    /// only the context's name. Otherwise it is the AMQP address of the embedded broker; nil for a remote one.
    private static func extraAddressPiece(_ state: ConsoleState, _ brevity: Brevity) -> Piece? {
        guard !brevity.omits(.addresses) else { return nil }
        let address = state.configuredContext == nil ? state.ownAMQPAddress : state.monitor.endpoint
        return address.map { Piece(text: $0, role: .dim) }
    }

    /// The header's summary of problems: those of nodes first, then counts of the others. The green "no problems" is
    /// shown only if everything was checked recently.
    private static func problems(_ state: ConsoleState, _ brevity: Brevity) -> [Piece] {
        let monitor = state.monitor
        let verdict = state.verdict
        let isShort = brevity.omits(.words)
        // A node's other problems, such as an expiring certificate, are counted like those of a queue.
        let nodeProblems = verdict.alarms.flatMap(\.problems).filter { $0.subject.type == .node && $0.kind.isOfCluster }
        let isAnswering = monitor.status == .live || monitor.status == .stale
        // Nodes that are polled individually can reveal problems even while the endpoint does not answer.
        let knowsNodeProblems = monitor.cluster.isAsked && !nodeProblems.isEmpty
        guard isAnswering || knowsNodeProblems else { return [] }
        var pieces: [Piece] = []
        if let piece = nodeProblemsPiece(nodeProblems, state) { pieces.append(piece) }
        // Problems of the broker and its nodes are not counted again, because the header names them separately.
        pieces += verdict.counts { !$0.problem.kind.isOfCluster }.map {
            Piece(text: "\($0.severity.sign) \(isShort ? $0.count.grouped : $0.text)", role: $0.severity.role)
        }
        let mutedPieces = verdict.muted.isEmpty ? [] : [Piece(text: "\(verdict.muted.count.grouped) muted", role: .dim)]
        if verdict.health == .unknown {
            return [unknownHealthPiece(state, isShort: isShort)].compactMap { $0 } + mutedPieces
        }
        // A problem outranks unknown, but there may be more of them.
        let isIncomplete = verdict.blindSpots.contains { !$0.isInProgress }
        if isIncomplete { return pieces + [Piece(text: "incomplete", role: .dim)] }
        if !pieces.isEmpty { return isShort ? pieces : pieces + mutedPieces }
        return mutedPieces.isEmpty ? noProblemPieces(state, isShort: isShort) : mutedPieces
    }

    /// Describes the node problem if there is only one, and summarises them if there are several; nil if there are
    /// none.
    private static func nodeProblemsPiece(_ nodeProblems: [Problem], _ state: ConsoleState) -> Piece? {
        guard let first = nodeProblems.first, let severity = nodeProblems.map(\.severity).max() else { return nil }
        let maxWidth = 26
        let withFittedNames = state.nodeNames.fit(state.shortDescription(of: first), maxWidth)
        let firstProblemText = TextWidth.cutMiddle(withFittedNames, maxWidth)
        let countText =
            nodeProblems.allSatisfy { $0.kind == .alarm }
            ? "\(nodeProblems.count) alarms" : "\(nodeProblems.count) node problems"
        let absentNodesText = state.monitor.cluster.absentNodes
        let severalProblemsText = absentNodesText ?? countText
        let summary = nodeProblems.count == 1 ? firstProblemText : severalProblemsText
        return Piece(text: "\(severity.sign) \(summary)", role: severity.role)
    }

    /// What the header says if no problem was found, depending on whether everything was checked.
    private static func noProblemPieces(_ state: ConsoleState, isShort: Bool) -> [Piece] {
        let monitor = state.monitor
        let verdict = state.verdict
        if verdict.notChecked.isEmpty, monitor.status == .live {
            return [Piece(text: isShort ? "✓ ok" : "✓ no problems", role: .good)]
        }
        return isShort ? [] : [Piece(text: "no problem seen", role: .dim)]
    }

    /// What the header says if no problem was found, but something essential has not been seen.
    private static func unknownHealthPiece(_ state: ConsoleState, isShort: Bool) -> Piece? {
        guard state.verdict.isChecking else {
            return Piece(text: isShort ? "? unknown" : "? health unknown", role: .text)
        }
        guard !isShort else { return nil }
        return Piece(text: state.monitor.isRecorded ? "not checked" : "checking …", role: .dim)
    }

    /// The status at the right end of the header. It says whether the data is live and, if not, how old it is. In a
    /// replay it shows the recorded time and the playback speed instead.
    private static func status(_ state: ConsoleState, _ brevity: Brevity) -> Piece {
        let ageText = state.dataAge.age.map { " " + Figures.age($0) } ?? ""
        if let playback = state.playback {
            let monitorStart = state.monitor.wallClock
            let time = state.clock.time(monitorStart + playback.position / .seconds(1))
            return Piece(
                text: time + (playback.isPlaying ? " ×\(playback.speed)" : " paused"), role: .badge, isBadge: true)
        }
        // An outage in the past must not look like one that is going on.
        if state.past.shownTime != nil, let paused = pausedStatus(state, ageText: ageText) { return paused }
        switch state.monitor.status {
        case .unreachable: return Piece(text: "✖ unreachable" + ageText, role: .critical)
        case .refused: return Piece(text: "✖ login refused", role: .critical)
        case .connecting: return Piece(text: "○ connecting" + ageText, role: .dim)
        case .live, .stale:
            return pausedStatus(state, ageText: ageText) ?? refreshStatus(state, brevity, ageText: ageText)
        }
    }

    /// The status while the screen shows the past or is not refreshed; nil otherwise.
    private static func pausedStatus(_ state: ConsoleState, ageText: String) -> Piece? {
        if state.past.isVisiting {
            return Piece(text: "paused \(state.clock.dayAndTime(state.monitor.wallTime))", role: .badge, isBadge: true)
        }
        if let time = state.past.shownTime {
            return Piece(text: "paused -\(Figures.age(max(.zero, state.now - time)))", role: .badge, isBadge: true)
        }
        if state.monitor.isPaused || state.freshness.isFrozen {
            // A frozen panel, such as a comparison, is not meant to be refreshed, so the age of its data is left out.
            return Piece(text: "paused" + (state.monitor.isPaused ? ageText : ""), role: .badge, isBadge: true)
        }
        return nil
    }

    /// The status while the data is being refreshed: "live" or "stale".
    private static func refreshStatus(_ state: ConsoleState, _ brevity: Brevity, ageText: String) -> Piece {
        let (age, isStale) = state.dataAge
        // While one node is unresponsive, RabbitMQ stalls its lists, but the other nodes still answer direct requests.
        // Only the Failover panel shows those answers, so it is then the only panel that counts as live.
        let isLive =
            state.monitor.cluster.hasHangingLists ? state.panel == .failover : state.monitor.status == .live
        guard isLive, !isStale else { return Piece(text: "▲ stale" + ageText, role: .warning) }
        // With a long refresh interval, data can be old without being stale.
        if let age, age >= oldAge { return Piece(text: "● live,\(ageText) old", role: .text) }
        let interval = brevity.omits(.details) ? "" : " " + Figures.interval(state.freshness.interval)
        return Piece(text: "● live" + interval, role: .good)
    }
}

extension ConsoleState {

    /// The broker's context, if the configuration names it.
    fileprivate var configuredContext: ContextLabel? { settings.context.flatMap { $0.isConfigured ? $0 : nil } }

    /// Describes a node's problem in a few words, such as "memory rabbit@mq-1" for a memory alarm.
    fileprivate func shortDescription(of problem: Problem) -> String {
        let name = problem.subject.name
        if problem.kind == .nodeDown, let node = monitor.cluster.nodes.first(where: { $0.name == name }) {
            return stateSummary(of: node)
        }
        guard problem.kind == .alarm else { return "partition \(name)" }
        let alarms = monitor.nodes.value?.first { $0.name == name }.map(NodeRows.alarms) ?? []
        return "\(alarms.first ?? "alarm") \(name)"
    }

    /// When the panel's data arrived, whether it is stale, and the last error.
    var freshness: Freshness { panel.type.freshness(self) }

    /// The age of the panel's data, and whether it is stale.
    var dataAge: (age: Duration?, isStale: Bool) {
        let freshness = freshness
        return (freshness.sampledAt.map { max(.zero, viewedAt - $0) }, freshness.isStale)
    }

    /// Describes why the endpoint is unusable or the panel's data is out of date; `nil` if all is well.
    package var problem: String? {
        // The Contexts panel shows a problem and an age in each of its rows, so it needs no overall message.
        if panel == .contexts { return nil }
        // If the broker's lists are stalled, every panel except Events shows the note that explains why.
        if let note = heldListsNote { return [.events, .timeline].contains(panel) ? nil : note }
        let age = dataAge.age.map { " The data is \(Figures.age($0)) old." } ?? ""
        switch monitor.status {
        case .unreachable(let error): return error.message + ". Retrying." + age
        case .refused(let error): return error.message + "."
        case .connecting: return dataAge.age == nil ? nil : "Connecting." + age
        case .live, .stale:
            guard let error = freshness.error else {
                return dataAge.isStale ? "The broker has stopped answering." + age : nil
            }
            // The age of a repeated list is not that of its last answer.
            return error.message + "." + (error == .repeatedList ? "" : age)
        }
    }

    /// Whether numbers are dimmed, because they are old or no endpoint answers.
    package var showsOldFigures: Bool {
        if panel == .contexts { return false }
        return switch monitor.status {
        case .live, .stale: dataAge.isStale
        case .connecting, .unreachable, .refused: true
        }
    }
}
