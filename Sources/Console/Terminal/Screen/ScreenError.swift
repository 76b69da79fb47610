/// Why a screen could not be opened.
package enum ScreenError: Error, Hashable, Sendable {
    /// Standard input or output is a file or pipe.
    case notATerminal(stream: String)
    /// `TERM` is not set.
    case missingTerm
    /// No terminfo entry is installed for this terminal, nor for `xterm`, which is the fallback.
    case unknownTerm(String)
    /// The terminal cannot move its cursor, such as `TERM=dumb`.
    case tooSimple(String)
    /// A system call failed.
    case system(call: String, code: Int32)
}

extension ScreenError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notATerminal(let stream): "\(stream) is not a terminal"
        case .missingTerm: "TERM is not set: set it to your terminal type, for instance TERM=xterm-256color"
        case .unknownTerm(let name):
            "no terminal description is installed for TERM=\(name) or for xterm: install ncurses-base"
        case .tooSimple(let name): "TERM=\(name) does not support cursor movement, so the console cannot be drawn"
        case .system(let call, let code): "\(call) failed with error \(code)"
        }
    }
}
