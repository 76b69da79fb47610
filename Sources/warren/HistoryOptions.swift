import ArgumentParser
import Foundation
import WarrenChanges
import WarrenRecording
import WarrenRemote

/// Whether a command keeps the history of its broker.
struct HistoryOptions: ParsableArguments {
    @Flag(help: "Neither read nor write the broker's history.")
    var noHistory = false

    /// Nil if the history is switched off.
    func history(of target: RemoteTarget) -> BrokerHistory? {
        noHistory
            ? nil
            : BrokerHistory(of: target.name, in: ActionLog.standard.directory, user: target.user, vhost: target.vhost)
    }
}
