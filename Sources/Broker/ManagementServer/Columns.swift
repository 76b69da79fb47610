internal import HTTPTypes

/// The fields that a query asks for: `columns=name,message_stats.publish`. Names of missing fields are ignored.
struct Columns {
    /// The maximum number of dot-separated names in one column. For example, `message_stats.publish` has two.
    private static let maxDepth = 16

    /// Whether the whole value is asked for; otherwise `parts` names some of its fields.
    private var isWhole = false
    /// The requested fields by their names in UTF-8, each with the columns that are requested inside it.
    private var parts: [ArraySlice<UInt8>: Columns] = [:]

    private init() {}

    /// Nil if the query asks for all fields. Throws for a column with too many dots.
    init?(_ query: [String: String]) throws(APIFailure) {
        guard let list = query["columns"] else { return nil }
        for column in list.split(separator: ",") {
            let path = column.split(separator: ".")
            guard path.count <= Self.maxDepth else { throw .bad("columns: a column has up to \(Self.maxDepth) parts") }
            if !path.isEmpty { add(path[...]) }
        }
    }

    /// Adds a column by its path of field names, such as `["message_stats", "publish"]`. An empty path selects the
    /// whole value.
    private mutating func add(_ path: ArraySlice<Substring>) {
        guard let name = path.first else {
            isWhole = true
            return
        }
        parts[ArraySlice(name.utf8), default: Columns()].add(path.dropFirst())
    }

    /// The columns for a paged reply: these columns apply to its `items`, and all of the page's counts are kept.
    var ofPage: Columns {
        var page = Columns()
        for name in "page page_count page_size total_count filtered_count item_count".split(separator: " ") {
            page.add([name])
        }
        page.parts[ArraySlice("items".utf8)] = self
        return page
    }

    /// Appends `value` to `text`, keeping only the requested fields of an object, or of each item of an array. Any
    /// other value, and one that is requested as a whole, is copied unchanged.
    func write(_ value: WrittenJSON, into text: inout [UInt8]) {
        if !isWhole, let items = value.items {
            text.append(items, in: "[", "]") { item, text in write(item, into: &text) }
        } else if !isWhole, let fields = value.fields {
            let requestedFields = fields.compactMap { field in
                parts[field.name].map { columns in (field: field, columns: columns) }
            }
            text.append(requestedFields, in: "{", "}") { part, text in
                text += "\"".utf8
                text += part.field.name
                text += "\":".utf8
                part.columns.write(part.field.value, into: &text)
            }
        } else {
            text += value.bytes
        }
    }
}

extension APIReply {
    /// The reply to a GET, sorted and reduced to the columns that the query asks for. Only an array is sorted here. A
    /// paged reply is an object, and its items were sorted before paging.
    func shaped(by query: [String: String]) throws(APIFailure) -> APIReply {
        guard status == 200, headers[.contentType] == "application/json" else { return self }
        var reply = self
        if let order = RequestedOrder(query), let items = WrittenJSON(bytes: body[...]).items {
            reply.body = []
            let sortedItems = order.positions(of: items).map { items[$0] }
            reply.body.append(sortedItems, in: "[", "]") { item, text in text += item.bytes }
        }
        if let columns = try Columns(query) {
            let fullReply = WrittenJSON(bytes: reply.body[...])
            reply.body = []
            let replyColumns = isPage ? columns.ofPage : columns
            replyColumns.write(fullReply, into: &reply.body)
        }
        return reply
    }
}

extension [UInt8] {
    /// Appends a JSON array or object: the bracket `start`, the parts with commas between them, and the bracket `end`.
    /// `write` appends one part.
    fileprivate mutating func append<Part>(
        _ parts: [Part], in start: Unicode.Scalar, _ end: Unicode.Scalar, _ write: (Part, inout [UInt8]) -> Void
    ) {
        append(UInt8(ascii: start))
        for (index, part) in parts.enumerated() {
            if index > 0 { append(UInt8(ascii: ",")) }
            write(part, &self)
        }
        append(UInt8(ascii: end))
    }
}
