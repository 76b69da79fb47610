import WarrenBasics
import WarrenManagementModel
import WarrenTopology

/// The rules about messages that the broker hands back to their publisher. Whether they are lost depends on its code,
/// so the severity follows the default of its library.
extension Auditor {
    /// A finding if a queue is refusing messages. `sources` are the queues that dead-letter into it.
    func refusalFindings(for queue: AuditedQueue, deadLettersFrom sources: [AuditedQueue]) -> [Finding] {
        guard snapshot.balances.fullQueues.contains(queue.id) else { return [] }
        let opening = "It is at or near its limit of \(queue.limitWords), or was recently"
        let channels = channelsByVhost[queue.id.vhost] ?? []
        let refused = channels.filter { snapshot.answers.refusedChannels.contains($0.name) }
        if !sources.isEmpty, refused.isEmpty {
            let isKept = sources.allSatisfy(\.keepsDeadLetters)
            return [
                finding(
                    .publishesRefused, .warning, queue,
                    loss:
                        "\(opening). The dead letters that it refuses \(isKept ? "pile up in their source" : "are lost").",
                    remedy: "Move or save its messages, or raise its limit.")
            ]
        }
        let connections = connections(in: queue.id.vhost)
        // These publishers get no nack, or the broker does not count theirs.
        let mqtt = connections.filter(\.isMQTT)
        let unconfirmed = channels.filter { $0.confirm != true && ($0.messageStats?.publish?.value ?? 0) > 0 }
        let areAllKnown = !refused.isEmpty && unconfirmed.isEmpty && mqtt.isEmpty
        let allRaise = areAllKnown && refused.allSatisfy { $0.library?.nack.raises == true }
        // A publisher that reconnects after each nack is in no list, but its consumers often use the same library.
        let libraries =
            (refused + unconfirmed).compactMap(\.library)
            + (refused.isEmpty ? connections : mqtt).compactMap(ClientLibrary.init)
        var loss = "\(opening). A message that it refuses is lost \(Self.condition(raises: allRaise, "nack"))."
        let names = Set(refused.map { Self.clientName($0.connectionDetails, user: $0.user) }).sorted()
        if !names.isEmpty { loss += " In its vhost, messages from \(Figures.some(names)) were refused." }
        let remedy =
            ["Add consumers or raise the limit, and make each publisher handle nacks."]
            + ClientLibrary.advice(\.nack, for: libraries) + [ClientLibrary.caveat]
        return [
            finding(
                .publishesRefused, allRaise ? .note : .warning, queue, loss: loss, remedy: remedy.joined(separator: " ")
            )
        ]
    }

    func returnedFinding(for client: ObjectID, _ channels: [ChannelInfo]) -> Finding? {
        let returns = snapshot.answers.returnsByChannel
        let affected = channels.filter { returns[$0.name, default: 0] > 0 }
        guard !affected.isEmpty else { return nil }
        // A library can raise an error only if it waits for the confirm that follows the return.
        let raises = affected.allSatisfy { $0.confirm == true && $0.library?.unroutable.raises == true }
        let count = affected.reduce(0) { $0 &+ returns[$1.name, default: 0] }
        return returnedFinding(for: client, count: count, raises: raises, libraries: affected.compactMap(\.library))
    }

    private func returnedFinding(for client: ObjectID, count: Int, raises: Bool, libraries: [ClientLibrary]) -> Finding
    {
        let remedy =
            ["Bind a queue or add an alternate exchange, and make the publisher handle returns."]
            + ClientLibrary.advice(\.unroutable, for: libraries) + [ClientLibrary.caveat]
        return publisherFinding(
            .unroutableReturned, raises ? .note : .warning, client, to: Path.Step(.end, "no queue", isWeak: true),
            loss:
                "\(count.grouped) of its messages matched no binding and were returned. They are lost \(Self.condition(raises: raises, "return")).",
            remedy: remedy.joined(separator: " "))
    }

    /// The findings about publishers whose channels are too short-lived to be listed, as with one for each web request.
    var unlistedPublisherFindings: [Finding] {
        snapshot.answers.unlistedUnroutable.map { vhost, counts in
            let client = ObjectID(vhost: vhost, name: "(closed channels)")
            let libraries = connections(in: vhost).compactMap(ClientLibrary.init)
            guard counts.dropped > 0 else {
                return returnedFinding(for: client, count: counts.returned, raises: false, libraries: libraries)
            }
            let miscounted = messagesMiscountedAsDropped(channelsByVhost[vhost] ?? [], in: vhost)
            return publisherFinding(
                .unroutableDropped, miscounted == nil ? .warning : .note, client,
                to: Path.Step(.end, "no queue", isWeak: true),
                loss: "\(counts.dropped.grouped) recent messages matched no binding and were dropped"
                    + (miscounted.map { ", unless they were \($0)." } ?? "."),
                remedy: Self.droppedRemedy(for: libraries))
        }
    }

    static func droppedRemedy(for libraries: [ClientLibrary]) -> String {
        let general = "Publish with mandatory and handle the returns, or add an alternate exchange."
        return ([general] + ClientLibrary.advice(\.unroutable, for: libraries)).joined(separator: " ")
    }

    /// The names of the queues that refuse the messages of a transaction without failing its commit, by vhost.
    var queuesHiddenByCommits: [String: [String]] {
        guard snapshot.broker.has(.commitHidesRefusals) else { return [:] }
        let refusing = queues.filter { $0.kind == .quorum && $0.limitsLength && $0.refusesWhenFull }
        return Dictionary(grouping: refusing, by: \.id.vhost).mapValues { $0.map(\.name).sorted() }
    }

    func commitFinding(for client: ObjectID, _ channels: [ChannelInfo], hiding queues: [String]) -> Finding? {
        guard !queues.isEmpty, Self.total(of: \.publish, in: channels.filter { $0.transactional == true }) > 0 else {
            return nil
        }
        return publisherFinding(
            .commitHidesRefusal, .warning, client, to: Path.Step(.end, "a full quorum queue", via: "transactions"),
            loss:
                "If it publishes to \(Figures.some(queues)) at the length limit, its commit succeeds and the messages are lost.",
            remedy: "Use publisher confirms instead of transactions, and handle the nacks.")
    }

    private func connections(in vhost: String) -> [ConnectionInfo] {
        snapshot.connections.filter { $0.vhost.exact == vhost.exact }
    }

    /// When a message is lost after the broker's `answer`, which is "nack" or "return".
    private static func condition(raises: Bool, _ answer: String) -> String {
        raises
            ? "if the application ignores the error that its library raises"
            : "unless the publisher handles the \(answer), which many libraries hide"
    }
}

extension ChannelInfo {
    var library: ClientLibrary? { ClientLibrary(connectionDetails?.client) }
}
