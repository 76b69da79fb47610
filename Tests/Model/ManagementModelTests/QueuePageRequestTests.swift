import Testing
import WarrenManagementModel

/// Sorting, filtering and paging of a complete list.
@Suite struct QueuePageRequestTests {
    private let queues: [QueueInfo] = [("b", "/", 3), ("Alpha", "/", nil), ("c", "other", 3), ("d.alpha", "/", 9)]
        .map { (name: String, vhost: String, ready: Int?) in
            var queue = QueueInfo(vhost: vhost, name: name)
            queue.messagesReady = ready
            return queue
        }

    @Test("an expression from the network is refused if it would take too long for so many names")
    func costlyExpression() throws {
        let expression = try NameExpression("^(a+)+$")
        let names = [String](repeating: String(repeating: "a", count: 14) + "!", count: 2_000)
        #expect(try expression.filter(Array(names.prefix(2)), name: { $0 }).isEmpty)
        let error = #expect(throws: EndpointError.self) { try expression.filter(names, name: { $0 }) }
        #expect(error?.message.contains("the pattern '^(a+)+$' reached the limit") == true)
    }

    @Test("an expression matches letters for the console, and bytes for the HTTP API")
    func lettersAndBytes() throws {
        var request = QueuePageRequest(nameFilter: "^CAF.$", usesRegex: true)
        let queues = [QueueInfo(vhost: "/", name: "café")]
        #expect(try request.page(of: queues).items.count == 1)
        request.matchesBytes = true
        #expect(try request.page(of: queues).items.isEmpty)
    }

    @Test("a descending sort puts the largest first, ties by identity, and what is not provided last")
    func sorting() throws {
        let down = QueuePageRequest(sort: .messagesReady, descending: true)
        #expect(try down.page(of: queues).items.map(\.name) == ["d.alpha", "b", "c", "Alpha"])
        let up = QueuePageRequest(sort: .messagesReady)
        #expect(try up.page(of: queues).items.map(\.name) == ["b", "c", "d.alpha", "Alpha"])
        let byName = QueuePageRequest(sort: .name, descending: true)
        #expect(try byName.page(of: queues).items.map(\.name) == ["d.alpha", "c", "b", "Alpha"])
    }

    @Test("a name filter finds the text anywhere in either case, as RabbitMQ's does")
    func filtering() throws {
        let page = try QueuePageRequest(nameFilter: "ALPHA").page(of: queues)
        #expect(page.items.map(\.name) == ["Alpha", "d.alpha"])
        #expect(page.totalCount == 4 && page.filteredCount == 2)
        #expect(try QueuePageRequest(nameFilter: "^alpha", usesRegex: true).page(of: queues).items.count == 1)
        #expect(try QueuePageRequest(nameFilter: "^alpha").page(of: queues).items.isEmpty)
    }

    @Test("an expression that is none is refused with its text")
    func badExpression() {
        let reason = "'((' is not a regular expression: missing closing parenthesis"
        #expect(throws: EndpointError.refused("the name filter", reason: reason)) {
            try QueuePageRequest(nameFilter: "((", usesRegex: true).page(of: queues)
        }
    }

    @Test("pages cut the list and one past the end is empty")
    func paging() throws {
        let second = try QueuePageRequest(page: 2, pageSize: 3, sort: .name).page(of: queues)
        #expect(second.items.map(\.name) == ["d.alpha"] && second.pageCount == 2 && !second.isWhole)
        #expect(try QueuePageRequest(page: .max, pageSize: 500).page(of: queues).items.isEmpty)
        #expect(try QueuePageRequest(vhost: "other").page(of: queues).totalCount == 1)
    }

    @Test(
        "the pages of a long sorted list are the parts of that list, also where most values are equal",
        arguments: [1, 7, 100], [false, true])
    func longList(pageSize: Int, descending: Bool) throws {
        let many = (0..<500).map { number in
            var queue = QueueInfo(vhost: "/", name: "q\(number * 37 % 500)")
            if number % 11 != 0 { queue.messagesReady = number % 3 == 0 ? number : 0 }
            return queue
        }
        let paged = try (1...500 / pageSize + 1).flatMap { page in
            try QueuePageRequest(page: page, pageSize: pageSize, sort: .messagesReady, descending: descending)
                .page(of: many).items
        }
        #expect(paged.map(\.name) == many.sorted(by: .messagesReady, descending: descending).map(\.name))
    }

    @Test("a list that names one queue again and again still gives its page")
    func equalQueues() throws {
        let same = Array(repeating: queues[0], count: 1000)
        #expect(try QueuePageRequest(page: 9, pageSize: 5, sort: .name).page(of: same).items.count == 5)
    }

    @Test("an item that is gone by the time a page is described no longer counts")
    func goneItem() {
        let page = Page(whole: [1, 2, 3]).replacingItems(by: ["one", "three"])
        #expect(page.isWhole && page.totalCount == 2 && page.filteredCount == 2)
    }

    @Test("sizes and pages out of range are brought into it")
    func ranges() {
        let request = QueuePageRequest(page: -3, pageSize: 10_000)
        #expect(request.page == 1 && request.pageSize == 500)
        #expect(QueuePageRequest(pageSize: 0).pageSize == 1)
    }
}
