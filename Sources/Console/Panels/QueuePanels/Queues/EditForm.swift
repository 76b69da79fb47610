import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenPanelKit

extension Form {
    /// The form that shows a queue's settings as they are in force, and changes them.
    static func editQueue(_ queue: EditableQueue, safetyCopies: String?, at now: Duration) -> Form {
        let form = EditForm(queue: queue)
        return Form("Edit \(queue.queue.name)", verb: "Apply", fields: form.fields, at: now) { fields throws(Problem) in
            let edit = try form.edit(from: fields)
            guard !edit.changes.isEmpty else { throw Problem(fields[0].key, "nothing has changed yet") }
            let order = ChangeOrder.editQueue(edit, safetyCopies: safetyCopies)
            return (edit.needsRebuild ? .rebuilding(order, safetyCopies: safetyCopies) : ConsoleOrder(order))
                .withPreview
        }
        .annotated(form.annotations)
    }
}

/// Translates between a queue's settings and the fields of its form.
private struct EditForm: Sendable {
    private static let onlyThisQueue = "this queue only"

    let queue: EditableQueue

    /// The queue that dead letters reach by its name; nil if they take another route, or none.
    private var deadLetterQueue: String? {
        let name = queue.text(of: .deadLetterKey)
        return queue.text(of: .deadLetterExchange) == QueueSetting.defaultExchange && !name.isEmpty ? name : nil
    }

    var fields: [Form.Field] {
        var fields = queue.settings.flatMap(fields(for:))
        if let policy = queue.sharedPolicy {
            fields.append(
                .choice(.scope, [Self.onlyThisQueue, "all queues of the policy \(policy)"])
                    .hint("for this queue only, it gets its own copy of the shared policy"))
        }
        return fields
    }

    private func fields(for setting: QueueSetting) -> [Form.Field] {
        let isShownAsQueue = setting.isOfDeadLetters && deadLetterQueue != nil
        let field = Form.Field.text(setting.key, isShownAsQueue ? "" : queue.text(of: setting)).hint(setting.hint)
        let vhost = queue.queue.vhost
        switch setting {
        case .overflow:
            let current = queue.text(of: .overflow)
            let modes = queue.overflowModes + (queue.overflowModes.contains(current) ? [] : [current])
            let choice = Form.Field.choice(setting.key, modes).hint(setting.hint)
            return [choice.following { queue.defaultOverflow(given: texts(in: $0)) }]
        case .deadLetterExchange:
            let queueField = Form.Field.text(.deadLetters, deadLetterQueue ?? "").completing(.queues(in: vhost))
                .hint("the queue for rejected and expired messages; empty for none")
            return [queueField, field.completing(.exchanges(in: vhost))]
        default: return [field]
        }
    }

    private func texts(in fields: [Form.Field]) -> [QueueSetting: String] {
        Dictionary(uniqueKeysWithValues: queue.settings.map { ($0, fields[$0.key].text) })
    }

    private func request(from fields: [Form.Field]) throws(Form.Problem) -> QueueEdit.Request {
        var request = QueueEdit.Request(texts(in: fields))
        request.editsSharedPolicy = queue.sharedPolicy != nil && fields[.scope].text != Self.onlyThisQueue
        let target = fields[.deadLetters].text
        if !target.isEmpty {
            guard fields[.deadLetterExchange].text.isEmpty, fields[.deadLetterKey].text.isEmpty else {
                throw Form.Problem(.deadLetters, "enter either a queue, or an exchange and its key")
            }
            request.sendDeadLetters(toQueue: target)
        }
        // A field drops control characters, which must not count as a change.
        request.texts = request.texts.filter { setting, text in
            setting == .overflow || text.exact != Form.Field.text(setting.key, queue.text(of: setting)).text.exact
        }
        return request
    }

    func edit(from fields: [Form.Field]) throws(Form.Problem) -> QueueEdit {
        let request = try request(from: fields)
        do { return try QueueEdit(queue, request) } catch {
            let isOfQueueField = error.setting.isOfDeadLetters && !fields[.deadLetters].text.isEmpty
            throw Form.Problem(isOfQueueField ? .deadLetters : error.setting.key, error.text)
        }
    }

    /// Says how each changed setting is put into force, and where each other one comes from.
    @Sendable func annotations(_ fields: [Form.Field]) -> [FieldKey: Form.Annotation] {
        let changes = (try? edit(from: fields))?.changes
        var annotations: [FieldKey: Form.Annotation] = [:]
        for original in self.fields where original.key != .scope {
            let isWholeRoute = original.key == .deadLetters
            let settings = queue.settings.filter { setting in
                let isPartOfRoute = isWholeRoute && setting.isOfDeadLetters
                return setting.key == original.key || isPartOfRoute
            }
            let oldText = original.key == .overflow ? queue.text(of: .overflow) : original.text
            guard fields[original.key].text.exact != oldText.exact else {
                let origin = oldText.isEmpty ? nil : settings.lazy.compactMap(queue.origin).first
                annotations[original.key] = Form.Annotation(oldValue: nil, note: origin ?? "")
                continue
            }
            let own = changes?.filter { settings.contains($0.setting) } ?? []
            let way = own.contains(where: \.needsRebuild) ? "an argument: needs a rebuild" : "by policy, at once"
            // A setting that a policy can change waits for the rebuild that another one needs.
            let waits = !own.contains(where: \.needsRebuild) && changes?.contains(where: \.needsRebuild) == true
            let note = waits ? "by policy, with the rebuild" : way
            let oldValue = oldText.isEmpty ? "none" : oldText
            annotations[original.key] = Form.Annotation(oldValue: oldValue, note: own.isEmpty ? "" : note)
        }
        return annotations
    }
}

extension FieldKey {
    fileprivate static let deadLetters = Self("dead letters")
    fileprivate static let deadLetterExchange = Self("or exchange")
    fileprivate static let deadLetterKey = Self("with key")
    fileprivate static let overflow = Self("when full")
    fileprivate static let scope = Self("change")
}

extension QueueSetting {
    fileprivate var key: FieldKey {
        switch self {
        case .maxLength: .maxLength
        case .maxBytes: FieldKey("max bytes")
        case .overflow: .overflow
        case .messageTTL: .messageTTL
        case .maxAge: FieldKey("max age")
        case .deliveryLimit: FieldKey("delivery limit")
        case .deadLetterExchange: .deadLetterExchange
        case .deadLetterKey: .deadLetterKey
        }
    }

    fileprivate var hint: String {
        switch self {
        case .maxLength: "the most messages that may wait; empty for no limit"
        case .maxBytes: "the most bytes that may wait; empty for no limit"
        case .overflow: "drop-head drops the oldest messages; reject-publish refuses new ones"
        case .messageTTL: "when messages expire, such as 30s, 5m or 1d; empty for no limit"
        case .maxAge: "when old segments are removed, such as 7D or 12h; empty for no limit"
        case .deliveryLimit: "how often a delivery may fail; empty for no limit"
        case .deadLetterExchange: "an exchange for dead letters, instead of a queue"
        case .deadLetterKey: "the routing key for that exchange; empty to keep each message's key"
        }
    }
}
