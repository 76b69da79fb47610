import NIOCore
import Synchronization
import WarrenManagementModel

/// Decodes lists, and reuses the objects that are unchanged since the last reply for the same path. Most objects of a
/// broker are idle, and decoding one takes a hundred times as long as hashing its bytes.
final class ReplyCache: Sendable {
    private struct Entry {
        let bodyHash: Int
        let itemHashes: [Int]
        /// A `RemoteList`, whose type of item depends on the path.
        let list: any Sendable
        var expiresAt = ContinuousClock.now
    }

    /// How long a reply is kept by default.
    static let lifetime = Duration.seconds(70)
    /// How long a list of all queues is kept. Such lists are polled rarely, so they would otherwise expire between two
    /// requests. Keeping them takes little memory, because the caller holds the same items anyway.
    static let longLifetime = Duration.seconds(900)

    private let entries = Mutex<[String: Entry]>([:])

    /// Decodes the list in a reply. If the body equals the last one for the same path, the cached list is returned.
    /// Otherwise only the objects whose bytes have changed are decoded.
    ///
    /// - Parameter lifetime: How long the list stays in the cache.
    /// - Parameter convert: Converts an item as the broker sent it into the item that is cached and returned.
    func list<Sent: Decodable & Sendable, Item>(
        in body: ByteBuffer, for request: HTTPTransport.Request, lifetime: Duration, convert: (Sent) -> Item
    ) throws(EndpointError) -> RemoteList<Item> {
        let lastEntry = entries.withLock { $0[request.path] }
        let lastList = lastEntry?.list as? RemoteList<Item>
        let bodyHash = body.withUnsafeReadableBytes(Self.hash)
        if let lastEntry, let lastList, lastEntry.bodyHash == bodyHash {
            keep(lastEntry, for: request.path, lifetime: lifetime)
            return lastList
        }
        let ranges = body.withUnsafeReadableBytes(JSONList.objectRanges)
        let hashes = body.withUnsafeReadableBytes { bytes in
            ranges.map { Self.hash(UnsafeRawBufferPointer(rebasing: bytes[$0])) }
        }
        let lastItems = lastList?.items ?? []
        let lastIndexByHash = Dictionary(zip(lastEntry?.itemHashes ?? [], lastItems.indices)) { first, _ in first }
        // Replace the unchanged objects with `null` so that the decoder skips them, then fill them in from the last
        // list.
        let unchangedRanges = zip(ranges, hashes).compactMap { range, hash in
            lastIndexByHash[hash] == nil ? nil : range
        }
        let changedList: RemoteList<Sent?>
        do throws(EndpointError) {
            changedList = try HTTPTransport.decode(
                Self.replacingWithNull(unchangedRanges, in: body), what: request.resource)
        } catch {
            // This list is not cached, because its objects do not match their hashes.
            guard let list: RemoteList<Sent> = Self.readableObjects(at: ranges, in: body) else { throw error }
            return list.replacingItems(by: list.items.map(convert))
        }
        let items = zip(changedList.items, hashes).compactMap { sentItem, hash in
            sentItem.map(convert) ?? lastIndexByHash[hash].map { lastItems[$0] }
        }
        guard items.count == hashes.count, items.count == changedList.items.count else {
            // The byte ranges do not match the decoded items, so the reply is not a plain list of objects. Decode all
            // of it, and do not cache it.
            let wholeList: RemoteList<Sent> = try HTTPTransport.decode(body, what: request.resource)
            return wholeList.replacingItems(by: wholeList.items.map(convert))
        }
        let list = changedList.replacingItems(by: items)
        keep(Entry(bodyHash: bodyHash, itemHashes: hashes, list: list), for: request.path, lifetime: lifetime)
        return list
    }

    /// Decodes each object alone, so that a bad one costs only itself. Nil if the reply is no list, or if none of its
    /// objects can be read.
    private static func readableObjects<Item>(at ranges: [Range<Int>], in body: ByteBuffer) -> RemoteList<Item>? {
        let frame: RemoteList<Item?>? = try? HTTPTransport.decode(replacingWithNull(ranges, in: body), what: "a list")
        let items = ranges.compactMap { range -> Item? in
            let object = body.getSlice(at: body.readerIndex + range.lowerBound, length: range.count)
            return object.flatMap { try? HTTPTransport.decodeObject($0, what: "an object") }
        }
        guard var list = frame?.replacingItems(by: items), !items.isEmpty else { return nil }
        list.page.unreadableCount = ranges.count - items.count
        return list
    }

    /// Stores an entry with a new expiry time, and drops the entries that have expired.
    private func keep(_ entry: Entry, for path: String, lifetime: Duration) {
        let now = ContinuousClock.now
        entries.withLock { entries in
            entries = entries.filter { $0.value.expiresAt > now }
            entries[path] = entry
            entries[path]?.expiresAt = now + lifetime
        }
    }

    private static func hash(_ bytes: UnsafeRawBufferPointer) -> Int {
        var hasher = Hasher()
        hasher.combine(bytes: bytes)
        return hasher.finalize()
    }

    private static func replacingWithNull(_ ranges: [Range<Int>], in body: ByteBuffer) -> ByteBuffer {
        guard !ranges.isEmpty else { return body }
        return body.withUnsafeReadableBytes { bytes in
            var result = ByteBuffer()
            var end = 0
            for range in ranges {
                result.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[end..<range.lowerBound]))
                result.writeStaticString("null")
                end = range.upperBound
            }
            result.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[end...]))
            return result
        }
    }
}
