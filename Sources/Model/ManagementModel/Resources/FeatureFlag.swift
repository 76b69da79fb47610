/// One feature flag of RabbitMQ: an item of `/api/feature-flags`.
package struct FeatureFlag: Hashable, Sendable, Codable {
    package var name: String
    /// "enabled", "disabled", "state_changing", or "unavailable" if a node does not know it.
    package var state: String?
    /// "required", "stable" or "experimental".
    package var stability: String?
    /// For an experimental flag: "supported", or "unsupported" if later versions may not upgrade from it.
    package var experimentLevel: String?
    /// The Erlang application or plugin that defines the flag.
    package var providedBy: String?
    /// The broker's description of the feature.
    package var summary: String?
    /// The URL of the feature's documentation.
    package var documentation: String?

    /// Whether a later release may be unable to upgrade a cluster that has it enabled.
    package var isExperimental: Bool { stability == "experimental" }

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
