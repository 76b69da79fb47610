internal import HTTPTypes
internal import HummingbirdCore

extension ManagementListener {
    /// Opens a port that needs no login and answers only `GET /metrics`, with the text that `metrics` returns.
    ///
    /// - Throws: ``ManagementListenError`` if the port cannot be opened.
    package static func startExporter(host: String, port: Int, metrics: @escaping @Sendable () -> String) async throws
        -> ManagementListener
    {
        // Only the browser of a local user can reach such a port, and a scraper elsewhere may use any name.
        let isLoopback = host == "localhost" || host == "::1" || host.hasPrefix("127.")
        let browserGuard = isLoopback ? BrowserGuard(hosts: [], checksOrigin: false) : nil
        let settings = ManagementSettings()
        let channel = ManagementChannel(settings: settings, tls: nil) { request, _, _ in
            if browserGuard?.refusal(authority: request.head.authority, origin: nil, contentType: nil) != nil {
                return text(421, "Use 'localhost' or the address of this machine.\n")
            }
            guard request.uri.path == "/metrics" else { return text(404, "The metrics are at /metrics.\n") }
            return [.get, .head].contains(request.method) ? text(200, metrics()) : text(405, "This port only reads.\n")
        }
        return try await start(channel, host: host, port: port, node: "", settings)
    }

    private static func text(_ status: Int, _ text: String) -> Response {
        let headers: HTTPFields = [.contentType: "text/plain; version=0.0.4; charset=utf-8"]
        return APIReply(status: status, headers: headers, body: Array(text.utf8)).response
    }
}
