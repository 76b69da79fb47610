import Foundation
import Synchronization
import WarrenProxy

/// The command that forwards a local port to a context's broker, such as `ssh -N -L …`. It runs until this process
/// ends, and is started again when it dies. It has no terminal; only the last line of its output is ever shown.
package final class Tunnel: Sendable {
    /// Why a tunnel could not be opened. The description contains no control characters, so it is safe to print.
    package struct Failure: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    /// What happens to a tunnel that was open.
    package enum Event: Hashable, Sendable {
        /// It is down for this reason, and will be started again.
        case down(String)
        case openAgain
    }

    /// How long the command may take to open its port.
    private static let startLimit: Duration = .seconds(30)
    /// The shortest and the longest pause before a restart. The pause doubles while restarts fail, so that an SSH
    /// server does not ban the user for repeated failed logins.
    private static let pauses: ClosedRange<Duration> = .seconds(1)...(.seconds(60))
    /// The time between two checks whether the port is open.
    private static let portCheckInterval: Duration = .milliseconds(50)
    /// The tunnels that are open or being opened, by the names of their contexts.
    private static let tunnels = Mutex<[String: Task<Result<Tunnel, Failure>, Never>]>([:])

    private let command: UserCommand

    /// The tunnel's local ports. All of them must be free before the command starts. The tunnel counts as open once the
    /// command listens on one of the `management` ports.
    private let ports: (management: [LocalPort], all: [LocalPort])
    private let listener = Mutex<(@Sendable (Event) -> Void)?>(nil)
    /// The most recent process of the tunnel command that succeeded in opening the port. It may have ended since.
    private let currentProcess = Mutex<BackgroundProcess?>(nil)

    private init(_ context: Context) {
        command = context.backgroundCommand(context.tunnelCommand)
        ports = context.tunnelPorts
    }

    /// Starts the tunnel of a context unless it is already running, and waits for its port to open. Returns nil if the
    /// context has no tunnel.
    ///
    /// - Throws: If a port is taken, or the command ends or opens no port in time. The next call tries again.
    package static func open(_ context: Context) async throws(Failure) -> Tunnel? {
        guard !context.tunnelCommand.isEmpty else { return nil }
        let openingTask = tunnels.withLock { tunnels in
            let task = tunnels[context.name] ?? Task { await Tunnel(context).begin() }
            tunnels[context.name] = task
            return task
        }
        let result = await openingTask.value
        if case .failure = result {
            // Forget the failed attempt, unless another caller has already started a new one.
            tunnels.withLock { if $0[context.name] == openingTask { $0[context.name] = nil } }
        }
        return try result.get()
    }

    /// Why nothing may be sent to the tunnel's ports now; nil while its command runs. Once the command has ended, any
    /// program may listen there, including a tunnel to another broker.
    @Sendable package func obstacle() -> String? {
        let isRunning = currentProcess.withLock { process in
            guard let process else { return false }
            return !process.hasEnded
        }
        return isRunning ? nil : "its tunnel is down"
    }

    /// Sets the closure that is called when the tunnel goes down or opens again. It replaces any earlier one.
    package func report(to receiver: @escaping @Sendable (Event) -> Void) { listener.withLock { $0 = receiver } }

    private func notify(_ event: Event) { listener.withLock { $0 }?(event) }

    /// Starts the command for the first time. Once its port is open, a background task restarts it whenever it ends.
    private func begin() async -> Result<Tunnel, Failure> {
        do throws(Failure) {
            let process = try await start()
            Task { await keepOpen(process) }
            return .success(self)
        } catch {
            return .failure(error)
        }
    }

    /// Restarts the command each time it ends, with a growing pause, and reports each change to the listener.
    private func keepOpen(_ firstProcess: BackgroundProcess) async {
        // This is nil after a restart has failed, because there is then no process to wait for.
        var process = Optional(firstProcess)
        var pause = Self.pauses.lowerBound
        while true {
            if let runningProcess = process.take() {
                let openedAt = ContinuousClock.now
                let howItEnded = await runningProcess.end.value
                notify(.down("the tunnel command \(howItEnded)"))
                // If the tunnel stayed open for a long time, start again with the shortest pause.
                if .now - openedAt > Self.pauses.upperBound { pause = Self.pauses.lowerBound }
            }
            guard (try? await Task.sleep(for: pause)) != nil else { return }
            pause = min(pause * 2, Self.pauses.upperBound)
            do throws(Failure) {
                process = try await start()
                notify(.openAgain)
            } catch {
                notify(.down(error.description))
            }
        }
    }

    /// Starts the command and waits until one of the management ports is open.
    /// - Throws: If a port is already in use, or the command ends or opens no port within ``startLimit``.
    private func start() async throws(Failure) -> BackgroundProcess {
        // If another program already listens on a port, it would receive the password, and the console would show its
        // data under this context's name.
        if let busyPort = ports.all.first(where: \.isOpen) {
            throw Failure(
                description: "the tunnel's port \(busyPort) is in use; stop the program that listens there, or choose "
                    + "another port in the context's address and tunnel_command")
        }
        let process = BackgroundProcess(command)
        let deadline = ContinuousClock.now + Self.startLimit
        let portNames = ports.management.map(\.description).joined(separator: " or ")
        while !process.hasEnded {
            if ports.management.contains(where: \.isOpen) {
                currentProcess.withLock { $0 = process }
                return process
            }
            // Give up at the deadline, or if the task is cancelled during the pause.
            guard .now < deadline, (try? await Task.sleep(for: Self.portCheckInterval)) != nil else {
                process.kill()
                throw Failure(
                    description:
                        "the tunnel command has not opened \(portNames) in \(Self.startLimit.components.seconds) s, "
                        + "so it \(await process.end.value); check that it forwards this port")
            }
        }
        throw Failure(
            description: "the tunnel command \(await process.end.value); it must open \(portNames), keep running, and "
                + "not prompt for input")
    }
}
