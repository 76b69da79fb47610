import WarrenDiagnosis
package import WarrenManagementModel

// The lists that several panels show, and that recordings keep.

extension PolledList<Page<ExchangeInfo>> {
    package static let exchanges = Self(
        "exchanges", rowCount: \.items.count, readings: { $0.isWhole ? [.exchanges($0.items)] : [] },
        fetch: { endpoint, vhost throws(EndpointError) in try await endpoint.exchanges(ListRequest(vhost: vhost)) },
        receive: { page, _, history, now in history.record(exchanges: page.items, at: now) })
}

extension PolledList<Page<ConnectionInfo>> {
    package static let connections = Self(
        "connections", isCachedByBroker: true, rowCount: \.items.count,
        readings: { $0.isWhole ? [.connections($0.items)] : [] },
        fetch: { endpoint, vhost throws(EndpointError) in try await endpoint.connections(ListRequest(vhost: vhost)) },
        receive: { page, _, history, now in history.record(connections: page.items, at: now) })
}

extension PolledList<Page<ChannelInfo>> {
    /// Only the channels tell of waiting confirms, whose chart on the overview should have no gaps.
    package static let channels = Self(
        "channels", isPolledWhileHidden: true, isCachedByBroker: true, rowCount: \.items.count,
        readings: { $0.isWhole ? [.channels($0.items)] : [] },
        fetch: { endpoint, vhost throws(EndpointError) in try await endpoint.channels(ListRequest(vhost: vhost)) },
        receive: { page, _, history, now in history.record(channels: page.items, at: now) })
}

extension MonitorState {
    package var exchanges: Sample<Page<ExchangeInfo>> {
        get { self[.exchanges] }
        set { self[.exchanges] = newValue }
    }

    package var connections: Sample<Page<ConnectionInfo>> {
        get { self[.connections] }
        set { self[.connections] = newValue }
    }

    package var channels: Sample<Page<ChannelInfo>> {
        get { self[.channels] }
        set { self[.channels] = newValue }
    }
}
