import Foundation
import WarrenChanges
import WarrenMessagesModel
import WarrenPanelKit

extension ActionRecord {
    /// The record of a change about to be sent.
    init(_ mutation: Mutation, endpoint: String, time: Date) {
        self.init(
            action: mutation.words.verb, kind: mutation.words.noun, target: mutation.target, settings: mutation.logged,
            endpoint: endpoint, time: time)
    }

}
