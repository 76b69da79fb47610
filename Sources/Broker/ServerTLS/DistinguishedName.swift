internal import SwiftASN1

/// The subject or the issuer of a certificate (RFC 5280 §4.1.2.4). SwiftNIO SSL verifies certificates, but does not
/// expose their names.
struct DistinguishedName {
    private struct Attribute {
        /// The attribute's object identifier, such as "2.5.4.3" for the common name.
        let type: String
        let value: ASN1Node
    }

    /// The comma-separated parts of the name, in the certificate's order. A part usually has a single attribute, such
    /// as "O=Example".
    private let parts: [[Attribute]]

    /// The names in a certificate (RFC 5280 §4.1).
    ///
    /// - Throws: `ASN1Error` if the bytes are not a certificate.
    static func names(ofCertificate bytes: [UInt8]) throws -> (issuer: DistinguishedName, subject: DistinguishedName) {
        // Parse as BER rather than the stricter DER, because TLS accepts a certificate whose lengths have more bytes
        // than they need.
        let certificate = try BER.parse(bytes)
        let signedPart = try certificate.elements(atLeast: 1)[0]
        // The fields are an optional version, and then serial number, algorithm, issuer, validity, subject and key.
        let fields = try signedPart.elements(atLeast: 6)
        let hasVersion = fields[0].identifier.tagClass == .contextSpecific
        let serialNumberIndex = hasVersion ? 1 : 0
        let issuer = try DistinguishedName(fields[serialNumberIndex + 2])
        let subject = try DistinguishedName(fields[serialNumberIndex + 4])
        return (issuer, subject)
    }

    /// Reads a name, which is a sequence of sets of attributes. Each attribute is a pair of a type and a value.
    init(_ name: ASN1Node) throws {
        parts = try name.elements().map { set in
            try set.elements(atLeast: 1).map { attribute in
                let pair = try attribute.elements(atLeast: 2)
                return Attribute(type: try pair[0].objectIdentifier(), value: pair[1])
            }
        }
    }

    /// The name as in RFC 4514, with the last part first: "CN=orders,O=Example". Where the RFC leaves a choice, this
    /// follows RabbitMQ 3.10, so that a certificate maps to the same user name in both brokers.
    var text: String {
        func formatted(_ attribute: Attribute) -> String {
            let label = Self.labels[attribute.type] ?? attribute.type
            return "\(label)=\(Self.escaped(attribute.value))"
        }
        let partTexts = parts.reversed().map { attributes in attributes.map(formatted).joined(separator: "+") }
        return partTexts.joined(separator: ",")
    }

    /// The common names, joined by commas as in RabbitMQ; nil if there is none, or if one is not valid text.
    var commonName: String? {
        let values = parts.joined().filter { Self.labels[$0.type] == "CN" }.map(\.value.text)
        guard !values.isEmpty, !values.contains(nil) else { return nil }
        return values.compactMap { $0 }.joined(separator: ",")
    }

    /// The labels of attribute types. Other types, including the street (2.5.4.9), are written as dotted numbers.
    private static let labels = [
        "2.5.4.3": "CN", "2.5.4.4": "SN", "2.5.4.5": "SERIALNUMBER", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST",
        "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.12": "TITLE", "2.5.4.42": "GIVENNAME", "2.5.4.43": "INITIALS",
        "2.5.4.44": "GENERATIONQUALIFIER", "2.5.4.65": "PSEUDONYM", "0.9.2342.19200300.100.1.1": "UID",
        "0.9.2342.19200300.100.1.25": "DC", "1.2.840.113549.1.9.1": "EMAILADDRESS",
    ]

    /// Escapes a value as in RFC 4514 §2.4, so that a value with a comma cannot be mistaken for several attributes. A
    /// value that is not text becomes "#" and its encoding in hexadecimal.
    private static func escaped(_ value: ASN1Node) -> String {
        guard let text = value.text else { return "#" + value.encodedBytes.map(hex).joined() }
        let lastIndex = text.utf8.count - 1
        return text.utf8.enumerated().map { index, byte in
            // The range leaves out the tilde, because RabbitMQ escapes that too.
            let isPlainASCII = (UInt8(ascii: " ")..<UInt8(ascii: "~")).contains(byte)
            guard isPlainASCII else { return "\\" + hex(byte) }
            let character = Character(Unicode.Scalar(byte))
            let isLeadingHash = character == "#" && index == 0
            let isAtEdge = index == 0 || index == lastIndex
            let isOuterSpace = character == " " && isAtEdge
            let isAlwaysEscaped = #""+,;<>\"#.contains(character)
            let isSpecial = isAlwaysEscaped || isLeadingHash || isOuterSpace
            return isSpecial ? "\\\(character)" : "\(character)"
        }.joined()
    }

    private static func hex(_ byte: UInt8) -> String {
        (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
    }
}
