import Testing

@Suite("the engine is deterministic")
struct OrderTests {
    @Test("the engine never walks through a dictionary or set unsorted", arguments: ["Engine", "Journal", "Raft"])
    func engine(_ module: String) throws {
        let files = try TextFile.all(".swift", in: "Sources/Broker/" + module)
        try #require(!files.isEmpty)
        #expect(OrderRule.violations(in: files) == [], "sort first, or add a comment `order-free: why`")
    }

    @Test("a walk through a dictionary or set is caught")
    func planted() {
        let declared = "var queues: [String: Queue] = [:]\nlet ids: Set<Int>\nvar seen = Set<Int>()\nlet list: [Int]\n"
        for planted in [
            "for queue in queues.values {", "for (name, queue) in queues {", "for id in ids where id > 1 {",
            "self.queues.map { $0 }", "let x = queues.keys", "ids.filter { $0 > 1 }", "seen.first",
            "for queue in node.queues.values {", "ids.first  // sorted", #"log("amqp://\(ids.first)")"#,
        ] {
            #expect(OrderRule.violations(in: [TextFile("A", text: declared + planted)]).count == 1, "\(planted)")
        }
        for fine in [
            "for queue in queues.values.sorted(by: less) {", "queues[name]", "queues.count", "ids.contains(3)",
            "for item in list {", "list.map { $0 }", "queues.removeAll()", "// ids.first",
            "for id in ids { total += id }  // order-free: a sum", "let x = queues.values\n    .sorted()",
            "// order-free: a sum\nfor id in ids { total += id }",
        ] {
            #expect(OrderRule.violations(in: [TextFile("A", text: declared + fine)]) == [], "\(fine)")
        }
    }

    @Test("a dictionary declared in another file of the module is known")
    func acrossFiles() {
        let files = [
            TextFile("A", text: "var channels: [UInt16: Channel] = [:]"),
            TextFile("B", text: "for c in connection.channels.values { c.end() }"),
            TextFile("C", text: "let channels: [Int]\nchannels.map { $0 }"),
        ]
        #expect(OrderRule.violations(in: files) == ["B:1: channels"])
    }
}
