extension FieldValue {
    /// Reads a type letter (see the cases of ``FieldValue``), and then a value of that type. `depth` is the nesting
    /// depth of the table or array that contains the value.
    init(_ reader: inout WireReader, depth: Int) throws(WireError) {
        switch try reader.readUInt8() {
        case UInt8(ascii: "t"): self = .boolean(try reader.readUInt8() != 0)
        case UInt8(ascii: "b"): self = .int8(Int8(bitPattern: try reader.readUInt8()))
        case UInt8(ascii: "B"): self = .uint8(try reader.readUInt8())
        case UInt8(ascii: "s"): self = .int16(Int16(bitPattern: try reader.readUInt16()))
        case UInt8(ascii: "u"): self = .uint16(try reader.readUInt16())
        case UInt8(ascii: "I"): self = .int32(Int32(bitPattern: try reader.readUInt32()))
        case UInt8(ascii: "i"): self = .uint32(try reader.readUInt32())
        case UInt8(ascii: "l"), UInt8(ascii: "L"): self = .int64(Int64(bitPattern: try reader.readUInt64()))
        case UInt8(ascii: "f"): self = .float(Float(bitPattern: try reader.readUInt32()))
        case UInt8(ascii: "d"): self = .double(Double(bitPattern: try reader.readUInt64()))
        case UInt8(ascii: "D"): self = .decimal(scale: try reader.readUInt8(), try reader.readUInt32())
        case UInt8(ascii: "S"): self = .bytes(try reader.readLongByteArray())
        case UInt8(ascii: "x"): self = .binary(try reader.readLongByteArray())
        case UInt8(ascii: "T"): self = .timestamp(try reader.readUInt64())
        case UInt8(ascii: "V"): self = .void
        case UInt8(ascii: "F"):
            var inner = WireReader(try reader.readLongBytes())
            self = .table(try FieldTable(&inner, depth: depth + 1))
        case UInt8(ascii: "A"):
            guard depth + 1 < FieldTable.nestingLimit else { throw .malformed }
            var inner = WireReader(try reader.readLongBytes())
            var values: [FieldValue] = []
            while inner.remaining > 0 { values.append(try FieldValue(&inner, depth: depth + 1)) }
            self = .array(values)
        default:
            throw .malformed
        }
    }

    /// Writes the letter that marks the value's type, and then the value.
    func encode(into writer: inout WireWriter) {
        func writeType(_ letter: Unicode.Scalar) { writer.write(UInt8(ascii: letter)) }
        switch self {
        case .boolean(let value):
            writeType("t")
            writer.write(UInt8(value ? 1 : 0))
        case .int8(let value):
            writeType("b")
            writer.write(UInt8(bitPattern: value))
        case .uint8(let value):
            writeType("B")
            writer.write(value)
        case .int16(let value):
            writeType("s")
            writer.write(UInt16(bitPattern: value))
        case .uint16(let value):
            writeType("u")
            writer.write(value)
        case .int32(let value):
            writeType("I")
            writer.write(UInt32(bitPattern: value))
        case .uint32(let value):
            writeType("i")
            writer.write(value)
        case .int64(let value):
            writeType("l")
            writer.write(UInt64(bitPattern: value))
        case .float(let value):
            writeType("f")
            writer.write(value.bitPattern)
        case .double(let value):
            writeType("d")
            writer.write(value.bitPattern)
        case .decimal(let scale, let value):
            writeType("D")
            writer.write(scale)
            writer.write(value)
        case .bytes(let bytes):
            writeType("S")
            writer.write(long: bytes)
        case .binary(let bytes):
            writeType("x")
            writer.write(long: bytes)
        case .timestamp(let seconds):
            writeType("T")
            writer.write(seconds)
        case .void:
            writeType("V")
        case .table(let table):
            writeType("F")
            writer.write(table)
        case .array(let values):
            writeType("A")
            writer.writeSized { writer in
                for value in values { value.encode(into: &writer) }
            }
        }
    }
}
