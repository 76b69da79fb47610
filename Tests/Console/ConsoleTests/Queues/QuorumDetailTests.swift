import Testing
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

@testable import WarrenClientPanels
@testable import WarrenConsoleApp
@testable import WarrenMonitor
@testable import WarrenQueuePanels

/// A quorum queue with fields as RabbitMQ 4.3.6 writes them.
private func queue(_ fields: String) -> [QueueInfo] {
    Fixture.decoded(#"[{"vhost":"/","name":"q","type":"quorum","state":"running",\#(fields)}]"#)
}

private let retrying = queue(
    #"""
    "messages":7,"messages_ready":0,"messages_unacknowledged":0,"consumers":1,"messages_delayed":7,"delivery_limit":5,
    "delayed_retry":"all (min: 2000ms, max: 30000ms)","next_delayed_at":1798263619116,"messages_by_priority":{}
    """#)

private func opened(_ queues: [QueueInfo], _ change: (inout MonitorState) -> Void = { _ in }) throws -> ConsoleState {
    var state = try Fixture.console(monitor: Fixture.monitor(change, queues: queues, capabilities: Fixture.rabbitMQ43))
    _ = state.press([.enter])
    return state
}

@Test("a queue with only delayed messages is neither empty nor a problem, and its detail says when they return")
private func delayedMessages() throws {
    var state = try opened(retrying)
    _ = state.press([.backTab, .backTab])
    #expect(state.targetRow?.isProblem == false)
    for text in [
        "delayed 7 next due 2026-12-26 05:40:19 UTC", "delivery limit 5 retries, then the message is dropped",
        "delayed retry 2.0s to 30s after every return",
    ] {
        #expect(state.detailText.contains(text))
    }
}

@Test("a deletion counts the delayed messages that it destroys, and a purge leaves them")
private func delayedAreDestroyed() {
    let purge = BlastRadius.purging([retrying[0]])
    #expect(purge.lostMessages == 0 && purge.sentences(at: .zero)[1].hasPrefix("Not purged: 7 messages delayed"))
    let radius = BlastRadius.deleting([retrying[0]])
    #expect(radius.lostMessages == 7 && radius.sentences(at: .zero)[1].contains(": 7 messages delayed"))
}

@Test("a consumer that returns its messages for a retry is not called stuck", arguments: [0.0, 8.0])
private func returningConsumer(deliveries: Double) throws {
    var queue = Fixture.stalled(ready: 10)
    queue.messagesDelayed = 40
    queue.messageStats?.deliverGet?.rate = deliveries
    #expect(try opened([queue]).targetRow?.isStalled == (deliveries == 0))
}

@Test("ready messages are listed by priority, the highest first, after the returned ones")
private func priorities() throws {
    var state = try opened(
        queue(
            #"""
            "messages_ready":11,"messages_ready_returned":2,"messages_by_priority":{"4":5,"10":2,"0":2},
            "delivery_limit":"unlimited"
            """#))
    _ = state.press([.backTab, .backTab])
    #expect(state.detailText.contains("they go first priority 10 2 priority 4 5 priority 0 2 unacked"))
    #expect(state.detailText.contains("delivery limit none"))
}

@Test(
    "a member lags if it is far behind or silent, not because it was asked a moment earlier",
    arguments: [
        ("59990", nil), ("8000", "Member b is 52,000 log entries behind. If one more member fails, confirms stop."),
        (#""""#, "Member b does not answer. If one more member fails, confirms stop."),
    ])
private func laggingMember(written: String, sentence: String?) throws {
    let state = try opened(retrying) { monitor in
        var detail = Detail(target: .quorumQueue(retrying[0].id))
        detail.replicas = Fixture.decoded(
            #"""
            [{"Node Name":"a","Raft State":"leader","Last Written":60000,"Commit Index":60000},
             {"Node Name":"b","Last Written":\#(written)},{"Node Name":"c","Last Written":60000}]
            """#)
        monitor.detail = Sample(value: detail, sampledAt: .seconds(60))
    }
    let words = RowDescription(try #require(state.targetRow), replicas: state.monitor.detail.value?.replicas ?? [])
    #expect(words.more == sentence && (words.role == .warning) == (sentence != nil))
}

// MARK: AMQP 1.0

private let sessions: [SessionInfo] = Fixture.decoded(
    #"""
    [{"channel_number":0,"outgoing_unsettled_deliveries":5,"incoming_links":[
       {"handle":1,"link_name":"writer","target_address":"/exchanges/a%2Fb/key","delivery_count":3,"credit":167,
        "unconfirmed_messages":0},{"handle":2,"link_name":"anon","target_address":null,"credit":170}],
      "outgoing_links":[{"handle":0,"link_name":"reader","source_address":"/queues/q","queue_name":"q",
        "max_message_size":"unlimited","delivery_count":5,"credit":0,"consumer_timeout":false}]}]
    """#)

private let client: [ConnectionInfo] = Fixture.decoded(
    #"[{"name":"a:1 -> b:2","protocol":"AMQP 1-0","vhost":"/","user":"app"}]"#)

@Test("the detail of an AMQP 1.0 connection lists its links, and a link opens its exchange")
private func sessionLinks() throws {
    let monitor = Fixture.objects { monitor in
        monitor.capabilities = Fixture.rabbitMQ43
        monitor.connections.value = Page(whole: client)
        monitor.detail.value = Detail(target: .sessions(client[0].name))
        monitor.detail.value?.sessions = sessions
    }
    var state = try Fixture.console(monitor: monitor, panel: .connections)
    #expect(state.press([.enter]).contains(.monitor(.open(.sessions(client[0].name)))))
    #expect(state.flowingText.contains("not settled by the client: 5"))
    #expect(state.flowingText.contains("consumes /queues/q 0 – 5 reader publishes /exchanges/a%2Fb/key 167 0 3 writer"))
    _ = state.press(["j", "j", .enter])
    #expect(state.panel == .exchanges && state.list.opened?.name == "a/b")
}

@Test("an AMQP 1.0 consumer is shown with its credit and its client, never with an unlimited prefetch")
private func linkConsumers() throws {
    let link = #"{"channel_details":{},"consumer_tag":"0","prefetch_count":0,"ack_required":true}"#
    let queues = queue(#""messages_unacknowledged":5,"consumer_details":[\#(link),\#(link)]"#)
    var state = try opened(queues) { monitor in
        monitor.queue = Sample(value: queues[0], sampledAt: .seconds(60))
        let found = QueueLinks.Found(connection: client[0], link: sessions[0].outgoing[0])
        monitor.detail.value = Detail(target: .quorumQueue(queues[0].id))
        monitor.detail.value?.links = QueueLinks(found: [found], isPartial: true)
    }
    #expect(
        state.list.opened.flatMap { QueuesPanel.request($0, state) }
            == .withLinks(.quorumQueue(queues[0].id), of: queues[0].id))
    #expect(state.flowingText.contains("reader 0 5 app") && !state.flowingText.contains("∞"))
    #expect(state.flowingText.contains("1 link: client not among the first 20"))
    #expect(Set(Page(consumers: queues[0].consumerDetails ?? [], channels: []).items.map(\.id)).count == 2)
    _ = state.press([.enter])
    #expect(state.panel == .connections && state.list.opened?.name == client[0].name)
}

extension ConsoleState {
    /// All rows of the open detail, also those below the screen, with single spaces.
    fileprivate var detailText: String {
        detailLines.map { line -> String in if case .row(let text, _, _) = line { text } else { "" } }
            .joined(separator: " ").split(separator: " ").joined(separator: " ")
    }
}

@Test(
    "the queue of a tail is no problem while it holds its deliveries",
    arguments: ["payments", TailOrder.queuePrefix + "1f"])
func tailIsNotStuck(name: String) throws {
    var queue = Fixture.stalled(ready: 5)
    queue.name = name
    #expect(try Fixture.console(monitor: Fixture.monitor(queues: [queue])).alarms.isEmpty == (name != "payments"))
}
