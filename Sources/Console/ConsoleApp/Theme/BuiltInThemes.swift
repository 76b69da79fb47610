/// The themes that need no file. SwiftPM compiles `themes/*.yaml` into the program; Package.swift names each file.
enum BuiltInThemes {
    /// The name and the YAML text of each theme, the default first.
    static let all: [(String, String)] = [
        ("dark", PackageResources.dark_yaml), ("light", PackageResources.light_yaml),
        ("high-contrast", PackageResources.high_contrast_yaml),
        ("colour-blind-safe", PackageResources.colour_blind_safe_yaml), ("terminal", PackageResources.terminal_yaml),
        ("mono", PackageResources.mono_yaml),
    ].map { name, bytes in (name, String(decoding: bytes, as: UTF8.self)) }
}
