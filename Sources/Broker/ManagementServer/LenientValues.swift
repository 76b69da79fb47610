internal import WarrenManagementModel

/// A boolean of a request's body. `rabbitmqadmin` writes it as a string: `"durable": "true"`.
struct LenientBool: Decodable {
    let value: Bool

    init(from decoder: any Decoder) throws {
        switch try JSONValue(from: decoder) {
        case true, "true": value = true
        case false, "false": value = false
        default: throw APIFailure.field(of: decoder, mustBe: "true or false")
        }
    }
}

/// A whole number of a request's body. It may be written as a string, `"count": "1"`; a fraction is cut off.
struct LenientInt: Decodable {
    let value: Int

    init(from decoder: any Decoder) throws {
        let integer: Int? =
            switch try JSONValue(from: decoder) {
            case .integer(let number): number
            case .number(let number): Int(exactly: number.rounded(.towardZero))
            case .string(let text): Int(text)
            default: nil
            }
        guard let integer else { throw APIFailure.field(of: decoder, mustBe: "a whole number") }
        value = integer
    }
}

/// An object of a request's body. PHP and Erlang write an empty one as `[]`.
struct LenientObject: Decodable {
    let value: [String: JSONValue]

    init(from decoder: any Decoder) throws {
        switch try JSONValue(from: decoder) {
        case .object(let fields): value = fields
        case []: value = [:]
        default: throw APIFailure.field(of: decoder, mustBe: "an object")
        }
    }
}

extension APIFailure {
    fileprivate static func field(of decoder: any Decoder, mustBe kind: String) -> APIFailure {
        .bad("'\(decoder.codingPath.map(\.stringValue).joined(separator: "."))' must be \(kind)")
    }
}
