/// What Warren itself has on a broker. None of it may be taken for an application's.
package enum OwnObjects {
    /// The start of the names of its queues and consumers.
    package static let prefix = "warren."
    package static let probePrefix = prefix + "probe."
}

extension QueueID {
    package var isWarrensOwn: Bool { name.hasPrefix(OwnObjects.prefix) }
    package var isOfProbe: Bool { name.hasPrefix(OwnObjects.probePrefix) }
}

extension ConsumerInfo {
    package var isWarrensOwn: Bool { consumerTag.hasPrefix(OwnObjects.prefix) }
}

extension ConnectionInfo {
    /// The demo's services use Warren's client too, but give their connections names of their own.
    package var isWarrensOwn: Bool { client.product == "Warren" && client.given?.hasPrefix("warren") != false }
}
