import Foundation
import WarrenManagementModel
import WarrenMessagesModel

extension Form {
    private static let kinds = ["a queue", "an exchange", "their origin"]

    /// Moves or copies the messages of a queue: to a queue, through an exchange, or back to where they failed. `sendsBack`
    /// chooses the last of these beforehand. `ticket` is for the reading that sending back begins with.
    static func move(from queue: QueueID, sendsBack: Bool, copies: String?, _ ticket: Ticket, at now: Duration) -> Form
    {
        Form(
            "Move messages of \(queue.name)", verb: "Start",
            fields: targetFields(in: queue.vhost, sendsBack: sendsBack) + [
                .suggestion("count", "all"), .text("only"), .choice("mode", ["move", "copy"]),
            ] + safetyField(copies), at: now
        ) { fields throws(Problem) in
            var order = MoveOrder(from: queue, to: try target(fields, from: queue), keeps: fields[4].text == "copy")
            order.selection = try selection(fields[3].text, field: 3)
            let limit = order.keeps ? HoldStatus.maxMessages : MoveOrder.all
            guard let count = fields[2].text == "all" ? limit : Int(fields[2].text), (1...limit).contains(count) else {
                throw Problem(2, "all, or a count from 1 to \(Figures.exact(limit))")
            }
            (order.count, order.safetyCopies) = (count, safetyCopies(copies, fields))
            return (order.target == .origin ? Mutation.browse(order.look, ticket, for: order) : .move(order))
                .withPreview
        }.overAMQP
    }

    /// The same for the messages that are chosen in the browser; with `body`, for one that was edited.
    static func move(_ choice: MessageChoice, body: [UInt8]? = nil, copies: String?, at now: Duration) -> Form {
        let sendsBack = choice.messages.allSatisfy { $0.failure != nil }
        let summary = choice.words + (body.map { " It gets the new body of \($0.count.counting("byte"))." } ?? "")
        let own = body != nil && !sendsBack && choice.holder != nil ? choice.from.name : ""
        return Form(
            body == nil ? "Move messages of \(choice.from.name)" : "Publish the edited message", verb: "Start",
            fields: targetFields(in: choice.from.vhost, to: own, sendsBack: sendsBack) + [
                .choice("mode", choice.holder == nil ? ["copy"] : ["move", "copy"])
            ] + safetyField(choice.holder == nil ? nil : copies), at: now
        ) { fields throws(Problem) in
            let target = try target(fields, from: body == nil && choice.holder != nil ? choice.from : nil)
            var order = choice.order(to: target, keeps: fields[2].text == "copy", body: body)
            order.safetyCopies = safetyCopies(copies, fields)
            return .move(order, heldBy: choice.holder, summary: summary).withPreview
        }.overAMQP.about(summary)
    }

    /// Writes the chosen messages to a file.
    static func save(_ choice: MessageChoice, as name: String, at now: Duration) -> Form {
        let summary = "\(choice.words) They go to a file of JSON lines that only you can read."
        return Form(
            "Save messages of \(choice.from.name)", verb: "Save",
            fields: [
                .suggestion("file", name).hint("'warren messages restore FILE QUEUE' publishes them again."),
                .choice("then", choice.holder == nil ? ["keep them"] : ["keep them", "remove them"])
                    .hint("A message is removed only once it is on the disk."),
            ], at: now
        ) { fields throws(Problem) in
            if fields[0].text.isEmpty { throw Problem(0, "enter the name of a file") }
            let path = URL(filePath: NSString(string: fields[0].text).expandingTildeInPath).path(percentEncoded: false)
            let order = choice.order(to: .file(path), keeps: fields[1].text == "keep them")
            return .move(order, heldBy: choice.holder, summary: summary).withPreview
        }.about(summary)
    }

    private static let safetyLabel = "safety copy"

    /// The switch with which the user declines a safety copy; none if no copy may be kept.
    static func safetyField(_ copies: String?) -> [Field] {
        let hint = "Saves any message that the broker could drop because of this."
        return copies == nil ? [] : [.flag(safetyLabel, true).hint(hint)]
    }

    static func safetyCopies(_ copies: String?, _ fields: [Field]) -> String? {
        fields.contains { $0.label == safetyLabel && $0.isOn } ? copies : nil
    }

    static func selection(_ text: String, field: Int) throws(Problem) -> MessageSelection {
        guard text.utf8.count <= 500 else { throw Problem(field, "a filter has at most 500 bytes") }
        do throws(MessageSelection.Problem) { return try MessageSelection(parsing: text) } catch {
            throw Problem(field, error.text)
        }
    }

    private static func targetFields(in vhost: String, to: String = "", sendsBack: Bool) -> [Field] {
        let kind = Field.choice("target type", kinds, sendsBack ? kinds[2] : nil)
        return [
            .text("to", to).completing(.destinations(in: vhost, exchangesIf: 1, is: kinds[1])),
            // A name that is typed means a queue.
            sendsBack ? kind.following { $0[0].text.isEmpty ? kinds[2] : kinds[0] } : kind,
        ]
    }

    /// The target of the first two fields. It must not be the queue `source`.
    private static func target(_ fields: [Field], from source: QueueID?) throws(Problem) -> MoveOrder.Target {
        let to = fields[0].text
        try check(key: to, field: 0)
        switch fields[1].text {
        case kinds[0]:
            if to.isEmpty { throw Problem(0, "enter the target queue") }
            if to === source?.name { throw Problem(0, "the target must be another queue") }
            return .queue(to)
        case kinds[1]:
            if to.isEmpty { throw Problem(0, "enter the exchange; each message keeps its routing key") }
            return .exchange(to)
        default:
            if !to.isEmpty { throw Problem(0, "leave this empty: each message names its origin") }
            return .origin
        }
    }
}
