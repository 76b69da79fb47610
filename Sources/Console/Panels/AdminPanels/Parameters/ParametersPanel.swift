import WarrenChanges
import WarrenConsoleKit
import WarrenManagementModel
package import WarrenMonitor
package import WarrenPanelKit

/// The runtime parameters and the global ones.
package struct ParametersPanel: ListPanel {
    package static let title = PanelTitle(tab: "Parameters", summary: "runtime and global parameters")
    package static let needs: [Precondition] = [.tag(.policymaker)]
    package static let polls: Set<Resource> = [.list(.parameters)]
    package static let actions = PanelActions(both: [.editParameter, .clearParameter], list: [.addParameter])

    package static let listing = Listing(
        parameterColumns, creating: .addParameter, items: { $0.monitor[.parameters].page() },
        ref: { $0.ref },
        unlisted: { _ in nil },
        rows: { parameters, _ in parameters.map { Row($0.ref, $0, words: "\($0.name): \($0.value)") } })

    package init() {}

    package static func detail(_ ref: ObjectRef, _ state: any PanelContext) -> ObjectDetail? {
        guard let parameter = state.monitor.parameter(ref) else { return nil }
        var detail = ObjectDetail()
        detail.needsWholeWidth = true
        detail.add("component", parameter.component)
        if let vhost = parameter.vhost { detail.add("vhost", vhost) }
        if case .object(let fields) = parameter.value, !fields.isEmpty {
            detail.add(arguments: fields, "VALUE")
        } else {
            detail.add("value", parameter.value.json)
        }
        return detail
    }
}

extension PolledList<[ListedParameter]> {
    static let parameters = Self(
        "parameters", rowCount: \.count,
        fetch: { endpoint, vhost throws(EndpointError) in
            try await ListedParameter.read(endpoint, vhost: vhost).map(\.hidingPasswords)
        })
}

extension MonitorState {
    func parameter(_ ref: ObjectRef) -> ListedParameter? { self[.parameters].value?.first { $0.ref == ref } }
}

private let parameterColumns: [Column<ListedParameter>] = [
    .name("PARAMETER", 14, "the parameter's name", \.name).field("name", "the parameter's full name"),
    .text("COMPONENT", 19, 0, "the component that uses it; 'global' if it is broker-wide", \.component)
        .field("component", "shovel, federation-upstream, global …"),
    .text("VHOST", 10, 1, "the vhost it is in", \.vhost).field("vhost").written { $0.vhost ?? "" },
    .text("VALUE", 28, 2, "its value, without passwords") { "\($0.value)" }.wider((120, 60), (160, 96)).styled(.dim)
        .id("value"),
]
