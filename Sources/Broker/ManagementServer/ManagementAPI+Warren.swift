internal import HTTPTypes
internal import WarrenManagementModel

/// Warren's extensions to the API: the faults and the timeline of a cluster.
extension ManagementAPI {
    /// Replies with the last `seconds` of the timeline, 10 by default. A number above the maximum is not refused: it
    /// gets the whole timeline.
    func timeline(_ request: APIRequest) async throws -> APIReply {
        guard let seconds = Int(request.query["seconds"] ?? "10"), seconds > 0 else {
            throw APIFailure.bad("seconds: a number from 1 to \(ClusterTimeline.secondsMax)")
        }
        return try .json(try await recorder().timeline(seconds: seconds))
    }

    /// Chooses the queues whose confirms the timeline records.
    func watch(_ request: APIRequest) async throws -> APIReply {
        try await recorder().watch(try request.json([QueueID].self))
        return .done
    }

    /// The latest refusals of clients, at the path that LavinMQ has for its log.
    func log(_ request: APIRequest) async throws -> APIReply {
        APIReply(
            status: 200, headers: [.contentType: "text/plain; charset=utf-8"], body: Array(recentLog().utf8))
    }

    func faults(_ request: APIRequest) async throws -> APIReply {
        try .json(try await injector(for: request).faults())
    }

    func injectFault(_ request: APIRequest) async throws -> APIReply {
        let faults = try await injector(for: request)
        let fault = try request.json(Fault.self)
        // Remember the account, because no node can look it up if this fault pauses the last running one. The user must
        // still be able to log in and resume that node.
        lastInjector.remember(account)
        do throws(EndpointError) {
            try await faults.inject(fault)
        } catch .notFound(let what) {
            throw APIFailure(status: 404, error: "Object Not Found", reason: "there is no \(what)")
        } catch .refused(let what, let reason) {
            throw APIFailure.bad("\(what): \(reason)")
        }
        return .done
    }

    /// Returns the endpoint if this client may use it to inject faults. Throws 403 for a client on another machine, and
    /// 404 unless the broker is a cluster that allows faults.
    private func injector(for request: APIRequest) async throws -> any FaultInjecting {
        guard request.client.isOnThisMachine else {
            throw APIFailure(
                status: 403, error: "forbidden", reason: "faults are injected from the broker's own machine only")
        }
        guard let faults = endpoint as? any FaultInjecting, try await endpoint.capabilities().injectsFaults else {
            throw APIFailure(
                status: 404, error: "Object Not Found",
                reason:
                    "nodes are hurt only in a cluster that was started with --faults: warren serve --nodes 3 --faults")
        }
        return faults
    }

    /// Returns the endpoint if it records a timeline, which only a cluster does. Throws 404 otherwise.
    private func recorder() async throws -> any TimelineRecording {
        guard let recorder = endpoint as? any TimelineRecording, try await endpoint.capabilities().recordsTimeline
        else {
            throw APIFailure(
                status: 404, error: "Object Not Found",
                reason: "a cluster has a timeline, one node alone has none: warren serve --nodes 3")
        }
        return recorder
    }
}
