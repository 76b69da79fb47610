import WarrenChanges
import WarrenConsoleKit
package import WarrenDiagnosis
import WarrenManagementModel
import WarrenMonitor
package import WarrenPanelKit
import WarrenQueuePanels

/// Opens the usual form that ends a client's refusals. It first reads the user or the vhost that the form edits.
package struct AdmissionRequest: PanelRequest {
    private typealias Opening = @Sendable (any PanelContext) -> PanelEffect

    private let client: RefusedClient
    private let panel: PanelID

    /// The form is opened only if `panel` is still on the screen then.
    package init(_ client: RefusedClient, from panel: PanelID) {
        self.client = client
        self.panel = panel
    }

    package func send(_ context: BrokerServices) {
        Task {
            do throws(EndpointError) {
                let open = try await opening(at: context.endpoint)
                context.post([PermissionsPanel.update { _, state in state.panel == panel ? [open(state)] : [] }])
            } catch {
                context.post([.refuse(error.message)])
            }
        }
    }

    private func opening(at endpoint: any Inspecting) async throws(EndpointError) -> Opening {
        let userName = client.user ?? ""
        let vhost = client.vhost ?? "/"
        switch client.reason {
        case .missing(let object), .notFoundByTest(let object):
            return { .form(Self.declaration(of: object, in: vhost, $0).named(object.name)) }
        case .unknownVhost: return { .form(Form.vhost(nil, $0).named(vhost)) }
        case .limit(let owner, _) where owner.type == .vhost:
            guard let listed = try await ListedVhost.read(endpoint).first(where: { $0.info.name.exact == vhost.exact })
            else { throw .notFound("vhost '\(vhost)'") }
            return { .form(.vhost(listed, $0), editing: [listed.info.description ?? ""]) }
        case .credentials, .limit:
            guard let user = try await Self.user(named: userName, at: endpoint) else {
                return { .form(Form.user(nil, $0).named(userName)) }
            }
            return { .form(.user(user, $0), editing: user.tags) }
        case .topicPermission(_, let exchange):
            let cell = PermissionCell(user: try await ListedUser.read(endpoint, user: userName), vhost: vhost)
            return { cell.editTopic(cell.topics.first { $0.exchange.exact == exchange.name.exact }, at: $0.now) }
        case .permission(let right?, let object):
            let cell = PermissionCell(user: try await ListedUser.read(endpoint, user: userName), vhost: vhost)
            return { state in
                let effect = cell.edit(at: state.now)
                guard case .form(let form) = effect else { return effect }
                return .form(form.extending(FieldKey(right), to: object.name))
            }
        default:
            let cell = PermissionCell(user: try await ListedUser.read(endpoint, user: userName), vhost: vhost)
            return { cell.edit(at: $0.now) }
        }
    }

    private static func user(named name: String, at endpoint: any Inspecting) async throws(EndpointError) -> ListedUser?
    {
        do throws(EndpointError) { return try await ListedUser.read(endpoint, user: name) } catch .notFound {
            return nil
        }
    }

    private static func declaration(of object: BrokerObject, in vhost: String, _ state: any PanelContext) -> Form {
        guard object.type == .queue else { return .declareExchange(vhost: vhost, at: state.now) }
        let monitor = state.monitor
        return .declareQueue(
            vhost: vhost, among: monitor.vhosts.value ?? [], endpoint: monitor.capabilities, at: state.now)
    }
}

extension Form {
    /// Proposes a permission's expression that also matches this one name.
    fileprivate func extending(_ key: FieldKey, to name: String) -> Form {
        var form = self
        form.fields = fields.map { field in
            guard field.key == key else { return field }
            let alternatives = [field.text, PolicyInfo.pattern(only: name)].filter { !["", "^$"].contains($0) }
            return Field.text(key, alternatives.joined(separator: "|")).hint("now also matches \(name)")
        }
        return form
    }

    fileprivate func named(_ name: String) -> Form {
        var form = self
        form.fields = fields.map { $0.key == .name ? .text(.name, name) : $0 }
        return form
    }
}
