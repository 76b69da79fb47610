import WarrenBasics
import WarrenManagementModel

/// Links to a federation upstream are not running. All links to one upstream are reported as a single problem.
struct FederationDown: ProblemRule {
    static let kind = Problem.Kind.federationDown
    static let layer = Layer.state
    static let needs = [Source.federationLinks]
    static let explains: Set<Problem.Kind> = [.notRecovered, .silentPublisher]

    let resources: [String]
    let error: String?

    static func find(in facts: Facts) -> [Detection] {
        func downtime(_ runHistory: Timeline<Bool>) -> Seconds { runHistory.duration { isRunning in !isRunning } }
        // A link counts as down once that has lasted as long as the broker's figures may lag.
        let downLinks = facts.observed.forwarding.federationLinks.values.filter { downtime($0.ran) >= facts.lag }
        let linksByUpstream = Dictionary(grouping: downLinks) {
            BrokerObject(.upstream, $0.info.upstream, in: $0.info.vhost)
        }
        return linksByUpstream.map { upstream, links in
            let sortedLinks = links.map(\.info).sorted { $0.resource < $1.resource }
            // Keep showing the last known error while no link reports one.
            let earlierCause = facts.problem(kind, of: upstream)?.cause as? Self
            let error = sortedLinks.compactMap(\.error).first ?? earlierCause?.error
            let objects = sortedLinks.map {
                BrokerObject($0.type == "queue" ? .queue : .exchange, $0.resource, in: $0.vhost)
            }
            let longestDowntime = links.map { downtime($0.ran) }.max() ?? 0
            return Self(resources: sortedLinks.map(\.resource), error: error)
                .detection(.warning, upstream, with: objects, lasted: longestDowntime)
        }
    }

    /// The upstreams with a link that is not running. The link may just be starting, so another reading must decide.
    static func doubts(in facts: Facts) -> [Doubt] {
        let stoppedLinks = facts.observed.forwarding.federationLinks.values.filter { $0.ran.last == false }
        return stoppedLinks.map {
            Doubt(subject: BrokerObject(.upstream, $0.info.upstream, in: $0.info.vhost), lists: needs)
        }
    }

    var summary: String {
        let headline = "the federation link of \(resources.listed) is down"
        guard let firstErrorLine = error?.prefix(while: { !$0.isNewline }) else { return headline }
        return "\(headline): \(firstErrorLine)"
    }

    var figure: String { "\(resources.count.brief("link")) not running" }
    var size: Double { Double(resources.count) }
    var evidence: [String] { ["Not running: \(resources.count.counting("link")) to this upstream."] }
    var outlook: String? { "No messages arrive from the upstream. They wait there, as long as its limits allow." }
    var remedies: [Remedy] { [Remedy("Check that the upstream is reachable and the credentials are correct.")] }
}
