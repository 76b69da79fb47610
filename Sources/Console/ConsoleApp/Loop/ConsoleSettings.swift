import WarrenChanges
package import WarrenConfig
package import WarrenFiles
package import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit
package import WarrenRecording

/// The initial settings of a console, from the command line and the configuration files.
@dynamicMemberLookup
package struct ConsoleSettings: Sendable {
    /// The settings that panels can read. Dynamic member lookup also exposes them directly on this type.
    package var broker = BrokerSettings()
    /// Whether every change of the broker is refused.
    package var isReadOnly: Bool
    /// A label beside the endpoint's name, such as "ephemeral". It is safe to pass untrusted text.
    package var label: String?
    package var themes: ThemeLibrary
    /// The first page of queues to request.
    package var queues: QueuePageRequest
    /// The lock that protects the broker from changes. It is open by default, as it is for a local broker.
    package var lock = Lock.open
    /// How to notify the user of a new problem; nil for no notifications.
    package var notify: Notify?
    package var diagnosis = DiagnosisOptions()
    /// Where the broker's past is kept; nil if it is not.
    package var history: BrokerHistory?
    /// Whether an embedded broker has a data directory that outlasts the console.
    package var keepsData = false
    /// Whether a guided tour leads through the panels.
    package var hasTour = false
    /// The message that is shown until the first key is pressed.
    package var welcome: Welcome?
    /// The offset of the user's time zone from UTC, for showing times of day.
    package var utcOffset: Duration = .zero
    package var keys = KeyMap.standard
    /// Errors in the user's key file: the first one is shown when the console opens.
    package var problems: [FileError] = []

    /// By default, the console may change the broker and lists the fullest queues first.
    package init(
        themes: ThemeLibrary, isReadOnly: Bool = false, label: String? = nil,
        queues: QueuePageRequest = .fullest()
    ) {
        self.themes = themes
        self.isReadOnly = isReadOnly
        self.label = label
        self.queues = queues
    }

    package subscript<Value>(dynamicMember path: WritableKeyPath<BrokerSettings, Value>) -> Value {
        get { broker[keyPath: path] }
        set { broker[keyPath: path] = newValue }
    }
}
