internal import Hummingbird
internal import Logging
internal import WarrenManagementModel

/// The state of one request on its way through the middleware to its route.
struct APIContext: RequestContext {
    struct Source: RequestContextSource, Sendable {
        let api: ManagementAPI
        var request: APIRequest
        /// Sends "100 Continue" if the client waits for that.
        var inviteBody: @Sendable () -> Void = {}
        var logger: Logger { .silent }
    }

    var coreContext: CoreRequestContextStorage
    var source: Source
    /// Nil until the password is checked, and on a metrics port.
    var account: Account?

    init(source: Source) {
        coreContext = CoreRequestContextStorage(source: source)
        self.source = source
    }
}
