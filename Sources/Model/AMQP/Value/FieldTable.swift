/// An AMQP field table: name-value pairs in the order in which they were received (AMQP 0-9-1 §4.2.5.5).
public struct FieldTable: Hashable, Sendable, ExpressibleByDictionaryLiteral {
    /// One name and its value.
    public struct Pair: Hashable, Sendable {
        /// The name, which need not be unique within a table.
        public var name: String
        /// The value with its AMQP type.
        public var value: FieldValue

        /// Creates a pair. The name may have up to 255 bytes.
        public init(name: String, value: FieldValue) {
            self.name = name
            self.value = value
        }
    }

    /// The limit on the nesting depth of tables and arrays. They are read recursively, so unlimited nesting could
    /// overflow the stack.
    public static let nestingLimit = 32
    /// The maximum size of an encoded table in bytes, so that the table and its method fit into one frame of 128 KiB.
    public static let byteLimit = 130_000

    /// The pairs in the order in which they are encoded.
    public private(set) var pairs: [Pair] = []

    /// An empty table.
    public init() {}

    /// Creates a table that keeps the pairs in this order, even if a name occurs twice.
    public init(_ pairs: [Pair]) { self.pairs = pairs }

    /// Creates a table whose pairs are in the order of the literal.
    public init(dictionaryLiteral elements: (String, FieldValue)...) {
        pairs = elements.map { name, value in Pair(name: name, value: value) }
    }

    /// Whether the table has no pairs.
    public var isEmpty: Bool { pairs.isEmpty }

    /// The value of the first pair with this name. Setting a value replaces that pair's value, or appends a pair if
    /// there is none. Setting nil removes the pair.
    public subscript(name: String) -> FieldValue? {
        get { pairs.first { $0.name == name }?.value }
        set {
            let index = pairs.firstIndex { $0.name == name }
            switch (index, newValue) {
            case (let index?, let value?): pairs[index].value = value
            case (let index?, nil): pairs.remove(at: index)
            case (nil, let value?): pairs.append(Pair(name: name, value: value))
            case (nil, nil): break
            }
        }
    }

    /// Sorts the pairs by name, as RabbitMQ does with a message's headers after it has modified them.
    public mutating func sort() {
        // Pairs with the same name keep their order.
        let sortedIndices = pairs.indices.sorted { left, right in
            let leftName = pairs[left].name.utf8
            let rightName = pairs[right].name.utf8
            if leftName.elementsEqual(rightName) { return left < right }
            return leftName.lexicographicallyPrecedes(rightName)
        }
        pairs = sortedIndices.map { pairs[$0] }
    }

    /// An error text if the table is nested too deeply, has a name that is too long, or is too large when encoded. Nil
    /// if the table is valid.
    ///
    /// An invalid table cannot be sent, and could not be decoded from disk after a restart. Only tables that were
    /// converted from JSON can be invalid.
    public var flaw: String? {
        if let flaw = flaw(depth: 0) { return flaw }
        var writer = WireWriter()
        writer.write(self)
        return writer.count > Self.byteLimit ? "all together they have up to \(Self.byteLimit) bytes" : nil
    }

    /// States the first limit that the table breaks, on the length of a name or on nesting; nil if it breaks none.
    /// `depth` is the number of tables and arrays that enclose this table.
    fileprivate func flaw(depth: Int) -> String? {
        guard depth < Self.nestingLimit else { return Self.tooDeep }
        for pair in pairs {
            guard pair.name.utf8.count <= UInt8.max else { return "a name among them has up to 255 bytes" }
            if let flaw = pair.value.flaw(depth: depth) { return flaw }
        }
        return nil
    }

    fileprivate static let tooDeep = "tables and arrays are nested up to \(nestingLimit) deep"

    mutating func append(_ name: String, _ value: FieldValue) { pairs.append(Pair(name: name, value: value)) }
}

extension FieldValue {
    /// Describes the first limit that a table or array in this value exceeds; nil if there is none. `depth` is the
    /// nesting depth of the value's container.
    fileprivate func flaw(depth: Int) -> String? {
        switch self {
        case .table(let table): return table.flaw(depth: depth + 1)
        case .array(let values):
            guard depth + 1 < FieldTable.nestingLimit else { return FieldTable.tooDeep }
            for value in values { if let flaw = value.flaw(depth: depth + 1) { return flaw } }
            return nil
        default: return nil
        }
    }
}
