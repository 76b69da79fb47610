import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessagesModel

@testable import WarrenMessages

/// A target whose last confirm is late: it comes after the other messages are reported as moved. Used only on the event
/// loop of the channel.
final class LateConfirm: MoveTarget, @unchecked Sendable {
    private let target: BrokerTarget
    private let channel: ClientChannel
    private let last: UInt64
    private var confirm: ((UInt64, Bool, Bool) -> Void)?

    /// `count`: how many messages the move publishes on this channel.
    init(of count: UInt64, on channel: ClientChannel, of connection: ClientConnection) {
        target = BrokerTarget(channel, of: connection)
        last = count
        self.channel = channel
    }

    func begin(for run: MoveRun) async throws(ClientError) {
        try await target.begin(for: run)
        await run.onLoop { [self] in
            confirm = channel.onConfirm
            channel.onConfirm = { [self] number, multiple, isConfirm in
                if number < last {
                    confirm?(number, multiple, isConfirm)
                } else if multiple {
                    confirm?(last - 1, true, isConfirm)
                }
            }
        }
    }

    func put(_ placement: Placement, properties: UnsafeRawBufferPointer, body: UnsafeRawBufferPointer, for run: MoveRun)
    {
        target.put(placement, properties: properties, body: body, for: run)
    }

    func finish() async { await target.finish() }

    /// Takes the reports of the move.
    func report(_ tally: MoveTally) { if tally.moved == Int(last) - 1 { confirm?(last, false, true) } }
}
