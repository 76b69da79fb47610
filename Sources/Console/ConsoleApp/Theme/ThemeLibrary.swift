import Foundation
import WarrenConfig
package import WarrenConsoleKit
package import WarrenFiles

/// The available themes: the built-in ones, and the user's own in `$XDG_CONFIG_HOME/warren/themes/*.yaml`.
package struct ThemeLibrary: Sendable {
    /// All usable themes, the requested one first.
    package private(set) var themes: [Theme]
    /// Errors in the user's own theme files, except in the requested theme.
    package private(set) var problems: [FileError] = []

    /// Whether the first theme was explicitly requested, rather than being the default.
    let isFirstRequested: Bool

    /// The themes that need no file, the default first.
    package static func builtIn() throws(FileError) -> [Theme] {
        var themes: [Theme] = []
        for (name, text) in BuiltInThemes.all {
            themes.append(try ThemeFile.parse(text, name: name, file: "built-in theme \(name)"))
        }
        return themes
    }

    /// Loads the themes and puts `wanted` first. `wanted` is a name, or a path (anything with a slash or ending in
    /// `.yaml`), or nil for the default. A user's theme replaces a built-in theme with the same name.
    ///
    /// - Throws: ``FileError`` if the requested theme does not exist or is invalid. Errors in other files are collected
    ///   in ``problems``.
    package init(wanted: String?, environment: [String: String]) throws(FileError) {
        isFirstRequested = wanted != nil
        themes = try Self.builtIn()
        if let wanted, wanted.contains("/") || wanted.hasSuffix(".yaml") || wanted.hasSuffix(".yml") {
            let theme = try Self.load(URL(filePath: wanted))
            loadUserThemes(environment)
            bringFirst(theme)
            return
        }
        loadUserThemes(environment)
        guard let wanted else { return }
        // If the requested theme's own file is invalid, report that error instead of an unknown theme.
        if let problem = problems.first(where: { $0.file.map(Self.name(ofFile:)) == wanted }) { throw problem }
        guard let theme = themes.first(where: { $0.name == wanted }) else {
            let names = themes.map(\.name).joined(separator: ", ")
            throw FileError(
                file: nil, reason: "there is no theme \(wanted); use one of \(names), or the path of a file")
        }
        bringFirst(theme)
    }

    /// One theme without colours, for text that is only printed. It takes no time to read the others.
    package static let plain = ThemeLibrary()

    private init() {
        let look = ThemeColor(name: "default").map {
            Theme.Look(foreground: $0, background: $0, isBold: false, isUnderlined: false)
        }
        let looks = Dictionary(uniqueKeysWithValues: ThemeRole.allCases.map { ($0, look) }).compactMapValues { $0 }
        themes = [Theme(name: "plain", looks: looks)].compactMap { $0 }
        isFirstRequested = false
    }

    /// The theme after another one; after the last comes the first.
    package func theme(after name: String) -> Theme? {
        // If there is no theme of that name, continue with the first.
        let index = themes.firstIndex { $0.name == name } ?? -1
        return themes.isEmpty ? nil : themes[(index + 1) % themes.count]
    }

    private mutating func bringFirst(_ theme: Theme) {
        themes.removeAll { $0.name == theme.name }
        themes.insert(theme, at: 0)
    }

    /// Adds the user's themes, each replacing any theme of the same name. Invalid files are recorded in ``problems``.
    private mutating func loadUserThemes(_ environment: [String: String]) {
        guard let folder = YAMLFile.folder(environment)?.appending(path: "themes") else { return }
        // If the directory does not exist, the user has no themes.
        let files = (try? FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil)) ?? []
        for file in files.sorted(by: { $0.path < $1.path }) where ["yaml", "yml"].contains(file.pathExtension) {
            do throws(FileError) {
                let theme = try Self.load(file)
                themes.removeAll { $0.name == theme.name }
                themes.append(theme)
            } catch {
                problems.append(error)
            }
        }
    }

    private static func load(_ file: URL) throws(FileError) -> Theme {
        let path = file.path(percentEncoded: false)
        return try ThemeFile.parse(
            TextFile.read(file.path(percentEncoded: false)), name: name(ofFile: path), file: path)
    }

    private static func name(ofFile path: String) -> String {
        URL(filePath: path).deletingPathExtension().lastPathComponent
    }
}
