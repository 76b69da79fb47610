import Foundation
import WarrenConfig
import WarrenConsoleKit
import WarrenFiles
import WarrenManagementModel
import WarrenTerminal

/// Carries out the effects that need no broker: those on the terminal, the clipboard and the working directory.
struct TerminalSession {
    let screen: Screen
    let mailbox: Mailbox<ConsoleEvent>

    /// Converts terminal input to a console event. The caller must handle `.terminate` itself: the event that is
    /// returned for it is only a placeholder.
    func event(for input: InputEvent) -> ConsoleEvent {
        switch input {
        case .key(let key): .key(key)
        case .paste(let text): .paste(text)
        case .mouse(let mouse): .mouse(mouse)
        case .resize(let size): .resize(size)
        case .suspend: .suspendAsked
        // The terminal may have been resized while the process was suspended.
        case .resumed, .terminate: .resize(screen.size)
        }
    }

    /// Carries out an effect that needs no broker, and ignores any other effect.
    func run(_ effect: Effect) {
        switch effect {
        case .copy(let text): copy(text)
        case .export(let table): export(table)
        case .save(let past): past.write(mailbox)
        case .redraw: screen.redraw()
        case .suspend:
            screen.suspend()
            mailbox.post(.resize(screen.size))
        default: break
        }
    }

    /// Writes a table to a new file; an old one is never overwritten.
    private func export(_ table: TableExport) {
        let mailbox = mailbox
        Task {
            let stamp = Date().formatted(.iso8601.dateSeparator(.omitted).timeSeparator(.omitted))
            let name = "warren-\(table.name)-\(stamp).csv"
            let path = URL(filePath: name).path(percentEncoded: false)
            do {
                try Data(table.text.utf8).writePrivateFile(path)
                let rows = table.rows.count.counting("row")
                let omission = table.omission.map { " (\($0))" } ?? ""
                mailbox.post(.done("\(rows)\(omission) written to \(path)"))
            } catch {
                mailbox.post(.trouble("\(path) could not be written: \(error.systemReason)"))
            }
        }
    }

    /// Copies a text to the clipboard, and posts an event that says whether that worked.
    private func copy(_ text: String) {
        let mailbox = mailbox
        let environment = ProcessInfo.processInfo.environment
        // By default, tmux blocks the escape sequence that sets the clipboard, so ask tmux itself to copy the text.
        if environment["TMUX"]?.isEmpty == false {
            Task { mailbox.post(await Self.copyThroughTmux(text)) }
            return
        }
        switch screen.copy(text) {
        case .sent: mailbox.post(.done("copied \(text.brief)"))
        case .sentToMultiplexer:
            mailbox.post(.trouble("\(text.brief) may not have been copied: tmux requires 'set -s set-clipboard on'"))
        case .impossible: mailbox.post(.trouble("not copied: this terminal does not support clipboard access"))
        }
    }

    /// Asks tmux to copy a text, and returns the event that says whether it reached the clipboard.
    private static func copyThroughTmux(_ text: String) async -> ConsoleEvent {
        @Sendable func tmux(_ words: [String], input: String = "") async throws(UserCommand.Failure) -> String {
            let output = try await UserCommand(words: ["tmux"] + words, limit: .seconds(30), input: input).run()
            return String(decoding: output, as: UTF8.self).trimmingCharacters(in: .newlines)
        }
        do throws(UserCommand.Failure) {
            _ = try await tmux(["load-buffer", "-w", "-"], input: text)
            // `load-buffer -w` succeeds even if it reaches no clipboard. Reaching one requires a terminal with the Ms
            // capability.
            let client = try await tmux(["display-message", "-p", "#{client_name}"])
            let capabilities = client.isEmpty ? "" : try await tmux(["show-messages", "-T", "-t", client])
            return capabilities.contains(" Ms: (string)")
                ? .done("copied \(text.brief)")
                : .trouble("\(text.brief) is only in tmux's paste buffer: tmux cannot access this terminal's clipboard")
        } catch {
            return .trouble("not copied: tmux \(error.reason)")
        }
    }
}

extension String {
    /// How a status message refers to a copied text: by the text itself, or by its size if it is long or has several
    /// lines.
    fileprivate var brief: String {
        utf8.count > 255 || contains(where: \.isNewline) ? "\(utf8.count.grouped) bytes of text" : self
    }
}
