package import Foundation

/// A key that one JSON object has twice. `JSONDecoder` would drop one of its values in silence.
package struct RepeatedKey {
    package let name: String
    /// The line of its second appearance, from 1.
    package let line: Int

    /// The first one in a JSON text; nil if there is none.
    package init?(in text: Data) {
        let bytes = [UInt8](text)
        var keysOfOpenObjects: [Set<ArraySlice<UInt8>>] = []
        var lastString = bytes[..<0]
        var index = 0
        while index < bytes.count {
            switch bytes[index] {
            case UInt8(ascii: "\""):
                let start = index + 1
                index = Self.endOfString(from: start, in: bytes)
                lastString = bytes[start..<index]
            case UInt8(ascii: "{"): keysOfOpenObjects.append([])
            case UInt8(ascii: "}"): _ = keysOfOpenObjects.popLast()
            case UInt8(ascii: ":") where !keysOfOpenObjects.isEmpty:
                if keysOfOpenObjects[keysOfOpenObjects.count - 1].insert(lastString).inserted { break }
                name = String(decoding: lastString, as: UTF8.self)
                line = bytes[..<index].count { $0 == UInt8(ascii: "\n") } + 1
                return
            default: break
            }
            index += 1
        }
        return nil
    }

    /// The index of the closing quotation mark, or the end of the text.
    private static func endOfString(from start: Int, in bytes: [UInt8]) -> Int {
        var index = start
        while index < bytes.count, bytes[index] != UInt8(ascii: "\"") {
            index += bytes[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return min(index, bytes.count)
    }
}
