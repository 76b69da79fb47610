import WarrenCluster
import WarrenDiagnosis
import WarrenManagementModel

extension QueueLeadership {
    /// Reads the leadership of each queue, one request after another. A queue that has been deleted is left out.
    ///
    /// - Throws: Any error of the endpoint other than `notFound`.
    static func ask(_ endpoint: any Inspecting, about queues: [QueueID]) async throws(EndpointError)
        -> [QueueLeadership]
    {
        var answers: [QueueLeadership] = []
        for id in queues {
            do throws(EndpointError) {
                let queue = try await endpoint.queue(vhost: id.vhost, name: id.name)
                answers.append(QueueLeadership(queue, replicas: try await replicas(of: queue, endpoint)))
            } catch .notFound {
                continue
            }
        }
        return answers
    }

    /// Reads the leadership of a queue that is already loaded, adding its members' status if the broker provides that.
    static func ask(_ endpoint: any Inspecting, aboutListed queue: QueueInfo) async throws(EndpointError)
        -> QueueLeadership
    {
        QueueLeadership(queue, replicas: try await replicas(of: queue, endpoint))
    }

    /// The status of a quorum queue's members. Empty for any other queue, and if the broker cannot report the status or
    /// refuses to, so that the caller falls back on the leader that the queue itself reports.
    private static func replicas(
        of queue: QueueInfo, _ endpoint: any Inspecting
    ) async throws(EndpointError) -> [ReplicaStatus] {
        // `BrokerTrait.memberChanges` also says whether the broker can list a queue's members.
        guard queue.type == .quorum, try await endpoint.capabilities().has(.memberChanges),
            let endpoint = endpoint as? any ReplicaInspecting
        else { return [] }
        do throws(EndpointError) {
            return try await endpoint.replicas(vhost: queue.vhost, queue: queue.name)
        } catch .notFound {
            return []
        } catch .refused {
            return []
        } catch .forbidden {
            return []
        } catch .server(500, _) {
            // RabbitMQ 3.13.7 and 4.2.5 respond with this while a member's node is unavailable.
            return []
        }
    }
}
