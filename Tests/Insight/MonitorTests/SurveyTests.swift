import Testing
import WarrenDiagnosis
import WarrenManagementModel

@testable import WarrenMonitor

@Suite struct SurveyTests {
    private var rig = MonitorRig(.rabbit, diagnosis: DiagnosisOptions())

    @Test("a list is read less often the more it costs the broker, and seldom if the broker does not have it")
    mutating func pace() {
        rig.work = { $0 == .exchanges(vhost: nil) ? 0.4 : 0 }
        rig.run(until: 59)
        let asked = rig.run(until: 659)
        let lists: [Query] = [.channels(vhost: nil), .exchanges(vhost: nil), .survey(.shovels)]
        #expect(lists.map { list in asked.count { $0 == list } } == [60, 10, 2])
    }

    @Test("the panels and the diagnosis share one list, from which a vhost, a filter and an order show at once")
    mutating func shared() {
        rig.queues = [
            QueueInfo("a", ready: 0), QueueInfo("b", in: "shop", ready: 0), QueueInfo("c", in: "shop", ready: 0),
        ]
        rig.run(until: 1)
        rig.send(.list(QueuePageRequest(sort: .name, descending: true, vhost: "shop")))
        #expect(rig.state.queues.value?.items.map(\.name) == ["c", "b"])
        rig.send(.list(QueuePageRequest(nameFilter: "a")))
        #expect(rig.state.queues.value?.items.map(\.name) == ["a"])
        rig.run(until: 10)
        #expect(rig.sent.filter { if case .queues = $0.query { true } else { false } }.map(\.at) == [0, 5, 10])
    }

    @Test("a panel takes its page of a long list from the diagnosis, because RabbitMQ builds the whole list for a page")
    mutating func sharedLongList() {
        let channels = (0..<600).map { ChannelInfo(name: "c\($0)") }
        rig.script = { query, _ in
            switch query {
            case .channels: .success(.channels(ListRequest().page(of: channels, name: \.name, vhost: \.vhost)))
            case .survey(.channels): .success(.readings([.channels(channels)]))
            default: nil
            }
        }
        rig.run(until: 1)
        let asked = rig.send(.show([.channels])) + rig.run(until: 30)
        #expect(asked.contains(.survey(.channels)) && !asked.contains(.channels(vhost: nil)))
        let page = rig.state.channels.value
        #expect(page?.items.count == 500 && page?.filteredCount == 600)
    }

    @Test("a chart's past waits for the first verdict, but not for long", arguments: [(2.0, 2.0), (15.0, 5.0)])
    func verdictComesFirst(slowListTakes: Double, pastIsReadAt: Double) {
        var broker = EndpointCapabilities.rabbit
        broker.keepsHistory = true
        var rig = MonitorRig(broker, diagnosis: DiagnosisOptions())
        rig.work = { $0 == .survey(.policies) ? slowListTakes : 0 }
        rig.send(.focus(Focus(chart: .overview)))
        rig.run(until: 10)
        #expect(rig.times(of: .keptSamples(.overview)).first == pastIsReadAt)
    }

    @Test("a vhost that is not listed is asked for by its name, so that the broker says what is wrong")
    mutating func unknownVhost() {
        rig.run(until: 1)
        let request = QueuePageRequest(vhost: "gone")
        rig.fail(.queues(request), with: .notFound("vhost 'gone'"))
        rig.send(.list(request))
        #expect(rig.state.queues.value == nil && rig.state.queues.error == .notFound("vhost 'gone'"))
    }

    @Test(
        "a console reads 160 suspects at once and then 40 with each refresh; a check reads them all",
        arguments: [false, true])
    func ration(isHurried: Bool) {
        var options = DiagnosisOptions()
        options.isHurried = isHurried
        var rig = MonitorRig(.rabbit, diagnosis: options)
        rig.queues = (0..<600).map { QueueInfo("q\($0)", ready: $0 % 2) }
        let counts = [4.0, 9].map {
            rig.run(until: $0).count { if case .object(.queue) = $0 { true } else { false } }
        }
        #expect(counts == (isHurried ? [300, 0] : [160, 40]))
        #expect(rig.state.problems.notChecked.contains { $0.isInProgress } == !isHurried)
    }

    @Test("one of many quiet queues is read as soon as it holds messages")
    mutating func quietQueueWakes() {
        rig.queues = (0..<600).map { QueueInfo("q\($0)", ready: 0) }
        rig.run(until: 30)
        #expect(rig.state.problems.notChecked == [.notCounted(["/": 600], .unread)] && rig.state.problems.open.isEmpty)
        rig.queues[599] = QueueInfo("q599", ready: 1_000)
        rig.run(until: 40)
        #expect(rig.state.problems.open.map(\.subject.name) == ["q599"])
    }
}
