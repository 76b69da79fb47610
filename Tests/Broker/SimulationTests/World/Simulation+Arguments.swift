import WarrenAMQP
import WarrenManagementModel

@testable import WarrenEngine

/// Declarations through the management API whose arguments are nested about as deeply as a start can read.
extension Simulation {
    /// Declares a durable queue as `EmbeddedEndpoint` does. The queue is either refused or survives every crash.
    func declareNestedArguments() {
        var json = JSONValue.null
        var unchecked = FieldValue.void
        for _ in 0..<random.between(FieldTable.nestingLimit - 3, FieldTable.nestingLimit + 1) {
            (json, unchecked) =
                random.chance(50)
                ? (.array([json]), .array([unchecked])) : (.object(["in": json]), .table(["in": unchecked]))
        }
        let name = "nested"
        let checked = try? FieldTable(["in": json], about: name)
        guard let arguments = worldFault == .uncheckedArguments ? ["in": unchecked] : checked else {
            statistics.nestedRefusals += 1
            return
        }
        let settings = QueueDefinition(isDurable: true, isAutoDelete: false, arguments: arguments)
        node.request(.declareQueue(name: name, settings: settings, passive: false), in: "/") { [unowned self] in
            guard case .declared = $0 else { return fail("queue '\(name)' is not declared: \($0)") }
            nestedArguments = arguments
        }
        planTick()
    }

    /// Checks after a start that the queue is there if its declaration was answered.
    func checkNestedArguments() {
        guard let nestedArguments else { return }
        statistics.nestedRecoveries += 1
        if node.topology.virtualHosts["/"]?.queuesByName["nested"]?.settings.arguments != nestedArguments {
            fail("the queue with nested arguments is lost")
        }
    }
}
