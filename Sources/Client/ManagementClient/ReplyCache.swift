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
    /// The lifetime for lists of all queues, which are rarely polled. Caching them for long costs little, because the
    /// caller keeps their items anyway.
    static let longLifetime = Duration.seconds(900)

    private let entries = Mutex<[String: Entry]>([:])

    /// - Parameter convert: Converts an item as the broker sent it into the item that is cached and returned.
    func list<Sent: Decodable & Sendable, Item>(
        in body: ByteBuffer, for request: HTTPTransport.Request, lifetime: Duration, convert: (Sent) -> Item
    ) throws(EndpointError) -> RemoteList<Item> {
        let last = entries.withLock { $0[request.path] }
        let lastList = last?.list as? RemoteList<Item>
        let bodyHash = body.withUnsafeReadableBytes(Self.hash)
        if let last, let lastList, last.bodyHash == bodyHash {
            keep(last, for: request.path, lifetime: lifetime)
            return lastList
        }
        let ranges = body.withUnsafeReadableBytes(Self.objectRanges)
        let hashes = body.withUnsafeReadableBytes { bytes in
            ranges.map { Self.hash(UnsafeRawBufferPointer(rebasing: bytes[$0])) }
        }
        let lastItems = lastList?.items ?? []
        let lastPlaces = Dictionary(zip(last?.itemHashes ?? [], lastItems.indices)) { first, _ in first }
        // Replace the unchanged objects with `null` so that the decoder skips them, then fill them in from the last
        // list.
        let unchanged = zip(ranges, hashes).filter { lastPlaces[$0.1] != nil }.map(\.0)
        let changed: RemoteList<Sent?> = try HTTPTransport.decode(
            Self.replacingWithNull(unchanged, in: body), what: request.resource)
        let items = zip(changed.items, hashes).compactMap { sent, hash in
            sent.map(convert) ?? lastPlaces[hash].map { lastItems[$0] }
        }
        guard items.count == hashes.count, items.count == changed.items.count else {
            // The reply is not a plain list of objects.
            let whole: RemoteList<Sent> = try HTTPTransport.decode(body, what: request.resource)
            return whole.replacingItems(by: whole.items.map(convert))
        }
        let list = changed.replacingItems(by: items)
        keep(Entry(bodyHash: bodyHash, itemHashes: hashes, list: list), for: request.path, lifetime: lifetime)
        return list
    }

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

    /// Finds the byte ranges of the objects in the outermost arrays of a JSON text. Validation is left to the decoder.
    private static func objectRanges(in bytes: UnsafeRawBufferPointer) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        var isInArray = false
        var isInString = false
        var depth = 0
        var start = 0
        var place = 0
        while place < bytes.count {
            switch bytes[place] {
            case UInt8(ascii: "\\"): place += 1
            case UInt8(ascii: "\""): isInString.toggle()
            case _ where isInString: break
            case UInt8(ascii: "[") where depth == 0: isInArray = true
            case UInt8(ascii: "]") where depth == 0: isInArray = false
            case UInt8(ascii: "{") where isInArray:
                if depth == 0 { start = place }
                depth += 1
            case UInt8(ascii: "}") where depth > 0:
                depth -= 1
                if depth == 0 { ranges.append(start..<place + 1) }
            default: break
            }
            place += 1
        }
        return ranges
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
