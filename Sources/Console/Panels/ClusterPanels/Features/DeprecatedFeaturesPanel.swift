/// The features that RabbitMQ will remove or has removed, and who uses them, in all vhosts.
package struct DeprecatedFeaturesPanel: ListPanel {
    package static let title = PanelTitle(tab: "Deprecated", summary: "deprecated features and what still uses them")
    package static let needs: [Precondition] = [.feature { $0.noDeprecations }]
    package static let polls: Set<Resource> = [.list(.deprecatedFeatures)]
    package static let isPerVhost = false

    package static let listing = Listing(
        DeprecationRows.columns, items: { $0.monitor[.deprecatedFeatures].page() },
        ref: { $0.ref },
        unlisted: { ObjectRef(.deprecatedFeatures, ObjectID(vhost: "", name: $0.name)) },
        totals: { rows in rows.isEmpty ? "" : "\(rows.count(where: \.isProblem)) in use, in all vhosts" },
        rows: { uses, _ in uses.map(DeprecationRows.row) })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        state.monitor[.deprecatedFeatures].value?.first { $0.ref == ref }.map {
            ObjectDetail($0)
        }
    }
}

extension PolledList<[DeprecatedUse]> {
    /// The search reads every queue, which takes RabbitMQ seconds for 10,000. So it runs once a minute.
    static let deprecatedFeatures = Self(
        "deprecated features", minInterval: .seconds(60), rowCount: { $0.reduce(0) { $0 + $1.users.count } },
        fetch: { endpoint, _ throws(EndpointError) in try await DeprecatedUse.read(endpoint) })
}

/// Deprecated features as rows of a list.
private enum DeprecationRows {
    static let columns: [Column<DeprecatedUse>] = [
        .name("FEATURE", 26, "RabbitMQ's name for the feature", \.feature.name)
            .field("name", "the feature's full name"),
        .text("IN USE", 6, 0, "whether it is in use; – if that cannot be known") { $0.isUsed.map { $0 ? "yes" : "no" } }
            .styled(\.role),
        .field("used", "whether it is in use", flag: \.isUsed),
        .count("USERS", 5, 1, "the queues, policies, channels or nodes that use it") {
            $0.userCount > 0 || $0.gaps.isEmpty ? $0.userCount : nil
        },
        .field("users", "the objects that use it", count: \.userCount),
        .text("PHASE", 25, 0, "permitted by default, then denied by default, then removed", \.phase),
        .text("STATE", 9, 2, "whether this broker permits it, by its phase and the configuration", \.feature.state)
            .field("state", "permitted or denied"),
        .text("USED BY", 36, 3, "the first object that uses it; Enter lists all") { $0.users.first?.title ?? "" }
            .styled(.dim),
    ]

    static func row(_ use: DeprecatedUse) -> Row<DeprecatedUse> {
        let words = "\(use.feature.name): " + [use.words, use.advice].compactMap { $0 }.joined(separator: " ")
        return Row(use.ref, use, words: words, role: use.isUsed == true ? .warning : .dim)
    }
}

extension DeprecatedUse {
    fileprivate var role: ThemeRole { isUsed == true ? .warning : .text }

    fileprivate var advice: String? { Deprecation.named(feature.name)?.advice }

    /// Its phase at this broker, or else in RabbitMQ 4.3.
    fileprivate var phase: String? {
        (feature.phase ?? Deprecation.named(feature.name).map { "in 4.3: \($0.phase)" })?.replacing("_", with: " ")
            .replacing("4.3: permitted by default", with: "4.3: deprecated")
    }

    fileprivate var words: String {
        guard let isUsed else { return "use unknown: \(gaps.joined(separator: "; "))." }
        guard isUsed else { return "not in use." }
        guard let first = users.first else { return "the broker reports it as in use." }
        return "used by \(first.title)" + (userCount > 1 ? " and \((userCount - 1).grouped) more." : ".")
    }
}

extension ObjectDetail {
    /// A deprecated feature, with a line for each user that opens it.
    fileprivate init(_ use: DeprecatedUse) {
        self.init()
        needsWholeWidth = true
        add("in use", use.isUsed.map { $0 ? "yes" : "no" }, use.role)
        add("phase", use.phase)
        add("state", use.feature.state)
        add("provided by", use.feature.providedBy)
        for case let text? in [use.advice, use.feature.documentation] { add(paragraph: text) }
        head("USED BY" + (use.userCount > 0 || use.gaps.isEmpty ? " \(use.userCount.grouped)" : ""))
        for gap in use.gaps { add(paragraph: "This list may be incomplete: \(gap).", .dim) }
        if use.isUsed == true, use.users.isEmpty, use.gaps.isEmpty {
            add(paragraph: "It is used in vhosts that this user cannot access.", .dim)
        }
        lines += use.users.map { .row("\($0.title)  \($0.note)", .text, Link(opens: $0.ref)) }
        if use.userCount > use.users.count {
            lines.append(.row("… and \((use.userCount - use.users.count).grouped) more", .dim, nil))
        }
    }
}
