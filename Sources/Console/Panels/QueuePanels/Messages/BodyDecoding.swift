import WarrenAMQP
import WarrenConfig
import WarrenFiles
import WarrenMessagesModel
import WarrenPanelKit

/// A run of the context's `decode_command` on one message. Its output is only shown, and never replaces the body.
struct BodyDecoding: Sendable {
    enum Outcome: Hashable, Sendable {
        case pending
        case output([UInt8])
        case failure(String)
    }

    /// The message's number in its ``MessageLog``.
    let number: Int
    var outcome = Outcome.pending
}

extension MessageFeed {
    /// Starts the command if the open message waits for it. Only one runs at a time, however fast the user pages.
    mutating func decodeOpenMessage(_ state: any PanelContext) -> [PanelEffect] {
        guard openMessageTopLine != nil, let command = state.broker.decodeCommand, let entry = log.selected else {
            return []
        }
        let isWanted = page?.format == .decoded && page?.source.number == entry.number
        guard isWanted, decoding?.number != entry.number, decoding?.outcome != .pending else { return [] }
        decoding = BodyDecoding(number: entry.number)
        return [.request(DecodeBody(ticket: ticket, message: entry.message, command: command))]
    }
}

struct DecodeBody: PanelRequest {
    let ticket: Ticket
    let message: ReadMessage
    let command: UserCommand

    static func == (left: Self, right: Self) -> Bool { left.ticket == right.ticket && left.message == right.message }

    func hash(into hasher: inout Hasher) { hasher.combine(ticket) }

    func send(_ context: BrokerServices) {
        Task { context.post([reply(await run())]) }
    }

    func reply(_ outcome: BodyDecoding.Outcome) -> PanelEffect {
        MessagesPanel.change { if $0.feed?.ticket == ticket { $0.feed?.decoding?.outcome = outcome } }
    }

    /// The variables that describe the message. A property that it lacks is empty.
    private var variables: [String: String?] {
        [
            "WARREN_CONTENT_TYPE": message.properties.contentType,
            "WARREN_CONTENT_ENCODING": message.properties.contentEncoding,
            "WARREN_MESSAGE_TYPE": message.properties.type,
            "WARREN_EXCHANGE": message.exchange, "WARREN_ROUTING_KEY": message.routingKey,
        ].mapValues { ($0 ?? "").withoutControls }
    }

    func run() async -> BodyDecoding.Outcome {
        guard !message.isCut else { return .failure("it was not run, because only a part of the body was read") }
        var command = command
        command.input = message.body
        command.variables.merge(variables) { _, new in new }
        do { return .output(try await command.run()) } catch { return .failure(error.reason) }
    }
}
