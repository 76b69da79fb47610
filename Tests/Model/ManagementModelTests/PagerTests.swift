import Testing
import WarrenBasics
import WarrenManagementModel
import WarrenTestSupport

struct PagerTests {
    /// Reads a sorted list of numbers, which `change` edits before each page but the first.
    private func read(_ start: [Int], change: (inout [Int]) -> Void) async throws -> (numbers: [Int], pages: Int) {
        var list = start
        var pages = 0
        let all = try await Pager.readAll("numbers", id: { $0 }) { number, size -> Page<Int> in
            if pages > 0 { change(&list) }
            pages += 1
            return Page(slicing: list.sorted(), page: number, pageSize: size, totalCount: list.count)
        }
        return (all.items, pages)
    }

    @Test(
        "a list that stands still takes about one page for each 500 objects",
        arguments: [(0, 1), (500, 1), (518, 2), (10_000, 22)])
    func still(count: Int, mostPages: Int) async throws {
        let (numbers, pages) = try await read(Array(0..<count)) { _ in }
        #expect(numbers == Array(0..<count) && pages <= mostPages)
    }

    @Test("a deletion between two pages hides no other object, even if a declaration keeps the count")
    func deletion() async throws {
        let (numbers, _) = try await read(Array(0..<518)) { $0 = $0.dropFirst() + [1_000 + $0[0]] }
        #expect(numbers.prefix(518) == Array(0..<518)[...])
    }

    @Test("a list that shrinks to less than the next page keeps its last objects", arguments: [(518, 60), (600, 200)])
    func shrinking(count: Int, deleted: Int) async throws {
        let (numbers, _) = try await read(Array(0..<count)) { $0.removeAll { $0 < deleted } }
        #expect(numbers == Array(0..<count))
    }

    @Test("each object that exists throughout is listed once", arguments: TestRun.seeds("PAGER", 30, long: 1_000))
    func churn(seed: UInt64) async throws {
        var random = SplitMix64(seed: seed)
        let start = (0..<Int.random(in: 501...3_000, using: &random)).map { $0 * 1_000 }
        var lasting = Set(start)
        let (numbers, _) = try await read(start) { list in
            let deleted = Set(list.shuffled(using: &random).prefix(Int.random(in: 0...200, using: &random)))
            let declared = (0..<Int.random(in: 0...200, using: &random)).map { _ in
                Int.random(in: 0..<3_000_000, using: &random)
            }
            lasting.subtract(deleted)
            list = Array(Set(list).subtracting(deleted).union(declared))
        }
        #expect(lasting.isSubset(of: numbers) && Set(numbers).count == numbers.count, "replay with PAGER_SEED=\(seed)")
    }

    @Test("a list whose pages have nothing in common is given up")
    func hopeless() async {
        var next = 0
        await #expect(throws: EndpointError.malformed("the pages of the numbers do not fit together")) {
            try await Pager.readAll("numbers", id: { $0 }) { number, size -> Page<Int> in
                next += 10_000
                return Page(slicing: Array(next..<next + 2_000), page: number, pageSize: size, totalCount: 2_000)
            }
        }
    }
}
