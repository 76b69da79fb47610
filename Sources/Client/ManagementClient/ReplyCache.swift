import Dispatch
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

    /// How many objects one thread decodes at a time.
    private static let objectsPerPart = 500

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
        let changedRanges = zip(ranges, hashes).compactMap { range, hash in lastIndexByHash[hash] == nil ? range : nil }
        var changedItems = (Self.objects(at: changedRanges, in: body) as [Sent?]).makeIterator()
        let items = hashes.compactMap { hash in
            lastIndexByHash[hash].map { lastItems[$0] } ?? changedItems.next()?.map(convert)
        }

        // What is left without the objects tells whether this is a page, and which.
        let frame: RemoteList<Sent?>? = try? HTTPTransport.decode(
            Self.replacingWithNull(ranges, in: body), what: request.resource)
        guard let frame, frame.items.count == ranges.count, items.isEmpty == ranges.isEmpty else {
            // The reply is no plain list of objects, or none of them can be read.
            let wholeList: RemoteList<Sent> = try HTTPTransport.decode(body, what: request.resource)
            return wholeList.replacingItems(by: wholeList.items.map(convert))
        }
        var list = frame.replacingItems(by: items)
        list.page.unreadableCount = ranges.count - items.count
        // The hashes of a list with a gap would not match its objects.
        if list.page.unreadableCount == 0 {
            keep(Entry(bodyHash: bodyHash, itemHashes: hashes, list: list), for: request.path, lifetime: lifetime)
        }
        return list
    }

    /// Decodes objects on all processors. One that cannot be decoded is nil.
    private static func objects<Item: Decodable & Sendable>(at ranges: [Range<Int>], in body: ByteBuffer) -> [Item?] {
        let parts = stride(from: 0, to: ranges.count, by: objectsPerPart).map { ranges[$0...].prefix(objectsPerPart) }
        let decoded = Mutex([[Item?]](repeating: [], count: parts.count))
        DispatchQueue.concurrentPerform(iterations: parts.count) { index in
            let texts = parts[index].compactMap {
                body.getSlice(at: body.readerIndex + $0.lowerBound, length: $0.count)
            }
            let items: [Item?] = objects(in: texts)
            decoded.withLock { $0[index] = items }
        }
        return decoded.withLock { $0.flatMap { $0 } }
    }

    /// Decodes the objects together, and each alone only if that fails.
    private static func objects<Item: Decodable>(in texts: [ByteBuffer]) -> [Item?] {
        var array = ByteBuffer(staticString: "[")
        for (index, text) in texts.enumerated() {
            if index > 0 { array.writeStaticString(",") }
            array.writeImmutableBuffer(text)
        }
        array.writeStaticString("]")
        if let items: [Item] = try? HTTPTransport.decode(array, what: "a list") { return items }
        return texts.map { try? HTTPTransport.decodeObject($0, what: "an object") as Item }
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
