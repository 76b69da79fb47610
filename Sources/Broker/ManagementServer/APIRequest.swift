internal import WarrenFiles
internal import WarrenManagementModel

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A request in the form that the routes use, which is independent of the HTTP library.
struct APIRequest: Sendable {
    /// The parts of the path, each percent-decoded, so that a vhost "/" is one part.
    let path: [String]
    /// The query parameters. If a name is repeated, its last value is used.
    let query: [String: String]
    private let queryPairs: [(name: String, value: String)]
    /// The `X-Reason` header. When this request closes an AMQP connection, that connection's client is given this text.
    let reason: String?
    let client: APIClient
    var body: [UInt8]
    /// The user who sent the request. It is empty until the password has been checked.
    var user = ""
    /// The values of the route's path parameters, such as ":vhost" (see ``APIRoute``).
    var parameters: [String: String] = [:]

    /// Parses the target of a request line. Returns nil if the path is not under `/api` or `/metrics`, or if the target
    /// is not valid percent-encoded UTF-8.
    init?(target: String, reason: String? = nil, body: [UInt8] = [], client: APIClient = APIClient()) {
        let parts = target.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        guard let path = parts.first, path.hasPrefix("/") else { return nil }
        guard let segments = Self.decodeSegments(of: path) else { return nil }
        let isBelowAPI = segments.first == "api" && segments.count > 1
        guard isBelowAPI || segments.first == "metrics" else { return nil }
        let encodedQuery = parts.dropFirst().first ?? ""
        guard let pairs = Self.decodeQuery(encodedQuery) else { return nil }
        self.path = segments
        query = Dictionary(pairs, uniquingKeysWith: { _, lastValue in lastValue })
        queryPairs = pairs
        self.reason = reason
        self.body = body
        self.client = client
    }

    /// The percent-decoded names and values of a query; nil if the encoding is broken.
    private static func decodeQuery(_ query: Substring) -> [(name: String, value: String)]? {
        var pairs: [(name: String, value: String)] = []
        for pair in query.split(separator: "&") {
            let nameAndValue = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let encodedValue = nameAndValue.count > 1 ? String(nameAndValue[1]).plusesAsSpaces : ""
            guard let name = String(nameAndValue[0]).percentDecoded, let value = encodedValue.percentDecoded else {
                return nil
            }
            pairs.append((name, value))
        }
        return pairs
    }

    /// The percent-decoded parts of an absolute path; nil if the encoding is broken.
    private static func decodeSegments(of path: Substring) -> [String]? {
        var segments: [String] = []
        for part in path.dropFirst().split(separator: "/", omittingEmptySubsequences: false) {
            guard let decoded = String(part).percentDecoded else { return nil }
            segments.append(decoded)
        }
        // "/api/queues/" is "/api/queues".
        if segments.last == "" { segments.removeLast() }
        return segments
    }

    /// All values of a query parameter that may be repeated, as in `family=a&family=b`.
    func values(of name: String) -> [String] { queryPairs.filter { $0.name == name }.map(\.value) }

    /// The value of the path parameter ":name". Throws if the route has no such parameter.
    func parameter(_ name: String) throws(APIFailure) -> String {
        guard let text = parameters[name] else {
            throw APIFailure(status: 500, error: "internal_error", reason: "the route has no part :\(name)")
        }
        return text
    }

    /// The queue, exchange or policy that the path names by ":vhost" and ":name".
    func object() throws(APIFailure) -> ObjectID {
        ObjectID(vhost: try parameter("vhost"), name: try parameter("name"))
    }

    /// The maximum number of JSON values in a body. It is limited because parsed JSON takes up to 40 times the memory
    /// of its text. Even the largest argument table of a queue stays below this limit.
    static let maxValues = 131_072

    /// The body as JSON.
    /// - Throws: A 400 that names an invalid field or an exceeded limit, or else says `not_json`, as RabbitMQ does.
    func json<Value: Decodable>(_ type: Value.Type, maxValues: Int = maxValues) throws(APIFailure) -> Value {
        try checkBodyExtent(maxValues: maxValues)
        do {
            // An empty body means no settings.
            return try JSONDecoder().decode(type, from: Data(body.isEmpty ? Array("{}".utf8) : body))
        } catch let failure as APIFailure {
            throw failure
        } catch DecodingError.keyNotFound(let key, _) {
            throw .bad("[{key_missing,\(key.stringValue)}]")
        } catch DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context) {
            throw .bad("'\(context.codingPath.map(\.stringValue).joined(separator: "."))' has the wrong type")
        } catch {
            throw .bad("not_json")
        }
    }

    /// Throws if the body has too many values or is nested too deeply to be decoded safely.
    private func checkBodyExtent(maxValues: Int) throws(APIFailure) {
        // Reject UTF-16 and UTF-32, which the decoder accepts but `JSONExtent` would measure wrongly. They contain zero
        // bytes, which JSON in UTF-8 never does.
        guard !body.contains(0) else { throw .bad("not_json") }
        let extent = JSONExtent(Data(body))
        guard extent.values <= maxValues else { throw .bad("more than \(maxValues) values") }
        guard extent.depth <= JSONExtent.maxDepth else { throw .bad("nested more than \(JSONExtent.maxDepth) deep") }
    }
}

extension String {
    /// The text without percent-encoding; nil if the encoding is broken or not UTF-8.
    var percentDecoded: String? {
        guard utf8.contains(UInt8(ascii: "%")) else { return self }
        var bytes: [UInt8] = []
        var rest = Substring(self).utf8
        func readHexDigit() -> Int? { rest.popFirst().flatMap { Character(Unicode.Scalar($0)).hexDigitValue } }
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            guard let high = readHexDigit(), let low = readHexDigit() else { return nil }
            bytes.append(UInt8(high << 4 | low))
        }
        return String(validating: bytes, as: UTF8.self)
    }

    /// The text with each `+` decoded as a space, as in a URL query.
    var plusesAsSpaces: String { String(map { $0 == "+" ? " " : $0 }) }

    /// The text with everything but letters, digits and `-._` percent-encoded, and a space written as `+`. This matches
    /// `mochiweb_util:quote_plus`, which RabbitMQ uses for the `properties_key` of a binding.
    var quotedPlus: String {
        var text = ""
        for byte in utf8 {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"):
                text.unicodeScalars.append(Unicode.Scalar(byte))
            case UInt8(ascii: " "):
                text += "+"
            default:
                let digits = Array("0123456789ABCDEF")
                let highDigit = digits[Int(byte >> 4)]
                let lowDigit = digits[Int(byte & 0x0F)]
                text += "%\(highDigit)\(lowDigit)"
            }
        }
        return text
    }
}
