import WarrenAMQPClient
import WarrenManagementModel
import WarrenMessagesModel

/// Makes the last confirm of a move late: it comes after the other messages are reported as moved. Used only on the
/// event loop of the channel.
final class LateConfirm: @unchecked Sendable {
    private let channel: ClientChannel
    private let last: UInt64
    private var confirm: ((UInt64, Bool, Bool) -> Void)?

    /// `count`: how many messages the move publishes on this channel.
    init(of count: UInt64, on channel: ClientChannel) {
        last = count
        self.channel = channel
    }

    /// Takes the reports of the move. The first comes before anything is published.
    func report(_ tally: MoveTally) {
        if let confirm {
            if tally.moved == Int(last) - 1 { confirm(last, false, true) }
        } else {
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
}
