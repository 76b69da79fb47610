import ArgumentParser
import WarrenAuth
import WarrenConfig

/// A user and its password: the login at a remote broker, or an administrator of the broker in this process.
struct LoginOptions: ParsableArguments {
    @Option(help: ArgumentHelp("User to log in as.", valueName: "name"))
    var user: String?

    @Option(help: ArgumentHelp("File with the password on its first line.", valueName: "file"), completion: .file())
    var passwordFile: String?

    func validate() throws {
        if let user, user.isEmpty || user.contains(":") || user.utf8.count > 255 {
            throw ValidationError("--user: use 1 to 255 bytes without a colon")
        }
    }

    var isGiven: Bool { user != nil || passwordFile != nil }

    /// `--password-file`, if it can be read more than once.
    var source: PasswordSource? { passwordFile.flatMap { $0 == StandardStream.name ? nil : .file($0) } }

    /// The first line of `--password-file`.
    func password() throws -> String? {
        guard let passwordFile else { return nil }
        do throws(PasswordError) {
            return try PasswordSource.read(
                file: passwordFile == StandardStream.name ? StandardStream.inputPath : passwordFile)
        } catch {
            throw Failure("--password-file \(passwordFile): \(error.reason)", .usage)
        }
    }

    /// The users of a broker in this process, besides its stored ones. `--user` and `--password-file` add an
    /// administrator.
    func users() throws -> Users {
        guard (user == nil) == (passwordFile == nil) else {
            throw Failure(
                "--user and --password-file must be used together: they add an administrator to Warren's own broker. "
                    + "To log in to another broker, give its address: warren mq.example --user NAME", .usage)
        }
        guard user != Users.guest else { throw Failure("--user: guest already exists; choose another name", .usage) }
        var users = Users()
        if let user, let password = try password() { users.add(user, password: password) }
        return users
    }
}
