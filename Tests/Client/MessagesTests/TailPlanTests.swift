import Synchronization
import Testing
import WarrenManagementModel

@testable import WarrenMessagesModel

@Suite("the bindings of a tail")
struct TailPlanTests {
    private static func plan(
        _ type: String, key: String = "", unroutable: Bool = false, bound: [String], onward: [String] = [],
        name: String = "orders", queue: String = "q", _ change: (inout ExchangeInfo) -> Void = { _ in }
    ) throws(EndpointError) -> TailPlan {
        var exchange = ExchangeInfo(vhost: "/", name: name)
        exchange.type = type
        change(&exchange)
        let bindings =
            bound.map { BindingInfo(vhost: "/", source: name, destination: queue, routingKey: $0) }
            + onward.map {
                BindingInfo(vhost: "/", source: name, destination: "x", destinationType: .exchange, routingKey: $0)
            }
        let order = TailOrder(exchange: exchange.id, key: key, takesUnroutable: unroutable)
        return try TailPlan(order, exchange, bindings: bindings)
    }

    @Test(
        "a tail binds only what a queue is bound to, narrowed by its key",
        arguments: [
            ("topic", "", ["a.*", "b.#"], ["a.*", "b.#"]), ("topic", "*.eu", ["a.*", "b.us"], ["a.eu"]),
            ("topic", "#", ["a.*"], ["a.*"]), ("direct", "", ["a", "b", "a"], ["a", "b"]),
            ("direct", "b", ["a", "b"], ["b"]), ("direct", "c", ["a"], []), ("fanout", "", ["a", "b"], [""]),
            ("fanout", "", [], []),
        ] as [(String, String, [String], [String])])
    func copies(type: String, key: String, bound: [String], wanted: [String]) throws {
        #expect(try Self.plan(type, key: key, bound: bound).bindings.map(\.key).sorted() == wanted)
    }

    @Test("bindings to exchanges and to other tails are not copied, because their messages may reach no real queue")
    func notCopied() throws {
        #expect(
            try Self.plan("direct", bound: ["a"], onward: ["a", "b"])
                == TailPlan(bindings: [.init(exchange: "orders", key: "a")], uncopiedBindingCount: 1))
        #expect(try Self.plan("topic", bound: ["#"], queue: TailOrder.queuePrefix + "1f").bindings.isEmpty)
    }

    @Test("unroutable messages are not tailed where they may belong to the alternate exchange of another exchange")
    func otherAlternates() throws {
        try TailPlan.checkSources(["message-ttl": 5], incoming: [])
        #expect(throws: EndpointError.self) {
            try TailPlan.checkSources(["federation-upstream-set": "all"], incoming: [])
        }
        let binding = BindingInfo(vhost: "/", source: "up", destination: "orders", destinationType: .exchange)
        #expect(throws: EndpointError.self) { try TailPlan.checkSources([:], incoming: [binding]) }
    }

    @Test("a tail that would take messages or delete the exchange is refused with the reason")
    func refusals() {
        func expect(_ reason: String, _ plan: () throws -> TailPlan) {
            #expect(#expect(throws: EndpointError.self) { try plan() }?.message.contains(reason) == true, "\(reason)")
        }
        expect("default exchange") { try Self.plan("direct", bound: [], name: "") }
        expect("instead of its queues") { try Self.plan("x-consistent-hash", bound: ["1"]) }
        expect("ignores keys") { try Self.plan("fanout", key: "a", bound: [""]) }
        expect("specify a key") { try Self.plan("direct", unroutable: true, bound: ["a"]) }
        expect("more than 1000") { try Self.plan("direct", bound: (0...1_000).map { "\($0)" }) }
        expect("would delete it") { try Self.plan("topic", unroutable: true, bound: []) { $0.autoDelete = true } }
        expect("tail lost to see them") {
            try Self.plan("topic", unroutable: true, bound: ["a"]) { $0.arguments["alternate-exchange"] = "lost" }
        }
        let many = Array(repeating: "#.*", count: 20).joined(separator: ".")
        expect("too many ways") { try Self.plan("topic", key: many, bound: [many]) }
    }

    @Test("the overlap of any two short patterns matches exactly the keys that both match")
    func overlap() throws {
        func all(_ words: [String], upTo count: Int) -> [[String]] {
            count == 0 ? [[]] : [[]] + all(words, upTo: count - 1).flatMap { rest in words.map { [$0] + rest } }
        }
        func matches(_ pattern: ArraySlice<String>, _ key: ArraySlice<String>) -> Bool {
            guard let word = pattern.first else { return key.isEmpty }
            if word == "#" { return (0...key.count).contains { matches(pattern.dropFirst(), key.dropFirst($0)) } }
            guard let first = key.first, word == "*" || word == first else { return false }
            return matches(pattern.dropFirst(), key.dropFirst())
        }
        let patterns = all(["a", "b", "*", "#"], upTo: 3)
        let keys = all(["a", "b", "c"], upTo: 4)
        var known: [String: Set<Int>] = [:]
        func matched(_ pattern: String) -> Set<Int> {
            let words = pattern.split(separator: ".").map(String.init)[...]
            let found = known[pattern] ?? Set(keys.indices.filter { matches(words, keys[$0][...]) })
            known[pattern] = found
            return found
        }
        for one in patterns.map({ $0.joined(separator: ".") }) {
            for other in patterns.map({ $0.joined(separator: ".") }) {
                let shared = try #require(TopicOverlap.patterns(one, other))
                let isExact = Set(shared.flatMap(matched)) == matched(one).intersection(matched(other))
                #expect(isExact, "\(one) and \(other) give \(shared)")
            }
        }
    }

    @Test("the search for the exchange ends with an error if the broker counts more exchanges than it lists")
    func emptyPageEndsSearch() async {
        let askedPages = Mutex<[Int]>([])
        var endpoint = SilentEndpoint()
        endpoint.exchangeListing = { request in
            askedPages.withLock { $0.append(request.page) }
            let items = request.page == 1 ? [ExchangeInfo(vhost: "/", name: "orders.eu")] : []
            return Page(
                items: items, page: request.page, pageSize: request.pageSize, filteredCount: 5_000, totalCount: 5_000)
        }
        let order = TailOrder(exchange: ObjectID(vhost: "/", name: "orders"), key: "", takesUnroutable: false)
        await #expect(throws: EndpointError.malformed("the pages of the exchanges do not fit together")) {
            try await TailPlan.read(order, at: endpoint)
        }
        let pages = askedPages.withLock { $0 }
        #expect(pages.count == 30)
    }
}
