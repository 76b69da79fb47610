import WarrenMessagesModel
import WarrenPanelKit
import WarrenTerminal

extension Action {
    static let tailQueue = Action(
        name: "tail-queue", defaultKeys: [.control("t")], label: "tail",
        description: "watch copies of the messages that reach the queue",
        group: .change, isDangerous: true, needsSelection: true, needs: [QueueCheck.addressable.asPrecondition],
        naming: .target,
        run: { state in
            state.act(on: state.targetQueue) { [.form(.tail(TailOrder(queue: $0), at: state.now))] }
        })
}
