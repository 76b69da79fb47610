import WarrenConfig
import WarrenConsoleKit
import WarrenFiles
import Yams

/// Reads a theme from YAML:
///
/// ```yaml
/// styles:
///   text: { fg: "#d7dae0", bg: "#14171c" }
///   title: { fg: "#ffffff", bold: true }
/// ```
///
/// Every ``ThemeRole`` without a fallback must be present and have `fg`. `bg` defaults to the background of `text`, and
/// the flags default to false. Anything else in the file is an error that names the line and the field. The theme is
/// named after the file. Files from earlier versions also have a `name`, which is ignored.
struct ThemeFile {
    private let file: YAMLFile

    /// Parses YAML text as a theme called `name`. `file` is used only in error messages.
    static func parse(_ text: String, name: String, file: String) throws(FileError) -> Theme {
        try ThemeFile(file: YAMLFile(text, name: file)).theme(name)
    }

    private func theme(_ name: String) throws(FileError) -> Theme {
        guard let root = file.root else {
            throw FileError(file: file.name, line: 1, reason: "the file is empty; 'styles' is required")
        }
        let rootFields = try file.fields(of: root, at: nil, allowed: ["styles", "name"])
        guard let stylesNode = rootFields["styles"] else { throw file.error(root, "styles", "the styles are missing") }
        guard let theme = Theme(name: name, looks: try looks(in: stylesNode)) else {
            throw file.error(stylesNode, "styles", "a style is missing")
        }
        return theme
    }

    /// Reads the look of every role. A role that the file omits gets the look of its fallback.
    private func looks(in stylesNode: Node) throws(FileError) -> [ThemeRole: Theme.Look] {
        let styles = try file.fields(of: stylesNode, at: "styles", allowed: ThemeRole.allCases.map(\.rawValue))
        var looks: [ThemeRole: Theme.Look] = [:]
        // The order matters: `text` comes first, and each fallback comes before the roles that use it.
        for role in ThemeRole.allCases {
            if styles[role.rawValue] == nil, let fallback = role.fallback {
                looks[role] = looks[fallback]
                continue
            }
            guard let node = styles[role.rawValue] else {
                throw file.error(stylesNode, "styles.\(role.rawValue)", "this style is missing")
            }
            looks[role] = try look(node, at: "styles.\(role.rawValue)", background: looks[.text]?.background)
        }
        return looks
    }

    /// Reads the colours and flags of one role. `path` names the role in error messages. `background` is used if the
    /// role has no `bg`; it is nil for `text`, which supplies the default for all other roles.
    private func look(
        _ node: Node, at path: String, background: ThemeColor?
    ) throws(FileError) -> Theme.Look {
        let fields = try file.fields(
            of: node, at: path, allowed: ["fg", "bg", "bold", "underline", "faint", "reverse"])
        guard let foreground = fields["fg"] else { throw file.error(node, path + ".fg", "the colour is missing") }
        let backgroundColor: ThemeColor
        if let backgroundNode = fields["bg"] {
            backgroundColor = try color(backgroundNode, at: path + ".bg")
        } else if let background {
            backgroundColor = background
        } else {
            throw file.error(node, path + ".bg", "'text' requires a background")
        }
        var result = Theme.Look(
            foreground: try color(foreground, at: path + ".fg"), background: backgroundColor,
            isBold: try file.flag(fields["bold"], at: path + ".bold"),
            isUnderlined: try file.flag(fields["underline"], at: path + ".underline"))
        result.isFaint = try file.flag(fields["faint"], at: path + ".faint")
        result.isReversed = try file.flag(fields["reverse"], at: path + ".reverse")
        return result
    }

    private func color(_ node: Node, at path: String) throws(FileError) -> ThemeColor {
        guard let text = node.scalar?.string, let color = ThemeColor(hex: text) ?? ThemeColor(name: text) else {
            let names = ThemeColor.names.joined(separator: ", ")
            throw file.error(node, path, "a colour must be \"#rrggbb\", in quotes, or one of \(names)")
        }
        return color
    }
}
