import WarrenBasics
import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
import WarrenMessagesModel
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let editQueue = Action(
        name: "edit-queue", defaultKeys: ["e"], label: "edit",
        description: "change the queue's limits, TTL or dead-letter route",
        group: .change, isDangerous: true, needsSelection: true,
        needs: [QueueCheck.addressable.asPrecondition, .oneQueue], footerRank: 3, naming: .target,
        run: { state in
            state.act(on: state.targetQueue) {
                [.note(ReadSettings.status(of: $0)), .request(ReadSettings(queue: $0))]
            }
        })
}

extension Precondition {
    fileprivate static let oneQueue = Precondition { state in
        state.actsOnMarks ? "it works on one queue; to change several, edit their policy" : nil
    }
}

/// Reads a queue's settings as they are now, and then opens its form. The lists may show a policy that is out of date.
struct ReadSettings: PanelRequest {
    let queue: QueueID

    static func status(of queue: QueueID) -> String { "reading the settings of \(queue.name) …" }

    func send(_ context: BrokerServices) {
        Task {
            let result: Result<EditableQueue?, EndpointError>
            do throws(EndpointError) {
                result = .success(try await EditableQueue.read(queue, at: context.endpoint))
            } catch {
                result = .failure(error)
            }
            context.post([QueuesPanel.update { _, state in effects(of: result, state) }])
        }
    }

    func effects(of result: Result<EditableQueue?, EndpointError>, _ state: any PanelContext) -> [PanelEffect] {
        // A late answer must not take the keys from something else.
        let isAwaited = state.dialog == nil && state.typedFilter == nil && state.targetQueue == queue
        guard isAwaited else { return state.status?.text == Self.status(of: queue) ? [.status(nil)] : [] }
        let copies = state.newCopiesDirectory
        return switch result {
        case .failure(let error): [.refuse("edit: \(error.reason)")]
        case .success(nil):
            [
                .status(nil),
                .confirm(.rebuilding(.finishRebuild(of: queue, safetyCopies: copies), safetyCopies: copies)),
            ]
        case .success(let editable?): [.status(nil), .form(.editQueue(editable, safetyCopies: copies, at: state.now))]
        }
    }
}

extension ConsoleOrder {
    /// An order that rebuilds a queue. The console shows its progress like that of a conversion.
    static func rebuilding(_ order: ChangeOrder, safetyCopies: String?) -> ConsoleOrder {
        var rebuild = ConsoleOrder.move(Conversion.order(for: order.target, safetyCopies: safetyCopies))
        rebuild.order = order
        return rebuild
    }
}
