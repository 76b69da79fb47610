import SwiftASN1
import Testing

@testable import WarrenServerTLS

@Suite("names in certificates")
struct DistinguishedNameTests {
    /// A name with one attribute, a common name unless `type` says otherwise. The value is a string with this tag.
    private func name(type: [UInt8] = [0x55, 4, 3], tag: UInt8, _ bytes: [UInt8]) throws -> DistinguishedName {
        func element(_ tag: UInt8, _ contents: [UInt8]) -> [UInt8] { [tag, UInt8(contents.count)] + contents }
        let name = element(0x30, element(0x31, element(0x30, element(0x06, type) + element(tag, bytes))))
        return try DistinguishedName(try DER.parse(name))
    }

    @Test("a type without a label is written in numbers, also one as large as a UUID")
    func numberedTypes() throws {
        #expect(try name(type: [0x88, 0x37, 1], tag: 0x0C, [0x61]).text == "2.999.1=a")
        let uuid: [UInt8] = [0x69, 0x83] + Array(repeating: 0xFF, count: 17) + [0x7F]
        #expect(try name(type: uuid, tag: 0x0C, [0x61]).text == "2.25.\(UInt128.max)=a")
    }

    @Test(
        "every type of string gives the same text",
        arguments: [(0x0C, [0xC3, 0xB6]), (0x14, [0xF6]), (0x1E, [0, 0xF6]), (0x1C, [0, 0, 0, 0xF6])]
            as [(UInt8, [UInt8])])
    func strings(tag: UInt8, bytes: [UInt8]) throws {
        #expect(try name(tag: tag, bytes).text == #"CN=\C3\B6"#)
        #expect(try name(tag: tag, bytes).commonName == "ö")
    }

    @Test("a value that is no text is written in hexadecimal, and names no user")
    func noText() throws {
        #expect(try name(tag: 0x0C, [0xFF]).text == "CN=#0C01FF")
        #expect(try name(tag: 0x0C, [0xFF]).commonName == nil)
        #expect(try name(tag: 0x1E, [0x61]).commonName == nil)
    }

    @Test("a certificate that is cut off is an error, and no changed byte traps")
    func damaged() throws {
        let bytes = try TestCertificate.bytes("client.pem")
        let subject = try DistinguishedName.names(ofCertificate: bytes).subject.text
        var changed = 0
        for place in bytes.indices {
            #expect(throws: ASN1Error.self) {
                try DistinguishedName.names(ofCertificate: Array(bytes[..<place]))
            }
            for byte: UInt8 in [0, 0x1E, 0x80, 0x83, 0xFF] {
                var damaged = bytes
                damaged[place] = byte
                if (try? DistinguishedName.names(ofCertificate: damaged))?.subject.text != subject { changed += 1 }
            }
        }
        #expect(changed > 0)
    }
}
