/// Reads a list page by page, so that each object that exists throughout is in the result once.
///
/// A deletion moves the later objects forward, so one of them could slip from an unread page onto one that was read.
/// The pages therefore overlap, and a page counts only if it begins among the objects that are known.
package enum Pager {
    /// How many objects a page repeats at least.
    private static let minOverlap = 4
    /// After a page that begins beyond the known objects, the overlap grows by this factor.
    private static let overlapGrowth = 8
    /// The reading is given up after this many such pages.
    private static let maxMisses = 20

    /// - Parameters:
    ///   - noun: Names the objects in an error, such as "queues".
    ///   - read: Requests a page by its number and size. The order of the objects must not change.
    package static func readAll<Item, ID: Hashable>(
        _ noun: String, id: (Item) -> ID, _ read: (_ number: Int, _ size: Int) async throws(EndpointError) -> Page<Item>
    ) async throws(EndpointError) -> Page<Item> {
        var items: [Item] = []
        var knownIDs: Set<ID> = []
        var unreadableCount = 0
        var position = 0
        var overlap = minOverlap
        var misses = 0
        while true {
            let (number, size) = page(beginningBy: max(0, position - overlap))
            let page = try await read(number, size)
            let start = (number - 1) * size
            // Instead of a page that no longer exists, an endpoint returns an empty one or the first.
            let repeated = page.page == number ? page.items.prefix(position - start) : []
            guard start == 0 || repeated.contains(where: { knownIDs.contains(id($0)) }) else {
                misses += 1
                guard misses < maxMisses else { throw .malformed("the pages of the \(noun) do not fit together") }
                overlap = min(overlap * overlapGrowth, position)
                continue
            }
            items += page.items.filter { knownIDs.insert(id($0)).inserted }
            // An unreadable object may be on two pages, so only the highest count is certain.
            unreadableCount = max(unreadableCount, page.unreadableCount)
            if number >= page.pageCount || page.items.isEmpty { break }
            position = start + size
            overlap = minOverlap
        }
        var list = Page(whole: items)
        list.unreadableCount = unreadableCount
        return list
    }

    /// The page that begins at or before an index and reaches furthest. A page can begin only at a multiple of its size.
    private static func page(beginningBy index: Int) -> (number: Int, size: Int) {
        func number(_ size: Int) -> Int { index / size + 1 }
        let largest = EndpointCapabilities.largestPage
        let size = (largest / 2...largest).max { number($0) * $0 < number($1) * $1 } ?? largest
        return (number(size), size)
    }
}
