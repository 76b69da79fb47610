import WarrenChanges
package import WarrenConfig
package import WarrenManagementModel
package import WarrenMonitor

/// What a console starts with.
package struct ConsoleSettings: Sendable {
    /// Whether every change of the broker is refused.
    package var isReadOnly: Bool
    /// A label beside the endpoint's name, such as "ephemeral"; untrusted text is safe.
    package var label: String?
    /// The themes to choose from.
    package var themes: ThemeLibrary
    /// The first page of queues to request.
    package var queues: QueuePageRequest
    /// The lock against changes of the endpoint; by default open, as for a broker on this machine.
    package var lock = Lock.open
    /// Whether the broker runs in this process. The monitor knows that only while the broker answers.
    package var isEmbedded = false
    /// The name of this broker among ``contexts``.
    package var context: ContextLabel?
    /// The brokers that the console can switch to, this one included.
    package var contexts: [ContextLabel] = []
    /// How to tell of a problem that appears; nil not to look for any.
    package var notify: Notify?
    /// How the broker is diagnosed.
    package var diagnosis = DiagnosisOptions()
    /// Whether a guided tour leads through the panels.
    package var hasTour = false
    /// What to say until the first key.
    package var welcome: Welcome?
    /// The beginning of the names of a probe's queues; nil if no probe can be started.
    package var probeName: String?
    /// The AMQP addresses for a dialog, given the address and the overview of the endpoint in use; nil if none is known.
    package var amqpAddress: @Sendable (_ endpoint: String, Overview?) -> String? = { _, _ in nil }
    /// How far the person's clock is ahead of UTC, for times of the day.
    package var utcOffset: Duration = .zero
    /// The log beside which copies of queues are kept; nil to offer none.
    var actionLog: ActionLog?
    /// Whether messages may be written to copies; the context can forbid that.
    package var allowsCopies = true
    /// What tells this broker's copies from those of others, if its context or its address does not.
    package var copiesOwner: String?
    /// What each key does.
    package var keys = KeyMap.standard
    /// Errors in the user's key file: the first one is shown when the console opens.
    package var problems: [FileError] = []

    /// Settings, by default of a console that may change the broker and lists the fullest queues first.
    package init(
        themes: ThemeLibrary, isReadOnly: Bool = false, label: String? = nil,
        queues: QueuePageRequest = QueuePageRequest(
            pageSize: EndpointCapabilities.largestPage, sort: .messagesReady, descending: true)
    ) {
        self.themes = themes
        self.isReadOnly = isReadOnly
        self.label = label
        self.queues = queues
    }
}
