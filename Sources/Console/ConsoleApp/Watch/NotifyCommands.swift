import WarrenConfig

/// Runs the user's notify command for one notice after the other. A failed one is tried again, because the user may be
/// asleep, and learn of the problem in no other way.
final class NotifyCommands {
    private static let attempts = 3
    private static let retryPause = Duration.seconds(20)
    /// If the command keeps failing, only this many of the newest notices wait.
    private static let maxWaiting = 20

    private let notices: AsyncStream<Notice>.Continuation
    private let sending: Task<Void, Never>

    init(_ notify: Notify, warn: @escaping @Sendable (String) -> Void) {
        let (waiting, notices) = AsyncStream.makeStream(
            of: Notice.self, bufferingPolicy: .bufferingNewest(Self.maxWaiting))
        self.notices = notices
        sending = Task {
            for await notice in waiting {
                if let command = notice.command(notify) { await NotifyCommands.run(command, for: notice, warn: warn) }
            }
        }
    }

    deinit {
        sending.cancel()
        UserCommand.killDetached()
    }

    /// Returns at once.
    func send(_ notice: Notice) { notices.yield(notice) }

    private static func run(_ command: UserCommand, for notice: Notice, warn: (String) -> Void) async {
        for attempt in 1...attempts {
            do throws(UserCommand.Failure) {
                _ = try await command.run()
                return
            } catch {
                let outcome = attempt < attempts ? "It will be tried again" : "Not sent: \(notice.summary)"
                warn("notify command \(command.words[0]): \(error.reason). \(outcome)")
            }
            guard attempt < attempts, (try? await Task.sleep(for: retryPause)) != nil else { return }
        }
    }
}
