import WarrenBasics
package import WarrenChanges
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
import WarrenMonitor

// What the panels of users, permissions, vhosts, parameters and definitions share.

extension Mutation {
    /// Creates the change that removes one setting. Its confirmation dialog shows the result of `read`.
    package static func clear(
        _ noun: String, _ id: Setting.ID, title: String? = nil,
        read: @escaping @Sendable (any Inspecting) async throws(EndpointError) -> BlastRadius
    ) -> Mutation {
        let (verb, inProgress) = id.kind == .user ? ("delete", "Deleting") : ("clear", "Clearing")
        return Mutation(
            words: Words(verb: verb, inProgress: inProgress, noun: noun, title: title ?? id.name),
            target: ObjectID(vhost: id.vhost, name: id.name), changes: [.clear(id)],
            logged: id.detail.map { ["exchange": .string($0)] } ?? [:],
            readBlastRadius: { endpoint, _ throws(EndpointError) in try await read(endpoint) },
            perform: { context throws(EndpointError) in
                try await context.endpoint.configuring.clear([id])
                return .accepted
            }, evidence: .targetIsGone)
    }
}

extension PanelContext {
    /// The user that the console is logged in as; nil for the broker in this process.
    package var login: String? { monitor.capabilities?.user?.name }

}

/// The changes that the user has made in a form to the limits of a user or a vhost.
package struct LimitChanges: Hashable, Sendable {
    /// The limits that get a new value, and those that are removed.
    package private(set) var changed: [LimitInfo] = []
    package private(set) var removed: [LimitInfo] = []

    /// A field for each limit, labelled with its name. A negative value means no limit.
    package static func fields(_ names: [String], _ known: [String: Int]) -> [Form.Field] {
        names.map { name in
            let limitText = known[name].flatMap { $0 < 0 ? nil : "\($0)" } ?? ""
            return .text(FieldKey(name), limitText).hint("empty for no limit; 0 allows none")
        }
    }

    /// Compares the form's limit fields, listed in `names`, with the current limits in `known`.
    package init(_ fields: [Form.Field], _ names: [String], of owner: String, known: [String: Int]) throws(Form.Problem)
    {
        for name in names {
            guard let field = fields.first(where: { $0.key == FieldKey(name) }) else { continue }
            let oldValue = known[name]
            if field.text.isEmpty {
                if let oldValue, oldValue >= 0 { removed.append(LimitInfo(owner: owner, name: name, value: oldValue)) }
                continue
            }
            // LavinMQ keeps a limit in 32 bits.
            guard let value = Int32(field.text), value >= 0 else {
                throw Form.Problem(
                    field.key, "enter a whole number from 0 to \(Int(Int32.max).grouped), or leave it empty")
            }
            if Int(value) != oldValue { changed.append(LimitInfo(owner: owner, name: name, value: Int(value))) }
        }
    }

    package func changes(as setting: (LimitInfo) -> Setting) -> [Change] {
        changed.map { .set(setting($0)) } + removed.map { .clear(setting($0).id) }
    }

    /// The new values for the action log, with null for a limit that is removed.
    package var logged: [String: JSONValue] {
        Dictionary(changed.map { ($0.name, .integer($0.value)) } + removed.map { ($0.name, .null) }) { $1 }
    }

    package func send(to endpoint: any Configuring, as setting: (LimitInfo) -> Setting) async throws(EndpointError) {
        try await endpoint.set(changed.map(setting))
        try await endpoint.clear(removed.map { setting($0).id })
    }
}

extension Column {
    /// The column of a limit; `∞` for none.
    package static func limit(
        _ title: String, _ width: Int, _ priority: Int, _ meaning: String, _ read: @escaping Read<Int?>
    )
        -> Self
    {
        let limit: Read<Int?> = { read($0).flatMap { $0 < 0 ? nil : $0 } }
        return count(title, width, priority, meaning, limit).written { limit($0).map(Figures.count) ?? "∞" }
            .styled(.dim) { limit($0) == nil }
    }
}

extension ObjectDetail {
    package mutating func add(limits: [String: Int], named names: [String]) {
        for name in names { add(name, limits[name].flatMap { $0 < 0 ? nil : $0.grouped } ?? "no limit") }
    }
}

extension Form {
    /// Reads tags with spaces or commas between them.
    package static func tags(_ text: String) -> [String] {
        text.split { $0 == " " || $0 == "," }.uniqued().map(String.init)
    }

    /// Checks the name of a new user, vhost or parameter. Saving would silently replace one that exists.
    package static func check(newName name: String, field: FieldKey, of noun: String, taken: [String]) throws(Problem) {
        if name.isEmpty { throw Problem(field, "a \(noun) needs a name") }
        try checkLength(ofName: name, field: field)
        // An HTTP server treats these as relative path segments.
        if name == "." || name == ".." { throw Problem(field, "the management API cannot address this name") }
        if taken.contains(name) { throw Problem(field, "this \(noun) already exists; select it to edit it") }
    }
}

extension PanelEffect {
    /// Opens a form for editing `texts`. Refuses instead if a text field would silently drop part of one of them.
    package static func form(_ form: Form, editing texts: [String]) -> Self {
        texts.allSatisfy(Form.Field.holds)
            ? .form(form) : .refuse("The form cannot edit this: a value contains control characters or is too long.")
    }
}
