import Foundation
package import WarrenConsoleKit
import WarrenDiagnosis
package import WarrenManagementModel
package import WarrenMessagesModel
package import WarrenPanelKit

extension Form {
    package enum TargetType: String, CaseIterable {
        case queue = "a queue", exchange = "an exchange", origin = "their origin"
    }
    private enum MoveMode: String, CaseIterable { case move, copy }
    private enum AfterSaving: String, CaseIterable { case keep = "keep them", remove = "remove them" }

    /// The form that moves or copies a queue's messages: to a queue, through an exchange, or back to where they failed.
    /// `sendsBack` preselects the last of these. Sending back first reads the messages into a ``MessageFeed``, which
    /// gets `ticket` as its identifier. `copies` is the directory for safety copies; nil if none may be made.
    package static func move(from queue: QueueID, sendsBack: Bool, copies: String?, _ ticket: Ticket, at now: Duration)
        -> Form
    {
        Form(
            "Move messages of \(queue.name)", verb: "Start",
            fields: targetFields(in: queue.vhost, sendsBack: sendsBack) + [
                .text(.count, "all"), .text(.selection), .choice(.mode, MoveMode.allCases),
            ] + safetyField(copies) + [rateField], at: now
        ) { fields throws(Problem) in
            let isCopy = fields[.mode].chosen(MoveMode.self) != .move
            var order = MoveOrder(from: queue, to: try target(fields, from: queue), keeps: isCopy)
            order.selection = try selection(fields[.selection].text, field: .selection)
            // The originals of a copy are held unacked until it ends, so their number is limited.
            let limit = isCopy ? HoldStatus.maxMessages : MoveOrder.all
            let typedCount = fields[.count].text == "all" ? limit : Int(fields[.count].text)
            guard let count = typedCount, (1...limit).contains(count) else {
                throw Problem(.count, "all, or a count from 1 to \(limit.grouped)")
            }
            order.count = count
            order.safetyCopies = safetyCopies(copies, fields)
            try setRate(of: &order, from: fields)
            // A slow move cannot hold its messages for a review.
            if order.target == .origin, order.rate != nil { order.isReviewed = false }
            guard order.target == .origin, order.isReviewed else { return ConsoleOrder.move(order).withPreview }
            // Each message names its own origin, so the messages must be read before the move can be confirmed.
            let readingOrder = order.look
            return ConsoleOrder.browse(readingOrder, ticket, for: order).withPreview
        }.overAMQP
    }

    /// The form that moves or copies the messages that are chosen in the browser. Messages that the browser does not
    /// hold unacked can only be copied.
    ///
    /// - Parameters:
    ///   - body: The new body, if the user has edited a message.
    ///   - copies: The directory for safety copies; nil if none may be made.
    ///   - notes: The directory in which a restore from a file records its progress.
    package static func move(
        _ choice: MessageChoice, body: [UInt8]? = nil, copies: String?, notes: String? = nil, at now: Duration
    ) -> Form {
        // If all the messages have failed somewhere, suggest sending them back there.
        let sendsBack = choice.messages.allSatisfy { $0.failure != nil }
        let summary = choice.words + (body.map { " It gets the new body (\($0.count.counting("byte")))." } ?? "")
        let isHeld = choice.holder != nil
        let isEditedInQueue = body != nil && isHeld
        let isRestoredFromFile = choice.file != nil
        let belongsInOwnQueue = isEditedInQueue || isRestoredFromFile
        let suggestedTarget = belongsInOwnQueue && !sendsBack ? choice.from.name : ""
        let title = body == nil ? "Move messages of \(choice.from.name)" : "Publish the edited message"
        let modes: [MoveMode] = isHeld ? MoveMode.allCases : [.copy]
        var formFields = targetFields(in: choice.from.vhost, to: suggestedTarget, sendsBack: sendsBack)
        formFields.append(.choice(.mode, modes))
        formFields += (isHeld ? safetyField(copies) : []) + [rateField]
        return Form(title, verb: "Start", fields: formFields, at: now) { fields throws(Problem) in
            // A message that is held from a queue may not be sent to that same queue, unless its body was edited.
            let forbiddenTarget = body == nil && isHeld ? choice.from : nil
            let target = try target(fields, from: forbiddenTarget)
            let isCopy = fields[.mode].chosen(MoveMode.self) != .move
            var order = choice.order(to: target, keeps: isCopy, body: body)
            order.safetyCopies = safetyCopies(copies, fields)
            try setRate(of: &order, from: fields)
            return .move(order, heldBy: choice.holder, summary: summary).restoring(choice, notes: notes).withPreview
        }.overAMQP.about(summary)
    }

    /// The form that writes the chosen messages to a file, for which it suggests `name`. Messages that the browser
    /// holds unacked can also be removed from their queue afterwards.
    package static func save(_ choice: MessageChoice, as name: String, at now: Duration) -> Form {
        let summary = "\(choice.words) They go to a file of JSON lines that only you can read."
        return Form(
            "Save messages of \(choice.from.name)", verb: "Save",
            fields: [
                .text(.file, name).hint("'warren messages restore FILE QUEUE' publishes them again."),
                .choice(.afterSaving, choice.holder == nil ? [.keep] : AfterSaving.allCases)
                    .hint("A message is removed only after it is written to disk."),
            ], at: now
        ) { fields throws(Problem) in
            try checkFile(in: fields)
            let path = fields[.file].path
            let keepsOriginals = fields[.afterSaving].chosen(AfterSaving.self) != .remove
            let order = choice.order(to: .file(path), keeps: keepsOriginals)
            return .move(order, heldBy: choice.holder, summary: summary).withPreview
        }.about(summary)
    }

    /// The switch that turns the safety copy off. Empty if `copies`, the directory for such copies, is nil.
    static func safetyField(_ copies: String?) -> [Field] {
        let hint = "Saves any message that this action could make the broker drop."
        return copies == nil ? [] : [.flag(.safetyCopy, true).hint(hint)]
    }

    /// The directory for safety copies, `copies`, unless the user has turned them off in the form.
    static func safetyCopies(_ copies: String?, _ fields: [Field]) -> String? {
        fields[.safetyCopy].isOn ? copies : nil
    }

    private static let rateField = Field.text(.rate).hint("Messages a second; empty for as fast as possible.")

    private static func setRate(of order: inout MoveOrder, from fields: [Field]) throws(Problem) {
        let text = fields[.rate].text
        if text.isEmpty { return }
        guard let rate = Int(text) else {
            throw Problem(.rate, "enter a whole number of messages a second, or nothing")
        }
        order.rate = rate
        if let problem = order.rateProblem { throw Problem(.rate, problem) }
    }

    private static let maxFilterBytes = 500

    /// Parses a filter of messages.
    ///
    /// - Throws: A problem of `field` if the text is too long or is not a valid filter.
    package static func selection(_ text: String, field: FieldKey) throws(Problem) -> MessageSelection {
        guard text.utf8.count <= maxFilterBytes else {
            throw Problem(field, "a filter has at most \(maxFilterBytes) bytes")
        }
        do throws(MessageSelection.Problem) { return try MessageSelection(parsing: text) } catch {
            throw Problem(field, error.text)
        }
    }

    /// The fields for the target's name and its type. `sendsBack` preselects the messages' origin as the type.
    private static func targetFields(in vhost: String, to suggestedName: String = "", sendsBack: Bool) -> [Field] {
        let typeField = Field.choice(.targetType, TargetType.allCases, sendsBack ? .origin : nil)
        // Typing a name switches the target from the origin to a queue.
        @Sendable func impliedType(_ fields: [Field]) -> String? {
            let type: TargetType = fields[.target].text.isEmpty ? .origin : .queue
            return type.rawValue
        }
        return [
            .text(.target, suggestedName).completing(
                .destinations(in: vhost, exchangesIf: { $0[.targetType].chosen(TargetType.self) == .exchange })),
            sendsBack ? typeField.following(impliedType) : typeField,
        ]
    }

    /// Parses the target from the form's fields. It must not be the queue `source`.
    private static func target(_ fields: [Field], from source: QueueID?) throws(Problem) -> MoveOrder.Target {
        let targetName = fields[.target].text
        try check(key: targetName, field: .target)
        switch fields[.targetType].chosen(TargetType.self) {
        case .queue:
            if targetName.isEmpty { throw Problem(.target, "enter the target queue") }
            if targetName.exact == source?.name.exact { throw Problem(.target, "the target must be another queue") }
            return .queue(targetName)
        case .exchange:
            if targetName.isEmpty { throw Problem(.target, "enter the exchange; each message keeps its routing key") }
            return .exchange(targetName)
        case .origin, nil:
            if !targetName.isEmpty { throw Problem(.target, "leave this empty: each message names its origin") }
            return .origin
        }
    }
}
