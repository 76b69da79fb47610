import WarrenChanges
package import WarrenConsoleKit
import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
import WarrenPattern

/// What happens when a form is submitted.
package enum FormSequel: Sendable {
    /// What the console does after a form that sends no change itself, such as asking for a confirmation.
    package typealias Step = @Sendable (any PanelContext) -> [PanelEffect]

    case change(ConsoleOrder)
    case step(Step)
}

extension Form {
    /// A form that sends a change. `make` validates the fields, and builds the change from them.
    package init(
        _ title: String, verb: String, warning: String? = nil, fields: [Field], at now: Duration,
        make: @escaping @Sendable ([Field]) throws(Problem) -> ConsoleOrder
    ) {
        self.init(
            title, verb: verb, warning: warning, fields: fields, at: now,
            sequel: { fields throws(Problem) in .change(try make(fields)) })
    }

    /// A form that runs a further step when it is submitted, instead of sending a change.
    package static func withNextStep(
        _ title: String, verb: String, warning: String? = nil, fields: [Field], at now: Duration,
        step: @escaping @Sendable ([Field]) throws(Problem) -> FormSequel.Step
    ) -> Form {
        Form(
            title, verb: verb, warning: warning, fields: fields, at: now,
            sequel: { fields throws(Problem) in .step(try step(fields)) })
    }

    /// Whether this form would send `consoleOrder` if it were filled in with `others`. Comparing titles is not enough,
    /// because two vhosts may have objects with the same name.
    package func sends(_ consoleOrder: ConsoleOrder, with others: [Field]) -> Bool {
        let hasSameFields = others.map(\.key) == fields.map(\.key)
        guard hasSameFields, case .change(let formOrder)? = try? make(others) else { return false }
        return formOrder == consoleOrder
    }

    /// Names and routing keys are AMQP short strings, which hold at most this many bytes.
    static let maxNameBytes = String.maxNameBytes

    static func checkLength(ofName name: String, field: FieldKey) throws(Problem) {
        if let problem = name.nameLengthProblem { throw Problem(field, problem) }
    }

    /// Checks that the name of a new object is not empty, too long or reserved. `what` names the kind of object in the
    /// error message, such as "a queue".
    package static func check(name: String, field: FieldKey, what: String) throws(Problem) {
        if let problem = name.problem(asNameOf: what) { throw Problem(field, problem) }
    }

    /// Checks a regular expression that the broker will apply to names.
    package static func check(expression: String, field: FieldKey) throws(Problem) {
        do throws(Pattern.Invalid) {
            _ = try Pattern(expression)
        } catch {
            // The broker's engine may have other limits than Warren's, or be another release of PCRE2.
            let brokerMayAcceptIt = error.isOnlyHere
            if brokerMayAcceptIt { return }
            throw Problem(field, "invalid pattern: \(error.problem) at \(error.offset)")
        }
    }

    /// - Throws: ``Problem`` if the routing key does not fit in an AMQP short string.
    package static func check(key: String, field: FieldKey) throws(Problem) {
        guard key.utf8.count > maxNameBytes else { return }
        throw Problem(field, "\(key.utf8.count) bytes; the limit for a key is \(maxNameBytes)")
    }
}

extension Form.Field {
    /// The field for the vhost of a new object. It suggests `name`, and completes the names of the known vhosts.
    package static func vhost(_ name: String) -> Self { text(.vhost, name).completing(.vhosts) }
}

extension Form.Names {
    package static let vhosts = Self { _, _, monitor in monitor.vhosts.value?.map(\.name) ?? [] }

    /// The names of the loaded queues in `vhost` or, if that is nil, in the vhost that is entered in the form.
    package static func queues(in vhost: String? = nil) -> Self {
        Self { _, fields, monitor in names(monitor.queues.value?.items.map(\.id), in: vhost, fields) }
    }

    /// The names of the loaded exchanges in `vhost` or, if that is nil, in the vhost that is entered in the form.
    package static func exchanges(in vhost: String? = nil) -> Self {
        Self(resources: [.exchanges]) { _, fields, monitor in
            names(monitor.exchanges.value?.items.map(\.id), in: vhost, fields)
        }
    }

    /// Exchange names if `isExchange` returns true for the form's fields, and queue names otherwise.
    package static func destinations(
        in vhost: String, exchangesIf isExchange: @escaping @Sendable ([Form.Field]) -> Bool
    )
        -> Self
    {
        let queues = queues(in: vhost)
        let exchanges = exchanges(in: vhost)
        // Only the exchange names ask for anything to be polled.
        return Self(resources: exchanges.resources) { beginning, fields, monitor in
            (isExchange(fields) ? exchanges : queues).candidates(beginning, fields, monitor)
        }
    }

    /// The names of the objects in `vhost` or, if that is nil, in the vhost that is entered in `fields`.
    private static func names(_ objects: [ObjectID]?, in vhost: String?, _ fields: [Form.Field]) -> [String] {
        let vhost = vhost ?? fields[.vhost].text
        return (objects ?? []).filter { $0.vhost.exact == vhost.exact }.map(\.name)
    }
}
