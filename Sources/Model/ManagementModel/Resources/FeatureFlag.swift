/// One feature flag of RabbitMQ: an item of `/api/feature-flags`.
package struct FeatureFlag: Hashable, Sendable, Codable {
    package var name: String
    /// "enabled", "disabled", "state_changing", or "unavailable" if a node does not know it.
    package var state: String?
    /// "required", "stable" or "experimental".
    package var stability: String?
    /// For an experimental flag: "supported", or "unsupported" if later versions may not upgrade from it.
    package var experimentLevel: String?
    /// The application or plugin that has it.
    package var providedBy: String?
    /// What it does.
    package var summary: String?
    /// Where it is documented.
    package var documentation: String?

    enum CodingKeys: String, CodingKey {
        case name, state, stability
        case experimentLevel = "experiment_level"
        case providedBy = "provided_by"
        case summary = "desc"
        case documentation = "doc_url"
    }

    /// - Throws: Unless the JSON is an object with the name.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        state = container.text(.state)
        stability = container.text(.stability)
        experimentLevel = container.text(.experimentLevel)
        providedBy = container.text(.providedBy)
        summary = container.text(.summary)
        documentation = container.text(.documentation)
    }
}

/// A feature that RabbitMQ will remove or has removed: an item of `/api/deprecated-features` (3.13 and later).
package struct DeprecatedFeature: Hashable, Sendable, Codable {
    package var name: String
    /// "permitted_by_default", "denied_by_default", "disconnected" or "removed".
    package var phase: String?
    /// "permitted" or "denied": the phase together with the node's configuration. Early versions do not report it.
    package var state: String?
    /// The application or plugin that has it.
    package var providedBy: String?
    /// Where it is documented.
    package var documentation: String?

    /// A feature of which only the name is known.
    package init(name: String) { self.name = name }

    enum CodingKeys: String, CodingKey {
        case name, state
        case phase = "deprecation_phase"
        case providedBy = "provided_by"
        case documentation = "doc_url"
    }

    /// - Throws: Unless the JSON is an object with the name.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        phase = container.text(.phase)
        state = container.text(.state)
        providedBy = container.text(.providedBy)
        documentation = container.text(.documentation)
    }
}
