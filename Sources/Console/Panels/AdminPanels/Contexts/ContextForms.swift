import Foundation
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenFiles
package import WarrenPanelKit
import WarrenTerminal

extension Action {
    package static let addContext = Action(
        name: "add-context", defaultKeys: ["c"], label: "add",
        description: "add a broker to config.yaml, without its password",
        group: .console, footerRank: 2,
        run: { [.form(.context(beside: $0.broker.contexts, at: $0.now))] })
}

extension Form {
    /// The form that asks for a new context and saves it. Its name must differ from those of `existingContexts`.
    /// `filled` holds the user's earlier entries, if the form is shown again after a failure.
    package static func context(beside existingContexts: [ContextLabel], filled: [Field]? = nil, at now: Duration)
        -> Form
    {
        let fields: [Field] = [
            .text(.name).hint("for :context and --context, such as production"),
            .text(.address).hint("such as mq.example:15671 or https://mq.example; one for each node"),
            .text(.user).hint("Warren asks for the password and never saves it"),
            .text(.authorityFile).hint("only for a private certificate authority: its PEM file"),
            .text(.tunnel).hint("only if the address needs one: ssh -N -L 15673:localhost:15672 mq.example"),
            .flag(.readOnly, false).hint("blocks all changes to this broker"),
            .flag(.plainHTTP, false).hint("to a remote host; the password is sent unencrypted"),
        ]
        var form = withNextStep("Add a context", verb: "Save", fields: filled ?? fields, at: now) {
            fields throws(Problem) in
            let request = try saveRequest(fields, beside: existingContexts)
            return { _ in [.request(request)] }
        }
        form.changesBroker = false
        return form
    }

    /// Validates the fields, and builds the request that saves the new context.
    private static func saveRequest(_ fields: [Field], beside existingContexts: [ContextLabel]) throws(Problem)
        -> SaveContext
    {
        func text(_ key: FieldKey) -> String { fields[key].text.trimmingCharacters(in: .whitespaces) }
        if text(.name).isEmpty || text(.name).contains(where: \.isWhitespace) {
            throw Problem(.name, "type a name without spaces")
        }
        if existingContexts.contains(where: { $0.name == text(.name) }) {
            throw Problem(.name, "context \(text(.name)) already exists")
        }
        var context = NewContext(
            name: text(.name), urls: try urls(in: text(.address), isPlain: fields[.plainHTTP].isOn))
        context.user = text(.user)
        context.tunnelCommand = text(.tunnel)
        // The path is made absolute, because config.yaml resolves relative paths against its own directory. A path
        // that begins with `~/` is kept, because it is expanded when the file is read.
        let authorityPath = text(.authorityFile)
        let needsNoResolving = authorityPath.isEmpty || authorityPath.hasPrefix("~/")
        context.authorities =
            needsNoResolving ? authorityPath : URL(filePath: authorityPath).path(percentEncoded: false)
        context.isReadOnly = fields[.readOnly].isOn
        context.isInsecure = fields[.plainHTTP].isOn
        do throws(FileError) {
            return SaveContext(context: context, label: ContextLabel(try context.checked()), fields: fields)
        } catch {
            // An error about the `contexts` key of config.yaml belongs to the form's name field, and any other error to
            // its address field.
            throw Problem(error.field == "contexts" ? .name : .address, error.reason)
        }
    }

    /// Parses addresses, separated by spaces or commas, into management URLs. `isPlain` says whether the user has
    /// allowed plain HTTP, which is then preferred. Otherwise each address becomes its likeliest URL.
    private static func urls(in text: String, isPlain: Bool) throws(Problem) -> [String] {
        if text.contains("@") { throw Problem(.address, "leave the login out; type the user in the next field") }
        var urls: [String] = []
        for word in text.split(whereSeparator: { $0 == " " || $0 == "," }) {
            let address: BrokerAddress
            do { address = try BrokerAddress(String(word), allowsInsecure: isPlain) } catch {
                throw Problem(.address, error.description)
            }
            if address.sendsPasswordUnencrypted, !isPlain {
                throw Problem(.plainHTTP, "\(address.name) is another machine: use https, or allow plain HTTP")
            }
            let likeliestURL = address.urls[0]
            urls.append(isPlain ? address.url(like: "http://") : likeliestURL)
        }
        if urls.isEmpty { throw Problem(.address, "type the address of the management API, such as mq.example:15671") }
        return urls
    }
}

private struct SaveContext: PanelRequest {
    let context: NewContext
    let label: ContextLabel
    /// The filled-in fields, kept so that the form can be shown again if the file cannot be written.
    let fields: [Form.Field]

    static func == (left: Self, right: Self) -> Bool { left.context == right.context }
    func hash(into hasher: inout Hasher) { hasher.combine(context) }

    /// Writes the context to config.yaml in a task of its own, and reports the outcome to the console.
    func send(_ services: BrokerServices) {
        Task {
            do throws(FileError) {
                let path = try context.save(environment: ProcessInfo.processInfo.environment)
                services.post([ContextsPanel.update { _, state in effectsAfterSaving(in: path, state) }])
            } catch {
                services.post([ContextsPanel.update { _, state in effectsAfterFailure(error, state) }])
            }
        }
    }

    /// Adds the context to the console, selects its row once it is listed, and tells the user where it was saved.
    private func effectsAfterSaving(in path: String, _ state: any PanelContext) -> [PanelEffect] {
        let text = "Saved \(label.name) as \(label.address) in \(path); \(state.keyName(of: .open)) opens it"
        return [
            .await(.context(label.name), in: .contexts), .addContext(label),
            .status(StatusMessage(outcome: .accepted, text: text)),
        ]
    }

    /// Reports the error, and reopens the filled-in form unless the user has moved on to another dialog or panel.
    private func effectsAfterFailure(_ error: FileError, _ state: any PanelContext) -> [PanelEffect] {
        let form = Form.context(beside: state.broker.contexts, filled: fields, at: state.now).refused(
            "\(error)", at: state.now)
        let canReopenForm = state.dialog == nil && state.panel == .contexts
        return [.refuse("\(context.name) was not saved: \(error)")] + (canReopenForm ? [.form(form)] : [])
    }
}
