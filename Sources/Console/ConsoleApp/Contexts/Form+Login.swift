import Foundation
import WarrenConfig
import WarrenConsoleKit
import WarrenDiagnosis
import WarrenPanelKit
import WarrenTerminal

extension Form {
    /// A form that asks for the login of a context, and opens the context with it. `refusal` is the error to show from
    /// the previous attempt, if any.
    static func login(to label: ContextLabel, user: String?, refusal: String?, _ state: ConsoleState) -> Form {
        let fields: [Field] = [
            .text(.user, user ?? "").hint("the user at \(label.address)"),
            .secret(.password).hint("for \(label.address); it is not saved"),
        ]
        let blankForm = withNextStep("Log in to \(label.name)", verb: "Log in", fields: fields, at: state.now) {
            fields throws(Problem) in
            let login = Login(
                user: fields[.user].text.trimmingCharacters(in: .whitespaces), password: fields[.password].text)
            if login.user.isEmpty { throw Problem(.user, "type the user") }
            if login.password.isEmpty { throw Problem(.password, "type the password") }
            return { _ in [.switchContext(label.name, login)] }
        }
        // On the first attempt `refusal` is nil, and the form shows no error.
        var form = blankForm.refused(refusal, at: state.now)
        form.changesBroker = false
        // If the user name is already known, start in the password field.
        if user != nil { _ = form.press(.tab, state.monitor, at: state.now) }
        return form
    }
}
