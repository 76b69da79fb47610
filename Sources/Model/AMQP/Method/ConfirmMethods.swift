/// `confirm.select` (RabbitMQ, "Publisher Confirms").
public struct ConfirmSelect: MethodPayload, Hashable, Sendable {
    /// Class 85, method 10.
    public static let id = MethodID(classID: 85, methodID: 10)
    /// No reply is wanted.
    public var noWait: Bool

    /// A method with these arguments.
    public init(noWait: Bool = false) {
        self.noWait = noWait
    }

    /// - Throws: If the arguments behind the method id are cut short or malformed.
    public init(decoding reader: inout WireReader) throws(WireError) {
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
    }

    /// Writes the arguments behind the method id.
    public func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(noWait ? 1 : 0))
    }
}

/// `confirm.select-ok` (RabbitMQ, "Publisher Confirms").
public struct ConfirmSelectOK: EmptyMethod, Hashable, Sendable {
    /// Class 85, method 11.
    public static let id = MethodID(classID: 85, methodID: 11)

    /// The method has no arguments.
    public init() {}
}
