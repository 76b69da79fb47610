/// Feature flags as rows of a list.
enum FeatureFlagRows {
    static let columns: [Column<FeatureFlag>] = [
        .name("FLAG", 30, "the flag's name", \.name).field("name", "the flag's full name"),
        .text("STATE", 11, 0, "enabled, disabled, or unavailable if not all nodes have it", \.stateText)
            .field("state", "enabled, disabled, unavailable or changing").styled(\.role),
        .text(
            "STABILITY", 12, 1, "required: always on; stable: enable it before an upgrade; experimental: for tests",
            \.stability
        ).field("stability", "required, stable or experimental"),
        .text("PROVIDED BY", 16, 2, "rabbit, or the plugin that provides it", \.providedBy).field("provider")
            .wider((110, 26)).styled(.dim),
        .text("DESCRIPTION", 30, 3, "what it does", \.summary).wider((150, 64)).styled(.dim),
    ]

    static func row(_ flag: FeatureFlag) -> Row<FeatureFlag> {
        let words = "\(flag.name): " + [flag.words, flag.summary].compactMap { $0 }.joined(separator: " ")
        return Row(flag.ref, flag, words: words, role: flag.role == .text ? .dim : flag.role)
    }
}

extension FeatureFlag {
    fileprivate var stateText: String? { state == "state_changing" ? "changing" : state }

    /// An upgrade may refuse to start while a stable flag is not enabled.
    fileprivate var role: ThemeRole { state == "enabled" || isExperimental ? .text : .warning }

    fileprivate var words: String {
        switch state {
        case "enabled": "enabled."
        case "disabled" where isExperimental: "disabled and experimental; no upgrade requires it."
        case "disabled": "disabled. Enable it before an upgrade: a later version may not start without it."
        case "state_changing": "being enabled."
        default: "not all nodes have it. Upgrade them, then enable it."
        }
    }
}

extension ObjectDetail {
    init(_ flag: FeatureFlag) {
        self.init()
        add("state", flag.stateText, flag.role)
        add("stability", flag.stability)
        if flag.isExperimental { add("support", flag.experimentLevel) }
        add("provided by", flag.providedBy)
        head("ABOUT")
        for case let text? in [flag.words.capitalizedFirst, flag.summary, flag.documentation] {
            add(paragraph: text)
        }
    }
}
