/// `confirm.select` (RabbitMQ, "Publisher Confirms").
package struct ConfirmSelect: MethodPayload, Hashable, Sendable {
    package static let id = MethodID(classID: 85, methodID: 10)
    /// Whether the peer should send no reply.
    package var noWait: Bool

    package init(noWait: Bool = false) {
        self.noWait = noWait
    }

    /// - Throws: If the arguments are truncated or malformed.
    package init(decoding reader: inout WireReader) throws(WireError) {
        let bits = try reader.readUInt8()
        noWait = bits & 1 != 0
    }

    package func encodeArguments(into writer: inout WireWriter) {
        writer.write(UInt8(noWait ? 1 : 0))
    }
}

/// `confirm.select-ok` (RabbitMQ, "Publisher Confirms").
package struct ConfirmSelectOK: EmptyMethod, Hashable, Sendable {
    package static let id = MethodID(classID: 85, methodID: 11)

    package init() {}
}
