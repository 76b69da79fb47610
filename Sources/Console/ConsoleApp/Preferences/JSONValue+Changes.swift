import Foundation
import WarrenManagementModel

extension JSONValue {
    init(encoding value: some Encodable) throws {
        self = try JSONDecoder().decode(JSONValue.self, from: JSONEncoder().encode(value))
    }

    /// This value with the changes that turned `old` into `new`. `old` is the part of it that was understood, and the
    /// rest is kept.
    func applying(changesFrom old: JSONValue?, to new: JSONValue) -> JSONValue {
        switch (self, old, new) {
        case (.object(var fields), .object(let oldFields), .object(let newFields)):
            for name in oldFields.keys where newFields[name] == nil { fields[name] = nil }
            for (name, value) in newFields where value != oldFields[name] || fields[name] == nil {
                fields[name] = fields[name]?.applying(changesFrom: oldFields[name], to: value) ?? value
            }
            return .object(fields)
        // A list of objects is a set, such as the mutes. A list of texts has an order, and is replaced.
        case (.array(let items), .array(let oldItems), .array(let newItems)) where items.contains(where: \.isObject):
            let removedItems = oldItems.filter { !newItems.contains($0) }
            let keptItems = items.filter { item in !removedItems.contains(where: item.includes) }
            return .array(keptItems + newItems.filter { !oldItems.contains($0) })
        default: return new
        }
    }

    private var isObject: Bool { if case .object = self { true } else { false } }

    /// Whether this is `other`, perhaps with more fields.
    private func includes(_ other: JSONValue) -> Bool {
        guard case .object(let fields) = self, case .object(let otherFields) = other else { return self == other }
        return otherFields.allSatisfy { name, value in fields[name]?.includes(value) ?? false }
    }
}
