import Testing
import WarrenManagementModel
import WarrenTopology

@Suite("Following a message through exchanges")
struct RouteTests {
    private let shop = Given().queue("eu").queue("all").queue("lost").queue("tagged")
        .exchange("xshop", "topic", ["order.eu": "eu", "order.*": "xcopy", "tag.#": "xtags"], alternate: "xrest")
        .exchange("xcopy", "fanout", ["": "all", " ": "xshop"])
        .exchange("xtags", "headers", ["": "tagged"], alternate: "xrest")
        .exchange("xrest", "fanout", ["": "lost"])
        .exchange("xplugin", "x-recent-history", ["": "all"])

    @Test(
        "bindings, cycles of exchanges and alternate exchanges lead to the queues that RabbitMQ would choose",
        arguments: [("order.eu", ["all", "eu"]), ("order.us", ["all"]), ("other", ["lost"])])
    func exact(key: String, queues: [ExactName]) {
        let route = shop.topology.route(from: "xshop", keys: keys(key))
        #expect(route.isExact && route.queues.sorted() == queues)
    }

    @Test("the trace of a message shows every binding of a fanout exchange, also two to the same queue")
    func fanoutTrace() {
        let given = Given().queue("all").exchange("xcopy", "fanout", ["one": "all", "two": "all"])
        let trace = given.topology.trace(from: "xcopy", key: "any", headers: [:])
        #expect(trace.route.queues == ["all"])
        #expect(trace.steps == Set(given.bindings.map(Route.Step.binding)))
    }

    @Test("a route that depends on headers or on a plugin is not exact")
    func uncertain() {
        let tagged = shop.topology.route(from: "xshop", keys: keys("tag.a"))
        #expect(tagged.queues.sorted() == ["lost", "tagged"] && tagged.certainQueues.isEmpty && tagged.isComplete)
        let plugin = shop.topology.route(from: "xplugin", keys: keys(""))
        #expect(plugin.passesPlugin && !plugin.isComplete)
    }

    @Test("every key counts at the default exchange, and a key that is not UTF-8 still matches a wildcard")
    func severalKeys() {
        #expect(shop.topology.route(from: "", keys: keys("eu", "none", "all")).queues == ["eu", "all"])
        #expect(shop.topology.route(from: "xshop", keys: [Array("order.".utf8) + [0xFF]]).queues == ["all"])
    }

    @Test(
        "other keys may leave dead letters where they were, or redirect, double or drop them, also one queue further on",
        arguments: [
            (["order.eu", "work"], "topic", VhostTopology.DeadLetterChange.none), (["work"], "topic", .dropped),
            (["work"], "fanout", .none), (["order.eu", "work"], "direct", .duplicated),
            (["work"], "direct", .redirected),
        ], [false, true])
    func deadLetters(change: (keys: [String], type: String, result: VhostTopology.DeadLetterChange), isLater: Bool) {
        let topology = Given().queue("work", ["dead-letter-exchange": isLater ? "xdelay" : "xdead"])
            .queue("delay", ["dead-letter-exchange": "xdead"]).queue("dead").queue("named")
            .exchange("xdelay", "fanout", ["": "delay"])
            .exchange(
                "xdead", change.type,
                change.type == "topic" ? ["order.*": "dead"] : ["order.eu": "dead", "work": "named"]
            )
            .topology
        let new = change.keys.map { Array($0.utf8) }
        #expect(topology.deadLetterChange(in: "work", from: keys("order.eu"), to: new) == change.result)
    }

    @Test("what lies upstream of a dead-letter queue includes the queues that dead-letter to it, and their exchanges")
    func upstream() {
        let found = shop.queue("work", ["dead-letter-exchange": "", "dead-letter-routing-key": "lost"]).topology
            .upstream(of: ["lost"], areQueues: true)
        #expect(found.queues == ["lost", "work"] && found.exchanges == ["xrest", "xtags", "xshop", "xcopy"])
    }

    @Test("a delay queue is a source of the queue that its binding key names, if it dead-letters without a key")
    func sourceWithoutKey() {
        let topology = Given().queue("work").queue("other").queue("delay", ["dead-letter-exchange": ""])
            .exchange("xretry", "direct", ["work": "delay"]).topology
        #expect(topology.deadLetterSources(of: "work") == ["delay"])
        #expect(topology.possibleDeadLetterSources(of: "other").isEmpty)
    }
}
